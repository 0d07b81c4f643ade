package watch_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// The limits that the documentation promises.
const (
	limitWindow   = 30 * time.Second // how long ufw counts an attempt
	silentWithin  = 45 * time.Second
	closedWithin  = 82 * time.Second // which leaves one more sweep for the notification
	returnsWithin = 45 * time.Second
)

// With random routes, callers and outages, a port's status is correct in time, and its firewall's rate limit is never hit.
func TestAssigned_random(t *testing.T) {
	testaid.Slow(t)
	for seed := range uint64(testaid.Seeds(t, 12)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 52))
			o := sim.Options{Agents: 1 + r.IntN(9), Ports: 1, Seed: seed}
			sim.Run(t, o, func(w *sim.World) {
				s := &portStory{World: w, Rand: r, t: t, agents: w.Names()[:o.Agents], state: hostUp,
					isBlind: map[string]bool{}, mayWatch: map[string]bool{}, isOff: map[string]bool{}}
				s.arrange()
				w.Begin()
				for range 8 {
					s.watch(100 + r.IntN(40))
					s.change()
				}
			})
		})
	}
}

// hostState is the truth about t1.
type hostState string

const (
	hostUp     hostState = "up"
	hostOff    hostState = "off"
	hostClosed hostState = "closed" // it is up, and its port isn't
)

// portStory is a cluster that watches the port of t1, and the truth about both.
type portStory struct {
	*sim.World
	*rand.Rand
	t                        *testing.T
	agents                   []string
	keeper                   string // it reaches t1, and always runs
	isBlind, mayWatch, isOff map[string]bool

	state    hostState
	since    time.Time // when t1 got that state
	changed  time.Time // when t1 or an agent last changed
	wasDown  bool
	attempts []sim.Probe // that t1 has answered lately
}

// arrange lets at least two agents watch t1 and reach it, unless there is only one.
func (s *portStory) arrange() {
	s.DropPing("t1", s.IntN(2) != 0)
	s.SetSiteDelay([]time.Duration{time.Millisecond, 40 * time.Millisecond}[s.IntN(2)])
	s.Label("site", "far", "t1")
	hasFrom := s.IntN(3) == 0
	blindShare := []float64{0, 0.5, 1}[s.IntN(3)]
	if hasFrom {
		s.WatchFrom("t1", "b")
	}
	for place, i := range s.Perm(len(s.agents)) {
		agent := s.agents[i]
		mustSee := place < 2
		s.isBlind[agent] = !mustSee && s.Float64() < blindShare
		s.Block(agent, "t1", s.isBlind[agent])
		s.ForbidPing(agent, s.IntN(8) == 0)
		hasLabel := mustSee || s.IntN(2) == 0
		if hasLabel {
			s.Label("site", "b", agent)
		}
		s.mayWatch[agent] = hasLabel || !hasFrom
		if place == 0 {
			s.keeper = agent
		}
	}
	s.since = time.Now()
	s.changed = s.since
}

// watch judges the background sweeps, some checks and the probes for some seconds.
func (s *portStory) watch(seconds int) {
	running := slices.DeleteFunc(slices.Clone(s.agents), func(agent string) bool { return s.isOff[agent] })
	for end := time.Now().Add(time.Duration(seconds) * time.Second); time.Now().Before(end) && !s.t.Failed(); {
		if s.IntN(3) == 0 {
			agent := running[s.IntN(len(running))]
			s.judge(agent, statusIn(s.Check(agent, checkTime), "t1"), time.Now())
		}
		s.Advance(time.Second)
		for _, agent := range running {
			r := s.Cached(agent)
			if r.Status.SweptAt.After(s.changed) {
				s.judge(agent, statusIn(r, "t1"), r.Status.SweptAt.Add(r.Status.Took))
			}
		}
		s.judgeProbes()
	}
}

// change breaks or repairs t1, or else turns an agent off or on.
func (s *portStory) change() {
	agent := s.agents[s.IntN(len(s.agents))]
	s.changed = time.Now()
	switch {
	case s.state != hostUp:
		s.become(hostUp, s.PowerOn)
	case s.IntN(3) > 0 || agent == s.keeper:
		if s.IntN(2) == 0 {
			s.become(hostOff, s.PowerOff)
		} else {
			s.become(hostClosed, func(names ...string) { s.Kill(names[0]) })
		}
	case s.isOff[agent]:
		s.isOff[agent] = false
		s.PowerOn(agent)
	default:
		s.isOff[agent] = true
		s.PowerOff(agent)
	}
}

func (s *portStory) become(state hostState, cause func(names ...string)) {
	cause("t1")
	s.wasDown = true
	s.state = state
	s.since = s.changed
}

// judge fails the test if the status of t1 that an agent had at some time is wrong.
func (s *portStory) judge(agent string, st awa.NodeStatus, at time.Time) {
	lasted := at.Sub(s.since)
	isAlive := st.Verdict == awa.Online || st.Verdict == awa.Unreachable
	isClosedForLong := s.state == hostClosed && lasted > closedWithin
	var fault string
	switch {
	case st.Verdict == awa.Unreachable && !(s.isBlind[agent] && s.mayWatch[agent]):
		fault = "this agent has a route, or needs none"
	case st.Verdict == awa.Unjudged:
		if at.Sub(s.changed) > 5*time.Second {
			fault = "an agent can check it"
		}
	case s.state == hostUp && !isAlive && (!s.wasDown || lasted > returnsWithin):
		fault = "it is alive"
	case s.state == hostOff && isAlive && lasted > silentWithin, isClosedForLong && isAlive:
		fault = "it is dead"
	case isClosedForLong && s.changed.Equal(s.since) && st.Symptom != awa.CausePortClosed:
		fault = "its port is closed"
	}
	if fault != "" && !s.t.Failed() {
		s.t.Errorf("%s says %q (word of %v, age %v) after t1 was %s for %v, but %s",
			agent, statusText(st), st.ReportedBy, st.Age, s.state, lasted, fault)
	}
}

// judgeProbes fails the test if t1 has had too many attempts lately, or a probe from an agent that lacks its label.
func (s *portStory) judgeProbes() {
	for _, probe := range s.TakeProbes("t1") {
		if !s.mayWatch[probe.From] {
			s.t.Errorf("%s lacks the label, and has probed t1", probe.From)
		}
		s.attempts = append(s.attempts, probe)
	}
	s.attempts = slices.DeleteFunc(s.attempts, func(p sim.Probe) bool { return time.Since(p.Answered) >= limitWindow })
	isSteady := s.state == hostUp && time.Since(s.changed) > 2*limitWindow+5*time.Second
	most := 5 // ufw rejects the sixth
	if isSteady {
		most = 3
	}
	var names []string
	last := map[string]time.Time{}
	for _, a := range s.attempts {
		// A host that boots at the very end of an attempt gets the next one too.
		if isAfterBoot := a.Answered.Sub(last[a.From]) < 4*time.Second; isSteady || !isAfterBoot {
			names = append(names, a.From)
		}
		last[a.From] = a.Answered
	}
	if len(names) > most || (isSteady && len(last) < len(names)) {
		s.t.Errorf("attempts by %v in 30 s, after t1 was %s for %v", names, s.state, time.Since(s.since))
	}
}
