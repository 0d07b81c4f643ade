package sim

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/agent/list/replica"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/probe"
	"are-we-alive/agent/repair"
	"are-we-alive/agent/status"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/resolve"
)

const clusterID = "c"

// process is one run of awa-agent, put together as package daemon does it.
type process struct {
	w        *World
	server   *server
	instance string
	started  time.Time
	life     context.Context
	endLife  context.CancelFunc
	halt     func() // stops its loops, and waits for them

	names      *resolve.Names
	watcher    *watch.Monitor
	status     status.Source
	dispatcher *notify.Dispatcher
	recorder   *recorder // nil without Options.Records
	repairs    repair.Tracker
	sweepsWith map[notify.Subject]int // for each of its problems, how many sweeps in a row have had it
	isStopping atomic.Bool            // it ends in an orderly way

	// World.mu guards the rest.
	idle     map[*server][]*process // for each idle connection to a server, the process at its other end
	lookups  []lookup               // of the last minute
	findings []diagnosis.Finding    // of its latest background sweep
}

// install makes a new agent on a server, which answers but doesn't sweep yet.
func (w *World) install(s *server) *process {
	log := slog.New(slog.DiscardHandler)
	p := &process{w: w, server: s, instance: fmt.Sprint("i", time.Now().UnixNano()), started: time.Now(),
		idle: map[*server][]*process{}, names: resolve.NewNames(log)}
	p.life, p.endLife = context.WithCancel(context.Background())
	p.names.UseLookup(p.lookUp)
	s.disk.restoreNames(p.names)
	watchedUntil, _ := eventStore{p}.Watched()
	p.dispatcher = notify.NewDispatcher(notify.Agent{
		UID: p.state().node.UID, Store: s.disk, Fetch: p.fetchLedger, WatchedUntil: watchedUntil, Clock: time.Now, Log: log,
		RecordWithheld: p.recordWithheld,
	})
	p.setChannels()
	p.recorder = p.newRecorder(log)
	probers := probe.Config{
		Connect: p.startConnect, Echo: p.startEcho, TCPInterval: w.options.TCPInterval, Watch: w.options.Watch,
		Lookup: p.lookUpWebsite, Dial: p.dialWebsite, ServerAt: w.serverAt, Open: p.openSSH,
	}
	p.watcher = watch.New(watch.Config{
		ContactClient: p, OutboundOnly: s.isOutboundOnly, WatchedUntil: watchedUntil,
		Pinger: p, Sampler: p, OpinionClient: p, Knock: p.startKnock, Agentless: probe.NewTable(p.life, probers),
		Nodes: list{w}.Nodes, Self: p.self, VoterUIDs: p.voterUIDs, Memory: s.disk, Clock: time.Now, Log: log,
		Watch: w.options.Watch, AwaitsLookup: p.names.IsPending, HasLostCarrier: func() bool { return !p.state().linked },
		Await:  func(context.Context, uint64) error { return nil },
		Heard:  func(awa.Node, awa.Self) {},
		Busy:   func() bool { return p.state().busy },
		Random: rand.New(rand.NewPCG(w.options.Seed, uint64(w.second(p.started)<<16+s.index))).Float64,
		Events: p.onEvents,
		Swept:  p.swept,
	})
	p.status = status.Source{Monitor: p.watcher, List: list{w}, Own: p.ownState, Clock: time.Now,
		Acknowledged: func() replica.Acknowledged { return replica.Acknowledged{} }}
	w.set(s, func(st *state) {
		st.running = true
		st.hung = false
		st.process = p
		st.noteStart()
	})
	return p
}

func (p *process) setChannels() {
	var channels []notify.Channel
	for _, s := range p.server.channels {
		to := receiver{p.server, s}
		c := notify.Channel{ID: s.Name, To: to, After: s.After, Repeat: s.Repeat, Routes: s.Routes, IsScript: s.IsScript,
			IsShared: s.IsShared}
		if !s.IsScript {
			c.Test = to.test
		}
		channels = append(channels, c)
	}
	p.dispatcher.SetChannels(channels)
}

// run starts the agent's loops.
func (p *process) run() {
	ctx, cancel := context.WithCancel(p.life)
	p.names.Keep(p.watcher.HostNames)
	var loops sync.WaitGroup
	loops.Go(func() { p.watcher.Run(ctx) })
	loops.Go(func() { p.dispatcher.Run(ctx) })
	if p.recorder != nil {
		loops.Go(func() { p.recorder.log.Run(ctx) })
	}
	p.halt = func() {
		cancel()
		loops.Wait()
	}
}

// exit ends the process, which may be nil.
func (p *process) exit() {
	if p != nil {
		p.endLife()
		p.names.Close()
		p.halt()
	}
}

func (p *process) state() *state { return p.w.now().of(p.server) }

// runsIn reports whether this process is running, and not paused.
func (p *process) runsIn(m *moment) bool {
	return m.of(p.server).process == p && m.of(p.server).works()
}

func (p *process) voterUIDs() (all []string) {
	for _, v := range p.w.voters() {
		all = append(all, p.w.now().of(v).node.UID)
	}
	return all
}

// leaderOf returns the node of the leader that an agent knows, or the zero Node.
func (m *moment) leaderOf(s *server) awa.Node {
	if m.leader == nil {
		return awa.Node{}
	}
	if s.isOutboundOnly || m.mayAnswer(s, m.leader) || m.mayAnswer(m.leader, s) {
		return m.of(m.leader).node
	}
	return awa.Node{}
}

// selfOf returns the part of an agent's ping answer that doesn't depend on its sweeps.
func (m *moment) selfOf(s *server) awa.Self {
	st := m.of(s)
	now := time.Now().Add(st.skew)
	self := awa.Self{Name: st.node.Name, UID: st.node.UID, Cluster: clusterID, State: m.listState, Boot: st.bootID(),
		Time: now.Unix(), TimeMS: now.UnixMilli(), Kinds: awa.LaterKinds(),
		CantPing: st.cantPing, Crash: st.lastCrash,
		Leader: m.leaderOf(s).UID}
	if st.check != "" {
		self.Checks = []awa.CheckResult{{Name: "raid", State: st.check, Text: "md0 is " + string(st.check)}}
	}
	if st.check == awa.CheckPending {
		self.Checks[0].Text = "" // it has not run yet
	}
	if st.savedAt != 0 {
		self.SavedAt = st.savedAt
		self.Health = append(self.Health, awa.SetAside)
	}
	if st.diskFull {
		self.Health = append(self.Health, awa.DiskFull)
	}
	return self
}

// self returns the agent's answer to a ping.
func (p *process) self() awa.Self {
	self := p.w.now().selfOf(p.server)
	self.Instance = p.instance
	self.Started = p.started.Add(p.state().skew).Unix()
	p.watcher.Rumors().Describe(&self)
	self.LostCarrier = p.watcher.LostCarrier()
	self.Loss, self.Echoes = p.watcher.Loss()
	if blame := p.state().blame; blame != "" {
		self.Loss = blame.loss(time.Since(p.started))
	}
	if p.watcher.NotReached().Of > 0 {
		self.Health = append(self.Health, awa.NotReached)
	}
	p.dispatcher.Describe(&self)
	return self
}

// ownState implements status.Source.Own.
func (p *process) ownState() diagnosis.Agent {
	m := p.w.now()
	own := m.of(p.server)
	agent := diagnosis.Agent{UID: own.node.UID, HasKey: true, NotReached: p.watcher.NotReached(),
		Compare: func(awa.Self) awa.HealthCode { return "" }}
	agent.Status = awa.ClusterStatus{Cluster: clusterID, ClusterName: m.clusterName, Agent: own.node.Name,
		State: m.listState, Leader: m.leaderOf(p.server).Name}
	for _, v := range p.w.voters() {
		agent.Status.Voters = append(agent.Status.Voters, m.of(v).node.Name)
	}
	if own.diskFull {
		agent.Found = append(agent.Found, awa.DiskFull.Condition(own.node.Name))
	}
	if p.dispatcher.Trouble() != "" {
		agent.Found = append(agent.Found, awa.NotNotified.Condition(own.node.Name))
	}
	return agent
}

// swept passes a background sweep to the judge and the dispatcher.
func (p *process) swept(result watch.Result) {
	if result.Interim {
		return
	}
	st, findings := p.status.Diagnose(result)
	p.w.observe(func(j *Judge) {
		p.findings = findings
		j.checkVerdicts(answer{ClusterStatus: st, by: p})
		j.checkPathWarnings(answer{ClusterStatus: st, by: p}, findings)
		j.checkClosedPaths(answer{ClusterStatus: st, by: p}, findings)
	})
	if p.recorder != nil {
		p.recordSweep(st, findings)
	}
	p.repairs.Note(st, findings, diagnosis.Watch{Now: time.Now(), Since: p.started, Interval: p.watcher.Interval()})
	p.dispatcher.AddSweep(notify.Sweep{Status: st, Findings: findings, Interval: p.watcher.Interval()})
	p.demandReasons(st, findings)
}
