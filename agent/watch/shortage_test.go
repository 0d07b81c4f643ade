package watch_test

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// shortage is the reply when this agent has run out of a resource.
var shortage = reply{stage: awa.StageConnect, err: &awa.Fault{Code: awa.ErrShortage, Text: "out of descriptors"}}

// A shortage on this agent never becomes a verdict. Here it hits some attempts on the second of three nodes.
func TestMonitor_shortage(t *testing.T) {
	for name, c := range map[string]struct {
		replies []reply
		want    awa.Verdict // "" for none
	}{
		"at the first attempt":                        {[]reply{shortage}, ""},
		"at the first, late":                          {[]reply{shortage.delayed(900 * ms)}, ""},
		"at the second, after silence":                {[]reply{blackHole, shortage}, ""},
		"at the first, and the second is silent":      {[]reply{shortage.delayed(400 * ms), blackHole}, ""},
		"at the second, after a broken connection":    {[]reply{reset, shortage}, ""},
		"at the second, after a refusal that is slow": {[]reply{refuses.delayed(500 * ms), shortage}, awa.Offline},
		"at the first, and the second is refused":     {[]reply{shortage.delayed(400 * ms), refuses}, awa.Offline},
		"at the first, and the second is answered":    {[]reply{shortage.delayed(400 * ms), answers}, awa.Online},
		"at the second, after a reason that is slow": {[]reply{{after: 500 * ms, stage: awa.StageTLS,
			err: awa.Code("other_key")}, shortage}, awa.Mismatch},
		"never": {[]reply{refuses}, awa.Offline},
	} {
		runCase(t, name, 3, func(s *scene) {
			s.setReplies(s.list[1], c.replies...)
			l := s.watcher().SweepShared(1, 0)
			s.want("shortage", l.Shortage == shortage.err, c.want == "")
			s.want("verdict", l.Nodes[1].Verdict, cmp.Or(c.want, awa.Unjudged))
			s.want("remembered", s.remembers(s.list[1]), c.want != "")
			s.want("others remembered", s.remembers(s.list[2]), true)
		})
	}
}

// A background sweep with a shortage keeps the previous results, and logs the shortage once.
func TestMonitor_Run_shortage(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		s.setReplies(s.list[2], refuses)
		before := s.runFor(12 * time.Second)
		s.wantLog(1, "node is offline")
		seen, _ := s.w.Seen(s.list[2])
		s.setAllReplies(s.list[1:], shortage)
		before.Shortage = shortage.err
		s.want("last result", s.runFor(18*time.Second), before)
		still, _ := s.w.Seen(s.list[2])
		s.want("remembered", still, seen)
		s.wantLog(1, "some nodes not checked")
		s.setReplies(s.list[1], answers)
		s.setReplies(s.list[2], refuses)
		s.want("offline since", s.runFor(6 * time.Second).Nodes[2].Since, s.began)
		s.want("a new result", s.w.Last().At.After(before.At), true)
		s.want("shortage afterwards", s.w.Last().Shortage, nil)
		s.wantLog(1, "all nodes are checked again")
	})
}

// A failed node gets no verdict if a shortage prevented all requests for second opinions.
func TestMonitor_shortage_of_opinions(t *testing.T) {
	for p, known := range map[*prober]bool{
		{mute: nodes(3), err: &awa.PingError{Stage: awa.StageConnect, Err: shortage.err}}: false,
		{mute: nodes(2), err: shortage.err}:                                               true,
		{mute: nodes(3), err: refuses.err}:                                                true,
	} {
		runCase(t, p.err, 4, func(s *scene) {
			s.setReplies(s.list[3], refuses)
			s.useProber(p)
			s.want("shortage", s.watcher().SweepShared(1, 0).Shortage != nil, !known)
			s.want("remembered", s.remembers(s.list[3]), known)
		})
	}
}

// With a low MaxOpen, dead nodes slow a sweep down. A sweep that would take too long reports a shortage.
func TestMonitor_MaxOpen(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, dead, sweeps int
		least, most         time.Duration
		short               bool
	}{
		"none is dead":                          {125, 0, 1, 0, 0, false},
		"some are":                              {125, 12, 1, 3 * time.Second, 7 * time.Second, false},
		"too many":                              {125, 40, 1, 5 * time.Second, 7 * time.Second, true},
		"a short list, held up by other sweeps": {20, 20, 2, 9 * time.Second, 11 * time.Second, false},
	} {
		runCase(t, name, c.nodes, func(s *scene) {
			s.setAllReplies(s.list[:c.dead], blackHole)
			s.cfg.MaxOpen = 4
			concurrently(c.sweeps, func(i int) {
				l := s.watcher().SweepShared(uint64(i), 0)
				s.want("shortage", errors.Is(l.Shortage, awa.ErrShortage), c.short)
				s.want("all that live are online", countOnline(l.Nodes) == c.nodes-c.dead, !c.short)
			})
			wantBetween(s, "attempts at once", s.peak, 1, 2*4)
			wantBetween(s, "took", s.now(), c.least, c.most)
		})
	}
}
