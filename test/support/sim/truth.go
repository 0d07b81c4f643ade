package sim

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// moment is the state of a world. It is not modified once it is the present.
type moment struct {
	states    []*state // by the index of the server
	paths     map[route]path
	siteDelay time.Duration // the round trip between servers whose labels "site" differ
	pingLimit int           // how many pings a second reach the nodes without an agent together, or 0 for all
	sitesCut  bool
	lineless  string // the site whose line is down, or ""
	dnsIsDown bool

	clusterName string
	leader      *server // may be nil
	listState   uint64
	list        func() []awa.Node
}

// state is the state of a server.
type state struct {
	node            awa.Node
	listed          bool
	onlyFrom        string    // the site whose agents watch it, or "" for all
	maintainedUntil time.Time // far ahead if the maintenance lasts until it is back
	untilOnline     bool

	powered           bool
	linked            bool
	unrouted          bool    // no other server has a route to it
	loss              float64 // of the packets on its link, in each direction
	dropsPing         bool
	dropsTCP          bool
	limitsConnections bool // like "ufw limit"
	pingLimit         int  // how many pings a second it answers, or 0 for all

	running          bool // its agent, or the service on its port
	hung             bool
	busy             bool     // its processors are overloaded
	process          *process // the latest, or nil
	cantPing         bool
	lacksDescriptors bool
	skew             time.Duration
	check            awa.CheckState // "" for none
	diskFull         bool
	savedAt          int64 // see awa.Self

	ssh          SSH     // of a node that is watched by port 22
	sshStallsFor *server // the agent that gets no greeting, or nil

	reply           Reply  // of a website
	hasDeadDomain   bool   // the name servers of a website's own domain are silent
	hasDeadResolver bool   // only this agent's lookups fail
	inHostsFile     string // the website for which this agent asks no name server

	boots int
	// notesCrashes is set if its agent reports unexpected reboots, which the first releases don't. ranUntil is when that
	// agent ended without a clean stop, and ranIn the boot in which it did.
	notesCrashes bool
	ranUntil     time.Time
	ranIn        int
	rebootedAt   time.Time // when that agent started after a reboot that it takes for announced, or zero
	lastCrash    *awa.Crash
	blame        Blame // "" if its agent measures the loss itself
}

func (st *state) works() bool                    { return st.powered && st.running && !st.hung }
func (st *state) site() string                   { return st.node.Labels["site"] }
func (st *state) isMaintained(at time.Time) bool { return at.Before(st.maintainedUntil) }

// route is the direction of a connection or a packet.
type route struct{ from, to *server }

// path is the state of a route.
type path struct {
	blocked bool // for the connections that are opened along it
	// shutAt is when a firewall began to drop only new connections, or zero. The route counts as blocked once its agent
	// must have noticed that.
	shutAt     time.Time
	loss       float64
	acceptedAt time.Time // when it was last accepted as closed, or zero
}

func (m *moment) of(s *server) *state { return m.states[s.index] }

func (m *moment) listedNodes() (all []awa.Node) {
	for _, st := range m.states {
		if st.listed {
			all = append(all, st.node)
		}
	}
	return all
}

// reaches reports whether packets can get from one server to another and back.
func (m *moment) reaches(from, to *server) bool {
	to = to.machine
	if from != to && to.isOutboundOnly { // only over a connection that it has opened
		return !from.isOutboundOnly && m.of(to).powered && m.reaches(to, from)
	}
	return m.isRouted(from, to) && !m.paths[route{from, to}].blocked
}

// carries is like reaches for the packets of an open connection.
func (m *moment) carries(from, to *server) bool {
	return m.reaches(from, to) || (m.isShut(from, to) && m.isRouted(from, to))
}

// isShut reports whether a firewall drops the new connections from one server to another, and keeps the open ones.
func (m *moment) isShut(from, to *server) bool { return !m.paths[route{from, to}].shutAt.IsZero() }

// isRouted is like reaches without firewalls.
func (m *moment) isRouted(from, to *server) bool {
	if from == to {
		return true
	}
	a, b := m.of(from), m.of(to)
	areConnected := a.linked && b.powered && b.linked && !b.unrouted
	isCut := (m.sitesCut && a.site() != b.site()) || m.lacksLine(from) != m.lacksLine(to)
	return areConnected && !isCut
}

func (m *moment) lacksLine(s *server) bool { return m.lineless != "" && m.lineless == m.of(s).site() }

// reachesServices reports whether a server has a way to the notification services.
func (m *moment) reachesServices(s *server) bool { return m.of(s).linked && !m.lacksLine(s) }

func (m *moment) roundTrip(from, to *server) time.Duration {
	if m.siteDelay == 0 || m.of(from).site() == m.of(to).site() {
		return 0
	}
	return m.siteDelay
}

// lossOf returns the share of the packets from one server to another that is lost.
func (m *moment) lossOf(from, to *server) float64 {
	if from == to {
		return 0
	}
	return 1 - (1-m.of(from).loss)*(1-m.of(to).loss)*(1-m.paths[route{from, to}].loss)
}

func (m *moment) isLossy(a, b *server) bool { return m.lossOf(a, b)+m.lossOf(b, a) > 0 }

// isUnreliable reports whether a probe can fail although one server reaches the other.
func (m *moment) isUnreliable(from, to *server) bool {
	return m.isLossy(from, to) || m.isShut(from, to) || m.of(to).hasDeadDomain
}

// mayTry reports whether an agent is able and allowed to probe a node.
func (m *moment) mayTry(agent, node *server) bool {
	site := m.of(node).onlyFrom
	isAllowed := site == "" || site == m.of(agent).site()
	isAble := node.kind != awa.KindPing || !m.of(agent).cantPing
	return isAllowed && isAble && (!agent.isOutboundOnly || node.isPinged() || m.isBranchOf(agent, node))
}

// isBranchOf reports whether a node is watched from an agent's site, and all agents there are outbound-only.
func (m *moment) isBranchOf(agent, node *server) bool {
	site := m.of(node).onlyFrom
	isOrdinary := func(st *state) bool { return st.node.UID != "" && !st.node.IsOutboundOnly() && st.site() == site }
	return site != "" && site == m.of(agent).site() && !slices.ContainsFunc(m.states, isOrdinary)
}

// mayLackAddress reports whether an agent can't look up the name of a node, which it may never have needed.
func (m *moment) mayLackAddress(agent, node *server) bool {
	return m.of(node).node.Host != node.ip && (m.dnsIsDown || !m.of(agent).linked)
}

// mayAnswer reports whether a node would answer an agent's probe, or report to it, unless packets are lost.
func (m *moment) mayAnswer(agent, node *server) bool {
	if agent.isOutboundOnly && !node.hasAgent() && !m.isBranchOf(agent, node) {
		return false
	}
	if node.kind == awa.KindPing {
		return m.reaches(agent, node) && !m.of(node).dropsPing
	}
	return m.reaches(agent, node) && !m.isDown(node)
}

// answers reports whether an agent runs, and each of its probes of a node gets an answer.
func (m *moment) answers(agent, node *server) bool {
	return m.of(agent).works() && m.mayTry(agent, node) && m.mayAnswer(agent, node) && !m.isUnreliable(agent, node)
}

// canAsk is like answers for a question to another agent, which an outbound-only one never gets.
func (m *moment) canAsk(agent, other *server) bool {
	return !other.isOutboundOnly && m.answers(agent, other)
}

// period is the moments of a stretch of time, one for each second.
type period []*moment

func (p period) ever(holds func(*moment) bool) bool {
	for i, m := range p {
		isNew := i == 0 || m != p[i-1]
		if isNew && holds(m) {
			return true
		}
	}
	return false
}

func (p period) always(holds func(*moment) bool) bool {
	return !p.ever(func(m *moment) bool { return !holds(m) })
}

// longest returns the longest time for which something held without a break.
func (p period) longest(holds func(*moment) bool) (most time.Duration) {
	var run time.Duration
	for _, m := range p {
		run += time.Second
		if !holds(m) {
			run = 0
		}
		most = max(most, run)
	}
	return most
}

// second returns the second of the world's history in which a time lies.
func (w *World) second(t time.Time) int { return int(t.Sub(w.began) / time.Second) }

// recordHistory extends the history to the present. The caller holds w.mu.
func (w *World) recordHistory() {
	second := w.second(time.Now())
	for len(w.history) <= second {
		w.history = append(w.history, w.now())
	}
	w.history[second] = w.now()
}

// during returns the moments from one time to another. The caller holds w.mu.
func (w *World) during(from, to time.Time) period {
	w.recordHistory()
	index := func(second int) int { return max(0, min(second, len(w.history))) }
	first := index(w.second(from))
	return w.history[first:max(first, index(w.second(to)+1))]
}

// lately returns the moments of the last stretch of time. The caller holds w.mu.
func (w *World) lately(d time.Duration) period { return w.during(time.Now().Add(-d), time.Now()) }

// anyAgent reports whether something holds for a real agent.
func (w *World) anyAgent(holds func(agent *server) bool) bool {
	return slices.ContainsFunc(w.agents(), holds)
}

// isAlive reports whether a node may answer any agent but its own.
func (w *World) isAlive(m *moment, node *server) bool {
	return slices.ContainsFunc(w.servers, func(agent *server) bool {
		return agent.hasAgent() && agent != node && m.of(agent).works() && m.mayAnswer(agent, node)
	})
}
