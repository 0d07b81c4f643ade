package watch_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// The limits that the documentation promises.
const (
	limitWindow   = 30 * time.Second // how long ufw counts an attempt
	silentWithin  = 45 * time.Second
	closedWithin  = 82 * time.Second // which leaves one more sweep for the notification
	returnsWithin = 45 * time.Second
)

var siteB = map[string]string{"site": "b"}

// truth compares the statuses that a site's agents report with the real state of its host.
type truth struct {
	site *site

	mu      sync.Mutex
	state   hostState
	since   time.Time // when the host got that state
	changed time.Time // when the host or an agent last changed
	wasDown bool
}

func (tr *truth) setHostState(state hostState) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.site.setHostState(state)
	tr.wasDown = tr.wasDown || state != hostUp
	tr.state = state
	tr.since = time.Now()
	tr.changed = tr.since
}

func (tr *truth) change(do func()) {
	tr.mu.Lock()
	tr.changed = time.Now()
	tr.mu.Unlock()
	do()
}

// judge fails the test if an agent's status of the host is wrong.
func (tr *truth) judge(a *siteAgent, st awa.NodeStatus) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	s, lasted := tr.site, time.Since(tr.since)
	isAlive := st.Verdict == awa.Online || st.Verdict == awa.Unreachable
	isSettled := time.Since(tr.changed) > 5*time.Second
	mayWatch := a.node.HasLabels(s.host.From())
	var fault string
	switch {
	case st.Verdict == awa.Unreachable && !(a.blind && mayWatch):
		fault = "this agent has a route, or needs none"
	case st.Verdict == awa.Unjudged:
		if isSettled {
			fault = "an agent can check it"
		}
	case tr.state == hostUp && !isAlive && (!tr.wasDown || lasted > returnsWithin):
		fault = "it is alive"
	case tr.state == hostOff && isAlive && lasted > silentWithin, tr.state == hostClosed && isAlive && lasted > closedWithin:
		fault = "it is dead"
	case tr.state == hostClosed && lasted > closedWithin && tr.changed.Equal(tr.since) && st.Cause() != awa.CausePortClosed:
		fault = "its port is closed"
	}
	if fault != "" && !s.Failed() {
		s.Errorf("%s says %q (word of %v, age %v) after the host was %s for %v, but %s",
			a.node.Name, statusText(st), st.ReportedBy, st.Age, tr.state, lasted, fault)
	}
}

// judgeRate fails the test if the host has had too many attempts lately.
func (tr *truth) judgeRate() {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	lately := tr.site.arrivalsSince(time.Now().Add(-limitWindow))
	isSteady := tr.state == hostUp && time.Since(tr.changed) > 2*limitWindow+5*time.Second
	most := 5 // ufw rejects the sixth
	if isSteady {
		most = 3
	}
	var names []string
	last := map[*siteAgent]time.Time{}
	for _, a := range lately {
		// A host that boots at the very end of an attempt gets the next one too.
		if isAfterBoot := a.at.Sub(last[a.from]) < 4*time.Second; isSteady || !isAfterBoot {
			names = append(names, a.from.node.Name)
		}
		last[a.from] = a.at
	}
	hasRepeats := len(slices.Compact(slices.Sorted(slices.Values(names)))) < len(names)
	if (len(names) > most || isSteady && hasRepeats) && !tr.site.Failed() {
		tr.site.Errorf("attempts by %v in 30 s, after the host was %s for %v", names, tr.state, time.Since(tr.since))
	}
}

// randomSite returns a site in which at least two agents may watch the host and reach it, unless there is only one.
func randomSite(t *testing.T, r *rand.Rand) (s *site, seeing []*siteAgent) {
	s = newSite(t, 1+r.IntN(9))
	s.answersPing = r.IntN(2) == 0
	s.rtt = []time.Duration{time.Millisecond, 40 * time.Millisecond}[r.IntN(2)]
	hasFrom, blindShare := r.IntN(3) == 0, []float64{0, 0.5, 1}[r.IntN(3)]
	if hasFrom {
		s.host = s.host.WithFrom(siteB)
	}
	for place, i := range r.Perm(len(s.agents)) {
		a, mustSee := s.agents[i], place < 2
		a.blind = !mustSee && r.Float64() < blindShare
		a.cantPing = r.IntN(8) == 0
		if mustSee || r.IntN(2) == 0 {
			a.node.Labels = siteB
		}
		if mustSee {
			seeing = append(seeing, a)
		}
	}
	return s, seeing
}

// With random routes, callers and outages, a host's status is correct in time, and its firewall's rate limit is never hit.
func TestAssigned_random(t *testing.T) {
	testaid.Slow(t)
	for seed := range testaid.Seeds(t, 12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { playSite(t, rand.New(rand.NewPCG(uint64(seed), 52))) })
		})
	}
}

func playSite(t *testing.T, r *rand.Rand) {
	s, seeing := randomSite(t, r)
	tr := &truth{site: s}
	tr.setHostState(hostUp)
	for _, a := range s.agents {
		a.swept = func(st awa.NodeStatus) { tr.judge(a, st) }
		t.Logf("%s: blind %v, can't ping %v, labels %v", a.node.Name, a.blind, a.cantPing, a.node.Labels)
	}
	t.Logf("the host answers ping: %v, is watched from %v", s.answersPing, s.host.From())
	s.startAll()
	for round := range 8 {
		var checks sync.WaitGroup
		for range 100 + r.IntN(40) {
			if running := s.running(); r.IntN(3) == 0 {
				a := running[r.IntN(len(running))]
				checks.Go(func() { tr.judge(a, a.check()) })
			}
			advance(time.Second)
			tr.judgeRate()
		}
		checks.Wait()
		a := s.agents[r.IntN(len(s.agents))]
		switch {
		case tr.state != hostUp:
			tr.setHostState(hostUp)
		case r.IntN(3) > 0 || a == seeing[0]:
			tr.setHostState([]hostState{hostOff, hostClosed}[r.IntN(2)])
		case a.alive() != nil:
			tr.change(a.kill)
		default:
			tr.change(a.install)
			a.run()
		}
		t.Logf("after round %d the host is %s, and %s runs: %v", round, tr.state, a.node.Name, a.alive() != nil)
	}
	for _, a := range s.agents {
		if a.sent > 0 && !a.node.HasLabels(s.host.From()) {
			t.Errorf("%s lacks the label, and sent %d packets", a.node.Name, a.sent)
		}
	}
}

func withSite(t *testing.T, agents int, test func(s *site)) {
	synctest.Test(t, func(t *testing.T) { test(newSite(t, agents)) })
}

func (s *site) wantCheck(a *siteAgent, want string) awa.NodeStatus {
	s.Helper()
	st := a.check()
	if got := fmt.Sprint(st.Verdict, " ", st.Cause().Name(), " ", st.ReportedBy); got != want {
		s.Errorf("%s says %q, want %q", a.node.Name, got, want)
	}
	return st
}

func TestAssigned_checkStaysLive(t *testing.T) {
	withSite(t, 5, func(s *site) {
		s.answersPing = true
		s.startAll()
		advance(12 * time.Second)
		if st := s.wantCheck(s.agents[0], "online  []"); st.Age < 11*time.Second || st.Age > 13*time.Second {
			s.Errorf("the result is %v old, want 12 s", st.Age)
		}
		s.wantCheck(s.agents[4], "online  [n1]")
		advance(10 * time.Second)
		s.setHostState(hostOff)
		s.wantCheck(s.agents[4], "offline no_answer [n1 n2 n3]")
		s.setHostState(hostUp)
		s.wantCheck(s.agents[0], "online  []")
	})
}

func TestAssigned_from(t *testing.T) {
	for _, kind := range []awa.NodeKind{awa.KindTCP, awa.KindPing} {
		withSite(t, 4, func(s *site) {
			if kind == awa.KindPing {
				s.host.Extra = nil
				s.host = s.host.WithPing()
			}
			s.host, s.answersPing = s.host.WithFrom(siteB), true
			outsider, insider := s.agents[0], s.agents[3]
			insider.node.Labels = siteB
			s.startAll()
			advance(time.Second)
			began := time.Now()
			s.wantCheck(outsider, "online  [n4]")
			if took := time.Since(began); took > 10*time.Millisecond {
				s.Errorf("the check took %v, want at most 10 ms", took)
			}
			advance(10 * time.Second)
			s.setHostState(hostOff)
			s.wantCheck(outsider, "offline no_answer [n4]")
			insider.kill()
			s.wantCheck(outsider, "unjudged no_watcher []")
			s.setHostState(hostUp)
			advance(time.Minute)
			s.wantCheck(outsider, "unjudged no_watcher []")
			insider.install()
			s.wantCheck(outsider, "online  [n4]")
		})
	}
}

// A host that is added while it is off is found when it boots, even if only the last of many agents reaches it.
func TestAssigned_sparesTryInTurn(t *testing.T) {
	testaid.Slow(t)
	withSite(t, 20, func(s *site) {
		for _, a := range s.agents[:19] {
			a.blind = true
		}
		s.setHostState(hostOff)
		s.startAll()
		advance(time.Minute)
		s.setHostState(hostUp)
		advance(17*6*time.Second + limitWindow)
		s.wantCheck(s.agents[10], "online  [n20]")
		s.wantCheck(s.agents[0], "unreachable no_answer []")
	})
}

func TestPing_nodes(t *testing.T) {
	withSite(t, 9, func(s *site) {
		s.host.Extra = nil
		s.host, s.answersPing = s.host.WithPing(), true
		for _, a := range s.agents[:8] {
			a.blind = true
		}
		s.agents[1].cantPing = true
		s.startAll()
		advance(20 * time.Second)
		for range 20 {
			s.wantCheck(s.agents[0], "unreachable no_answer []")
		}
		s.wantCheck(s.agents[1], "online  [n9]")
		s.wantCheck(s.agents[8], "online  []")
		advance(10 * time.Second)
		s.setHostState(hostOff)
		s.wantCheck(s.agents[0], "offline no_answer [n9 n4 n3]")
	})
}

// Time without a watcher is recorded, and never counts as flapping.
func TestAssigned_notCheckedIsAnEvent(t *testing.T) {
	withSite(t, 2, func(s *site) {
		s.host = s.host.WithFrom(siteB)
		insider := s.agents[1]
		insider.node.Labels = siteB
		insider.install()
		s.agents[0].install()
		want := []awa.EventKind{awa.EventOnline}
		s.wantCheck(s.agents[0], "online  [n2]")
		for range 6 {
			insider.kill()
			s.wantCheck(s.agents[0], "unjudged no_watcher []")
			insider.install()
			s.wantCheck(s.agents[0], "online  [n2]")
			want = append(want, awa.EventKind(awa.Unjudged), awa.EventOnline)
		}
		if !slices.EqualFunc(s.events, want, func(e awa.Event, kind awa.EventKind) bool { return e.Kind == kind }) {
			s.Errorf("the events are %v, want %v", s.events, want)
		}
	})
}

// If the only agent with a route can't probe, the failures of the others prove nothing.
func TestAssigned_shortageIsNotADeath(t *testing.T) {
	withSite(t, 3, func(s *site) {
		s.agents[1].blind = true
		s.agents[2].blind = true
		s.startAll()
		advance(20 * time.Second)
		s.agents[0].lacksFiles.Store(true)
		advance(30 * time.Second)
		s.mu.Lock()
		defer s.mu.Unlock()
		if slices.ContainsFunc(s.events, func(e awa.Event) bool { return e.Verdict == awa.Offline }) {
			s.Errorf("the events are %v, want none that says offline", s.events)
		}
	})
}
