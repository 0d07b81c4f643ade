package watch_test

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// short is what a Pinger ends with that lacks something of its own.
var short = reply{stage: awa.StageConnect, err: &awa.Fault{Code: awa.ErrShortage, Text: "out of descriptors"}}

// TestWatcher_shortage lets this agent lack something in some attempts at the
// second of three nodes. That must never become a verdict.
func TestWatcher_shortage(t *testing.T) {
	for name, c := range map[string]struct {
		replies []reply
		want    awa.Verdict // "" for none
	}{
		"at the first attempt":                        {[]reply{short}, ""},
		"at the first, late":                          {[]reply{short.in(900 * ms)}, ""},
		"at the second, after silence":                {[]reply{blackHole, short}, ""},
		"at the first, and the second is silent":      {[]reply{short.in(400 * ms), blackHole}, ""},
		"at the second, after a broken connection":    {[]reply{reset, short}, ""},
		"at the second, after a refusal that is slow": {[]reply{refuses.in(500 * ms), short}, awa.Offline},
		"at the first, and the second is refused":     {[]reply{short.in(400 * ms), refuses}, awa.Offline},
		"at the first, and the second is answered":    {[]reply{short.in(400 * ms), answers}, awa.Online},
		"at the second, after a reason that is slow": {[]reply{{after: 500 * ms, stage: awa.StageTLS,
			err: awa.Code("other_key")}, short}, awa.Mismatch},
		"never": {[]reply{refuses}, awa.Offline},
	} {
		run(t, name, 3, func(s *scene) {
			s.set(s.list[1], c.replies...)
			l := s.watcher().Shared(1, 0)
			s.want("shortage", l.Short == short.err, c.want == "")
			s.want("verdict", l.Nodes[1].Verdict, cmp.Or(c.want, awa.Unjudged))
			s.want("remembered", s.remembers(s.list[1]), c.want != "")
			s.want("others remembered", s.remembers(s.list[2]), true)
		})
	}
}

// TestWatcher_Run_shortage shows that a background sweep which could not look
// leaves everything as it was, and is logged once.
func TestWatcher_Run_shortage(t *testing.T) {
	in(t, 3, func(s *scene) {
		s.set(s.list[2], refuses)
		before := s.live(12 * time.Second)
		s.wantLog(1, "node is offline")
		seen, _ := s.w.Seen(s.list[2])
		s.setAll(s.list[1:], short)
		before.Short = short.err
		s.want("last result", s.live(18*time.Second), before)
		still, _ := s.w.Seen(s.list[2])
		s.want("remembered", still, seen)
		s.wantLog(1, "some nodes not checked")
		s.set(s.list[1], answers)
		s.set(s.list[2], refuses)
		s.want("offline since", s.live(6 * time.Second).Nodes[2].Since, s.began)
		s.want("a new result", s.w.Last().At.After(before.At), true)
		s.want("shortage afterwards", s.w.Last().Short, nil)
		s.wantLog(1, "all nodes are checked again")
	})
}

// A node that does not answer is not dead as long as nobody else could be asked.
func TestWatcher_shortage_of_opinions(t *testing.T) {
	for p, known := range map[*prober]bool{
		{mute: nodes(3), err: &awa.PingError{Stage: awa.StageConnect, Err: short.err}}: false,
		{mute: nodes(2), err: short.err}:                                               true,
		{mute: nodes(3), err: refuses.err}:                                             true,
	} {
		run(t, p.err, 4, func(s *scene) {
			s.set(s.list[3], refuses)
			s.asks(p)
			s.want("shortage", s.watcher().Shared(1, 0).Short != nil, !known)
			s.want("remembered", s.remembers(s.list[3]), known)
		})
	}
}

// TestWatcher_MaxOpen holds pings down to a few at once. Dead nodes then make a
// sweep slower, and one that would take too long says so.
func TestWatcher_MaxOpen(t *testing.T) {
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
		run(t, name, c.nodes, func(s *scene) {
			s.setAll(s.list[:c.dead], blackHole)
			s.cfg.MaxOpen = 4
			together(c.sweeps, func(i int) {
				l := s.watcher().Shared(uint64(i), 0)
				s.want("shortage", errors.Is(l.Short, awa.ErrShortage), c.short)
				s.want("all that live are online", online(l.Nodes) == c.nodes-c.dead, !c.short)
			})
			wantBetween(s, "attempts at once", s.peak, 1, 2*4)
			wantBetween(s, "took", s.now(), c.least, c.most)
		})
	}
}
