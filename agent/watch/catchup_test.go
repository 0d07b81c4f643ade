package watch_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// A sweep that learns of a newer list uses it, or reports that its own list is outdated.
func TestMonitor_oldList(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		after, within time.Duration
		only          []string
		waits         time.Duration
		want          string // each node with its verdict; "" when the list stays old
	}{
		"it comes": {100 * ms, 0, nil, time.Second, "n1 online, n2 online, n3 online, n4 offline"},
		"it comes to a hurried caller": {100 * ms, 2 * time.Second, nil, 2 * time.Second / 3,
			"n1 online, n2 online, n3 online, n4 offline"},
		"it does not":                          {never, 0, nil, time.Second, ""},
		"it comes too late":                    {500 * ms, 600 * ms, nil, 300 * ms, ""},
		"the node that is asked for has moved": {100 * ms, 0, []string{"n3"}, time.Second, "n3 online"},
	} {
		runCase(t, name, 4, func(s *scene) {
			newest := s.list
			s.list, s.self = slices.Clone(newest[:3]), selfOf(newest[0])
			s.self.State, newest[1].Changed, newest[2].Changed, newest[3].Changed = 10, 10, 11, 12
			s.list[2].Host = "10.9.9.9" // where n3 was before
			s.setAllReplies([]awa.Node{s.list[2], newest[3]}, refuses)
			after := never
			s.cfg.Await = func(ctx context.Context, state uint64) error {
				end, _ := ctx.Deadline()
				s.want("it waits at most", time.Until(end), c.waits)
				if wait(ctx, after) == nil {
					s.list, s.self.State = newest, state
				}
				return ctx.Err()
			}
			if c.only != nil { // without a background sweep, Some pings all
				s.runFor(4 * time.Second)
			}
			after, s.events = c.after, nil
			r := s.watcher().SweepNamed(10, c.only, c.within)
			if c.want == "" {
				s.want("lag", r.Lag, diagnosis.Lag{Changes: 2, Agent: "n2", State: 12})
				s.want("nodes", len(r.Nodes), 3)
				return
			}
			var got []string
			for _, n := range r.Nodes {
				got = append(got, n.Node.Name+" "+string(n.Verdict))
			}
			s.want("verdicts", strings.Join(got, ", "), c.want)
			s.want("changes that it lacks", r.Lag.Changes+r.Nodes[0].Behind, 0)
			s.want("pinged", r.Pinged, len(got))
			s.want("pings of an unchanged node", s.pings(newest[1]), 1)
			s.want("events, with none of the old address", len(s.events), len(got))
		})
	}
}

// A cut can heal while a check waits for its pings. The answers to an overlapping sweep then make the agents online, and
// show their newer list too.
func TestMonitor_oldListInAnswersToAnotherSweep(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		s.self = selfOf(s.list[0])
		s.self.State = 10
		s.setAllReplies(s.list[1:], blackHole)
		var check watch.Result
		var checking sync.WaitGroup
		checking.Go(func() { check = s.watcher().SweepShared(10, 0) })
		advance(900 * ms)
		s.setAllReplies(s.list[1:], answers)
		s.sweep()
		checking.Wait()
		s.want("online", countOnline(check.Nodes), 3)
		s.want("lag", check.Lag, diagnosis.Lag{Changes: 2, Agent: "n2", State: 12})
	})
}
