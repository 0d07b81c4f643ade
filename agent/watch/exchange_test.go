package watch_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// The skew compares the two clocks at the midpoint of the round trip.
func TestMonitor_Sweep_skew(t *testing.T) {
	for name, c := range map[string]struct {
		ours, theirs time.Duration // ahead of the true time
		rtt          time.Duration
		want, most   time.Duration
	}{
		"both right":         {0, 0, 0, 500 * time.Microsecond, 500 * time.Microsecond},
		"a slow exchange":    {0, 0, 100 * ms, 500*time.Microsecond - 50*ms, 50*ms + 500*time.Microsecond},
		"an hour ahead":      {0, time.Hour, 20 * ms, time.Hour - 10*ms + 500*time.Microsecond, 10*ms + 500*time.Microsecond},
		"an hour behind":     {0, -time.Hour, 0, -time.Hour + 500*time.Microsecond, 500 * time.Microsecond},
		"ours an hour ahead": {time.Hour, 0, 0, -time.Hour + 500*time.Microsecond, 500 * time.Microsecond},
	} {
		runCase(t, name, 2, func(s *scene) {
			// The node reads its clock when the request arrives.
			s.editAnswer(s.list[1], func(a *awa.Self) { a.TimeMS = time.Now().Add(c.theirs).UnixMilli() })
			s.setReplies(s.list[1], answers.delayed(c.rtt))
			s.jumpClock(0, c.ours)
			all := s.sweep()
			s.want("skew", all[1].Skew, c.want)
			s.want("its error", all[1].SkewError, c.most)
			s.want("of a node that does not tell", all[0].Skew.Abs()+all[0].SkewError, "0s")
		})
	}
}

// Behind counts from the newest list that this agent has or that two other agents report.
func TestMonitor_Sweep_newest(t *testing.T) {
	const absurd = uint64(awa.MaxNumber)
	for name, c := range map[string]struct {
		ours   uint64
		others []uint64
		behind []uint64 // for this agent, then for the others
	}{
		"alone":                        {5, nil, []uint64{0}},
		"all alike":                    {5, []uint64{5, 5}, []uint64{0, 0, 0}},
		"another is behind":            {5, []uint64{5, 2}, []uint64{0, 0, 3}},
		"only our own list is newer":   {9, []uint64{5, 5, 5}, []uint64{0, 4, 4, 4}},
		"ours is behind two others":    {5, []uint64{8, 8}, []uint64{3, 0, 0}},
		"two others, one newer still":  {5, []uint64{8, 9}, []uint64{3, 0, 0}},
		"one of two others is absurd":  {5, []uint64{5, absurd}, []uint64{0, 0, 0}},
		"one of three is absurd":       {5, []uint64{5, 4, absurd}, []uint64{0, 0, 1, 0}},
		"ours is behind the only one":  {5, []uint64{8}, []uint64{3, 0}},
		"the only other, we are ahead": {8, []uint64{5}, []uint64{0, 3}},
	} {
		runCase(t, name, len(c.behind), func(s *scene) {
			for i, state := range append([]uint64{c.ours}, c.others...) {
				s.editAnswer(s.list[i], func(a *awa.Self) { a.State = state })
			}
			s.self = s.selfs[s.list[0].Addr()]
			for i, st := range s.sweep() {
				s.want(st.Node.Name+" is behind", st.Behind, c.behind[i])
			}
		})
	}
}

func TestMonitor_isolated(t *testing.T) {
	for name, c := range map[string]struct {
		replies []reply // the first one is our own
		want    bool
	}{
		"an empty list":                   {nil, false},
		"alone on the list":               {[]reply{answers}, false},
		"alone, not even we":              {[]reply{refuses}, false},
		"one other answers":               {[]reply{answers, refuses, answers}, false},
		"no other answers":                {[]reply{answers, refuses, refuses}, true},
		"nobody, not even we":             {[]reply{refuses, refuses, refuses}, true},
		"we ourselves don't":              {[]reply{refuses, answers, answers}, false},
		"no time was left for the others": {[]reply{answers, answers.delayed(200 * ms)}, false},
	} {
		runCase(t, name, len(c.replies), func(s *scene) {
			s.self = selfOf(nodes(1)[0])
			for i, r := range c.replies {
				s.setReplies(s.list[i], r)
			}
			s.want("isolated", s.watcher().SweepShared(1, 100*ms).Isolated, c.want)
		})
	}
	runCase(t, "our own entry has no uid yet", 2, func(s *scene) {
		s.self, s.list[0].UID = selfOf(s.list[0]), ""
		s.setReplies(s.list[1], refuses)
		s.want("isolated", s.watcher().SweepShared(1, 0).Isolated, true)
	})
}

// Maintenance and silences end by this agent's clock, unless most other clocks are ahead of it, or most are behind it.
func TestResult_Current(t *testing.T) {
	for _, c := range []struct {
		skews []time.Duration // in hours
		want  time.Duration
	}{{nil, 0}, {[]time.Duration{3, -1, 2}, 2}, {[]time.Duration{-3, 1, 2, -2}, 0}, {[]time.Duration{-2, -1}, -1}} {
		runCase(t, c, 2, func(s *scene) {
			ends := s.began.Add(c.want * time.Hour)
			for i, d := range []time.Duration{-time.Minute, time.Minute} {
				s.list[i].Maintenance = ends.Add(d).Format(time.RFC3339)
				s.list[i] = s.list[i].WithSilences([]awa.Silence{{Code: awa.DiskFull, Until: ends.Add(d)}})
			}
			l := s.runFor(1)
			s.want("it expired", l.Current(s.list).Nodes[0].Node.Maintenance == "", c.want <= 0)
			for _, skew := range c.skews { // of nodes that have left the list
				l.Nodes = append(l.Nodes, awa.NodeStatus{Verdict: awa.Online, Skew: skew * time.Hour, SkewError: 1})
			}
			all := l.Current(s.list).Nodes
			s.want("nodes", len(all), 2)
			s.want("maintenances", all[0].Node.Maintenance+all[1].Node.Maintenance, s.list[1].Maintenance)
			s.want("silences", []int{len(all[0].Node.Silences(time.Time{})), len(all[1].Node.Silences(time.Time{}))}, []int{0, 1})
		})
	}
}
