package watch_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// jumpClock makes the agent's clock jump at a given time, as if the process had been paused.
func (s *scene) jumpClock(at, by time.Duration) {
	s.cfg.Clock = func() time.Time {
		if s.now() < at {
			return time.Now()
		}
		return time.Now().Add(by)
	}
}

// A process that was paused in the middle of a sweep doesn't blame others.
func TestMonitor_Sweep_stood_still(t *testing.T) {
	for name, c := range map[string]struct {
		stop   time.Duration // how long the process is paused
		after  time.Duration // when the pause begins, from the start of the sweep
		later  reply         // how the dead node replies in the repeated sweep
		sweeps int
		want   awa.Verdict
	}{
		"it runs all the time":        {0, 500 * ms, answers, 1, awa.Offline},
		"just not late":               {200*ms - 1, 500 * ms, answers, 1, awa.Offline},
		"just late":                   {200 * ms, 500 * ms, answers, 2, awa.Online},
		"stopped for 10 s":            {10 * time.Second, 500 * ms, answers, 2, awa.Online},
		"stopped, the node is dead":   {10 * time.Second, 500 * ms, refuses, 2, awa.Offline},
		"stopped while it asks":       {10 * time.Second, 1500 * ms, answers, 2, awa.Online},
		"the clock is set back":       {-10 * time.Second, 500 * ms, answers, 1, awa.Offline},
		"stopped after all was over ": {10 * time.Second, 5 * time.Second, answers, 1, awa.Offline},
	} {
		runCase(t, name, 3, func(s *scene) {
			s.setReplies(s.list[2], blackHole, blackHole, c.later)
			s.useProber(&prober{after: time.Second})
			s.jumpClock(c.after, c.stop)
			s.want("verdict", s.sweep()[2].Verdict, c.want)
			s.want("sweeps", s.pings(s.list[1]), c.sweeps)
			s.want("repetitions logged", strings.Count(s.log.String(), "paused during a check"), c.sweeps-1)
		})
	}
}

// A sweep is repeated only once, and the repeat always asks for second opinions. If all nodes answer, it is not repeated.
func TestMonitor_Sweep_stands_still_always(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		s.setReplies(s.list[2], blackHole)
		s.useProber(&prober{see: s.list[1:2]})
		s.cfg.Clock = func() time.Time { return s.began.Add(10 * s.now()) }
		s.want("verdict", s.sweep()[2].Verdict, awa.Unreachable)
		wantBetween(s, "took", s.now(), 0, 4400*ms)
		wantBetween(s, "took for a hurried caller", s.w.SweepShared(1, 1500*ms).Took, 0, 1500*ms)
		s.setAllReplies(s.list, answers.delayed(290*ms))
		s.sweep()
		s.want("sweeps when all answer", s.pings(s.list[1]), 1)
	})
}

// The watchers' probes of a silent port leave a paused check no time for a repeat, so it must still ask the spares.
func TestMonitor_Sweep_stood_still_too_late_to_repeat(t *testing.T) {
	const agents = 4
	for name, c := range map[string]struct {
		witnesses []awa.Node
		want      awa.Verdict
	}{
		"only a spare reaches the port": {nodes(agents)[agents-1:], awa.Online},
		"the port is dead":              {nil, awa.Offline},
	} {
		runCase(t, name, agents, func(s *scene) {
			s.setAllReplies(s.list, answers.delayed(200*ms))
			device := nodes(agents + 1)[agents].WithTCP([]awa.Port{22})
			device.UID = ""
			s.list = append(s.list, device)
			s.probePorts()
			s.setReplies(device, blackHole)
			s.useProber(&prober{see: c.witnesses, after: 800 * ms})
			s.jumpClock(100*ms, 300*ms)
			got := s.watcher().SweepShared(1, 2400*ms).Nodes[agents]
			s.want("verdict", got.Verdict, c.want)
			s.want("sweeps", s.pings(s.list[1]), 1)
		})
	}
}

// A timer delay of a fifth of the ping timeout counts as a pause.
func TestMonitor_Sweep_how_late(t *testing.T) {
	for timeout, most := range map[time.Duration]time.Duration{
		100 * ms: 20 * ms, time.Second: 200 * ms, 10 * time.Second: 2 * time.Second,
	} {
		for late, sweeps := range map[time.Duration]int{most - 1: 1, most: 2} {
			runCase(t, late, 3, func(s *scene) {
				s.setReplies(s.list[2], blackHole)
				p := s.useProber(&prober{})
				s.cfg.PingTimeout = timeout
				s.jumpClock(timeout/2, late)
				s.sweep()
				s.want("sweeps", s.pings(s.list[1]), sweeps)
				s.want("agents asked", p.asked.Load(), 2) // only by the last sweep
			})
		}
	}
}
