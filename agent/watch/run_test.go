package watch_test

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
)

func TestMonitor_Run_pauses(t *testing.T) {
	for name, c := range map[string]struct {
		nodes       int
		every       time.Duration
		least, most time.Duration
	}{
		"the default":        {3, 0, 4500 * ms, 5500 * ms},
		"as told":            {3, time.Minute, 54 * time.Second, 66 * time.Second},
		"50 nodes at 1 s":    {50, time.Second, time.Second, 1100 * ms},
		"300 nodes, a share": {300, 0, 3100 * ms, 3410 * ms}, // a share of 115, plus 40 nodes without reports
		"300 nodes, 1 min":   {300, time.Minute, 27 * time.Second, 33 * time.Second},
	} {
		runCase(t, name, c.nodes, func(s *scene) {
			s.cfg.Watch = c.every
			s.cfg.VoterUIDs = func() []string { return []string{s.list[0].UID} }
			all := s.sweeps(32)
			s.want("first sweep", all[0].At, s.began)
			var pauses []time.Duration
			for i, l := range all[1:] {
				pauses = append(pauses, l.At.Sub(all[i].At))
				wantBetween(s, "pause", pauses[i], c.least, c.most)
			}
			wantBetween(s, "jitter", slices.Max(pauses)-slices.Min(pauses), (c.most-c.least)/2, c.most-c.least)
		})
	}
}

// A panic ends the process at once, so that systemd can restart it. Run must not wait for its context first.
func TestMonitor_Run_panic(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		s.cfg.Swept = func(watch.Result) { panic("a fault") }
		defer func() {
			s.want("panic", recover(), "a fault")
			s.want("after", s.now(), "0s")
		}()
		s.runFor(time.Minute)
	})
}

// Overdue shows a supervisor that a sweep hangs. A sweep may take five ping timeouts, or ten if MaxOpen is low.
func TestMonitor_Overdue(t *testing.T) {
	for open, most := range map[int]time.Duration{0: 5 * time.Second, 140: 5 * time.Second, 139: 10 * time.Second} {
		runCase(t, open, 1, func(s *scene) {
			s.cfg.MaxOpen = open
			s.cfg.Nodes = func() []awa.Node {
				if s.now() > time.Minute && s.now() < 2*time.Minute { // the sweep is stuck
					advance(time.Minute)
					s.want("late after a minute", s.w.Overdue(), time.Minute-most)
				}
				return s.list
			}
			s.want("late before Run", s.watcher().Overdue(), "0s")
			for i := range time.Duration(60) {
				time.AfterFunc(i*time.Second, func() { s.want("late while it sweeps", s.w.Overdue(), "0s") })
			}
			s.runFor(70 * time.Second)
			s.want("late after Run", s.w.Overdue(), "0s")
		})
	}
}
