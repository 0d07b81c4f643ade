package sim

import (
	"context"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// What can happen to the servers and the network.

// Kill kills the agent of a server, or the service on its port. The port then refuses connections.
func (w *World) Kill(name string) {
	w.tell("Kill", name)
	w.kill(w.named(name))
}

func (w *World) kill(s *server) {
	w.set(s, func(st *state) {
		if st.works() {
			st.ranUntil = time.Now()
		}
		st.running = false
		st.hung = false
	})
	w.now().of(s).process.exit()
}

// Start starts the agent of a server, or the service on its port.
func (w *World) Start(name string) {
	w.tell("Start", name)
	w.start(w.named(name))
}

func (w *World) start(s *server) {
	if s.hasProcess() {
		w.install(s).run()
	} else {
		w.set(s, func(st *state) { st.running = true })
	}
}

// Stop stops an agent, which says goodbye to the agents that it reaches.
func (w *World) Stop(name string, why awa.StopReason) {
	w.tell("Stop", name, why)
	s, m := w.named(name), w.now()
	p := m.of(s).process
	if w.options.Records {
		p.isStopping.Store(true)
		p.recorder.Stopped(why)
	} else { // as the event log would
		s.disk.mu.Lock()
		s.disk.watched = time.Now()
		s.disk.mu.Unlock()
	}
	if w.options.OutboundOnly > 0 {
		ended, end := context.WithCancel(p.life)
		end()
		p.watcher.EndCheckIns(ended, &awa.Goodbye{Reason: why, Instance: p.instance})
		synctest.Wait() // until the answers are on their way
	}
	for _, other := range w.agents() {
		if other != s && !other.isOutboundOnly && m.mayAnswer(s, other) {
			m.of(other).process.watcher.RecordGoodbye(m.of(s).node.UID, m.of(s).process.instance, why)
			w.observe(func(j *Judge) { j.goodbyes[route{s, other}] = goodbye{time.Now(), graceOf(why)} })
		}
	}
	w.kill(s)
	w.set(s, func(st *state) { st.ranUntil = time.Time{} })
}

// Hang pauses an agent. Its server still accepts connections.
func (w *World) Hang(name string) {
	w.tell("Hang", name)
	s := w.named(name)
	w.set(s, func(st *state) {
		st.hung = true
		st.ranUntil = time.Now()
	})
	w.now().of(s).process.halt()
}

// Resume ends Hang.
func (w *World) Resume(name string) {
	w.tell("Resume", name)
	s := w.named(name)
	w.set(s, func(st *state) { st.hung = false })
	w.now().of(s).process.run()
}

// PowerOff makes servers silent.
func (w *World) PowerOff(names ...string) {
	w.tell("PowerOff", names)
	for _, name := range names {
		w.kill(w.named(name))
		w.set(w.named(name), func(st *state) { st.powered = false })
	}
}

// PowerOn boots servers, with their agents or services.
func (w *World) PowerOn(names ...string) {
	w.tell("PowerOn", names)
	for _, name := range names {
		w.set(w.named(name), func(st *state) {
			st.powered = true
			st.boots++
		})
		w.start(w.named(name))
	}
}

// SetLink plugs a server in, or unplugs it. Without its link, it doesn't reach the notification services either.
func (w *World) SetLink(name string, up bool) {
	w.tell("SetLink", name, up)
	w.set(w.named(name), func(st *state) { st.linked = up })
}

// SetRoute adds or withdraws the route to a node, as its tunnel would.
func (w *World) SetRoute(name string, exists bool) {
	w.tell("SetRoute", name, exists)
	w.set(w.named(name), func(st *state) { st.unrouted = !exists })
}

// Block drops, or lets through again, the connections and pings that one server sends to another.
func (w *World) Block(from, to string, blocked bool) {
	w.tell("Block", from, to, blocked)
	w.setPath(from, to, func(p *path) { p.blocked = blocked })
}

// BlockNew is like Block for a stateful firewall, which keeps the open connections.
func (w *World) BlockNew(from, to string, blocked bool) {
	w.tell("BlockNew", from, to, blocked)
	w.setPath(from, to, func(p *path) {
		p.blocked = false
		p.shutAt = time.Time{}
		if blocked {
			p.shutAt = time.Now()
		}
	})
}

// blockShutRoutes lets the judge count a route as blocked, once it has dropped new connections for the documented time.
func (w *World) blockShutRoutes() {
	for r, p := range w.now().paths {
		if !p.shutAt.IsZero() && !p.blocked && w.timeAwakeSince(r.from, p.shutAt) > w.shutPathNoticedWithin() {
			w.setPath(r.from.name, r.to.name, func(p *path) { p.blocked = true })
		}
	}
}

// timeAwakeSince leaves out the seconds in which an agent was frozen, because it then tries no connection.
func (w *World) timeAwakeSince(agent *server, since time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	awake := time.Since(since)
	for _, m := range w.during(since, time.Now()) {
		if m.of(agent).hung {
			awake -= time.Second
		}
	}
	return awake
}

// LimitConnections applies the firewall rule "ufw limit" to the agent's port of a server.
func (w *World) LimitConnections(name string) {
	w.tell("LimitConnections", name)
	w.set(w.named(name), func(st *state) { st.limitsConnections = true })
}

// Connect lets another program on one server connect to the port of another. It reports whether that was let in.
func (w *World) Connect(from, to string) bool {
	w.tell("Connect", from, to)
	return !w.exceedsConnectionLimit(w.named(from), w.named(to))
}

// SetPathLoss sets the share of the packets from one server to another that is lost.
func (w *World) SetPathLoss(from, to string, share float64) {
	w.tell("SetPathLoss", from, to, share)
	w.setPath(from, to, func(p *path) { p.loss = share })
}

func (w *World) setPath(from, to string, change func(*path)) {
	r := route{w.named(from), w.named(to)}
	w.change(func(m *moment) {
		p := m.paths[r]
		change(&p)
		m.paths[r] = p
	})
}

// SetLoss sets the share of packets that a server's link loses in each direction.
func (w *World) SetLoss(name string, share float64) {
	w.tell("SetLoss", name, share)
	w.set(w.named(name), func(st *state) { st.loss = share })
}

// SetSiteDelay sets the round trip between servers whose labels "site" differ.
func (w *World) SetSiteDelay(roundTrip time.Duration) {
	w.tell("SetSiteDelay", roundTrip)
	w.change(func(m *moment) { m.siteDelay = roundTrip })
}

// CutSites cuts the line between the sites, or mends it.
func (w *World) CutSites(cut bool) {
	w.tell("CutSites", cut)
	w.change(func(m *moment) { m.sitesCut = cut })
}

// SetLine connects a site to the other servers and the notification services, or disconnects it.
func (w *World) SetLine(site string, up bool) {
	w.tell("SetLine", site, up)
	if up {
		site = ""
	}
	w.change(func(m *moment) { m.lineless = site })
}

// SetNameServer starts the name server, or makes it silent.
func (w *World) SetNameServer(up bool) {
	w.tell("SetNameServer", up)
	w.change(func(m *moment) { m.dnsIsDown = !up })
}

// DropPing sets whether a server ignores ping.
func (w *World) DropPing(name string, drops bool) {
	w.tell("DropPing", name, drops)
	w.set(w.named(name), func(st *state) { st.dropsPing = drops })
}

// LimitPing sets the firewall rule --limit N/s for ping on a server. 0 removes it.
func (w *World) LimitPing(name string, perSecond int) {
	w.tell("LimitPing", name, perSecond)
	w.set(w.named(name), func(st *state) { st.pingLimit = perSecond })
}

// LimitAllPings is like LimitPing for a firewall in front of all nodes without an agent.
func (w *World) LimitAllPings(perSecond int) {
	w.tell("LimitAllPings", perSecond)
	w.change(func(m *moment) { m.pingLimit = perSecond })
}

// ForbidPing sets whether an agent lacks the permission to send ping.
func (w *World) ForbidPing(agent string, forbidden bool) {
	w.tell("ForbidPing", agent, forbidden)
	w.set(w.named(agent), func(st *state) { st.cantPing = forbidden })
}

// SetBusy sets whether an agent finds its processors overloaded.
func (w *World) SetBusy(agent string, busy bool) {
	w.tell("SetBusy", agent, busy)
	w.set(w.named(agent), func(st *state) { st.busy = busy })
}

// SetCheck sets the state of an agent's local check "raid". "" removes the check.
func (w *World) SetCheck(agent string, to awa.CheckState) {
	w.tell("SetCheck", agent, to)
	w.set(w.named(agent), func(st *state) { st.check = to })
}

// FillDisk sets whether an agent's disk is full.
func (w *World) FillDisk(agent string, full bool) {
	w.tell("FillDisk", agent, full)
	w.set(w.named(agent), func(st *state) { st.diskFull = full })
}

// SetSkew sets how far the clock in an agent's answers and record is ahead.
func (w *World) SetSkew(agent string, ahead time.Duration) {
	w.tell("SetSkew", agent, ahead)
	w.set(w.named(agent), func(st *state) { st.skew = ahead })
}
