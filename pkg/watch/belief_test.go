package watch_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// What an agent believes of the nodes of a long list that it does not ping, and whom it pings besides
// its share. In these tests each background sweep is one of its own, which takes no time.

// sweepOnce makes one background sweep.
func sweepOnce(t *testing.T, w *watch.Watcher) watch.Result {
	t.Helper()
	live(t, w, 1)
	return w.Last()
}

// Two agents that miss a node are believed, where there are more such nodes than this agent may ping. Those
// it has heard of it passes on. One agent alone is not believed, and the node is one of which nothing is known.
func TestWatcher_Run_believes_two(t *testing.T) {
	for _, c := range []struct{ dead, agents, offline, hears int }{
		{60, 2, 60, 60},
		{60, 1, 40, 0},
		{41, 2, 41, 41},
		{40, 2, 40, 0}, // each agent looks itself
	} {
		t.Run(fmt.Sprintf("%d nodes that %d miss", c.dead, c.agents), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSharing(300)
				for _, n := range s.outside()[:c.dead] {
					s.set(n, refuses)
					s.missedByFew(n, c.agents)
				}
				w := newWatcher(s.network, s.list)
				l := sweepOnce(t, w)
				alive := len(s.list) - c.dead
				if n := online(l.Nodes); n != alive || len(l.Nodes)-n != c.offline {
					t.Errorf("%d are online and %d offline, want %d and %d", n, len(l.Nodes)-n, alive, c.offline)
				}
				if n := len(slices.Collect(w.Rumors().Hears.All())); n != c.hears {
					t.Errorf("it passes on %d, want %d", n, c.hears)
				}
			})
		})
	}
}

// Ten nodes that several agents miss must have been silent to this one too, and ten more for each that
// answered it.
func TestWatcher_Run_believes_what_it_finds_too(t *testing.T) {
	for answering, offline := range map[int]int{3: 60, 4: 40} { // of the 40 that it pings besides its share
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(300)
			for _, n := range s.outside()[:60] {
				s.set(n, refuses)
				s.missedBy(n, everybody)
			}
			mine := slices.DeleteFunc(slices.Clone(s.list), func(n awa.Node) bool { return !s.share.Has(n.ID) })
			for _, n := range mine[:answering] {
				s.missedBy(n, everybody)
			}
			l := sweepOnce(t, newWatcher(s.network, s.list))
			if n := len(l.Nodes) - online(l.Nodes); n != offline {
				t.Errorf("when %d of those that others miss answer, %d are offline, want %d", answering, n, offline)
			}
		})
	}
}

// A node that nobody misses is online when twenty agents have said what they miss. Otherwise this agent pings more.
func TestWatcher_Run_believes_twenty_voices(t *testing.T) {
	for voices, believed := range map[int]bool{20: true, 19: false} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(300)
			mine := 0
			for _, n := range s.list {
				if s.share.Has(n.ID) {
					mine++
				}
				if mine > voices || !s.share.Has(n.ID) {
					s.answerAs(n, selfOf(n)) // it has not looked yet
				}
			}
			known, pinged := len(s.list), mine
			if !believed {
				known, pinged = mine+40, mine+40
			}
			if l := sweepOnce(t, newWatcher(s.network, s.list)); online(l.Nodes) != known || l.Pinged != pinged {
				t.Errorf("after %d voices %d nodes are online and %d pinged, want %d and %d", voices, online(l.Nodes), l.Pinged,
					known, pinged)
			}
		})
	}
}

// For ten seconds this agent's own ping of a node counts for more than what others say, and what they said
// of a node that is away for more than that they say it no longer.
func TestWatcher_Run_believes_nobody_for_a_while(t *testing.T) {
	for age, believed := range map[time.Duration]bool{10*time.Second - 1: false, 10 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(300)
			w := newWatcher(s.network, s.list)
			w.Sweep(t.Context()) // which pings all
			pass(age)
			for _, n := range s.outside()[:100] {
				s.set(n, refuses)
				s.missedBy(n, everybody)
			}
			want := 260 // all but the forty that it has pinged
			if believed {
				want = 200
			}
			if n := online(sweepOnce(t, w).Nodes); n != want {
				t.Errorf("%v after its own pings, %d are online, want %d", age, n, want)
			}
		})
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(300)
			w := newWatcher(s.network, s.list)
			dead := s.outside()[:100]
			for _, n := range dead {
				s.set(n, refuses)
				s.missedBy(n, everybody)
			}
			sweepOnce(t, w)
			pass(age - 1) // the sweep ended a nanosecond later
			for _, n := range s.list {
				s.set(n, answers)
				s.says(n)
			}
			want := 240 // with the forty that it has pinged again
			if believed {
				want = 300
			}
			if n := online(sweepOnce(t, w).Nodes); n != want {
				t.Errorf("%v after others missed them, %d are online, want %d", age, n, want)
			}
		})
	}
}

// An agent pings forty nodes besides its share: those first that several others miss, then those that one
// misses, and ten at least of those that were away. Of more than forty that several miss it pings twenty.
func TestWatcher_Run_pings_besides(t *testing.T) {
	for _, c := range []struct{ several, one, away [2]int }{ // how many there are, and are pinged
		{[2]int{10, 10}, [2]int{10, 10}, [2]int{30, 20}},
		{[2]int{}, [2]int{60, 35}, [2]int{5, 5}},
		{[2]int{}, [2]int{60, 30}, [2]int{20, 10}},
		{[2]int{40, 40}, [2]int{10, 0}, [2]int{}},
		{[2]int{41, 30}, [2]int{10, 10}, [2]int{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(300)
			all := s.outside()
			cut := func(n int) (nodes []awa.Node) {
				nodes, all = all[:n], all[n:]
				return nodes
			}
			away, several, one := cut(c.away[0]), cut(c.several[0]), cut(c.one[0])
			for _, n := range away {
				s.set(n, refuses)
			}
			w := newWatcher(s.network, s.list)
			w.Sweep(t.Context())
			for _, n := range several {
				s.missedByFew(n, 2)
			}
			for _, n := range one {
				s.missedByFew(n, 1)
			}
			clear(s.attempts)
			sweepOnce(t, w)
			pinged := func(nodes []awa.Node) [2]int {
				n := 0
				for _, node := range nodes {
					n += len(s.attempts[node.Addr()])
				}
				return [2]int{len(nodes), n}
			}
			if a, b, d := pinged(several), pinged(one), pinged(away); a != c.several || b != c.one || d != c.away {
				t.Errorf("it pinged %v that several miss, %v that one misses, %v that were away: want %+v", a, b, d, c)
			}
		})
	}
}

// Every other sweep of a long list is an interim one, and none of a short list.
func TestWatcher_Run_interim(t *testing.T) {
	for n, want := range map[int][]bool{250: {false, false, false}, 251: {true, false, true}} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharing(n)
			var interim []bool
			ctx, cancel := context.WithCancel(t.Context())
			newWatcher(s.network, s.list, func(c *watch.Config) {
				c.Swept = func(l watch.Result) {
					if interim = append(interim, l.Interim); len(interim) == len(want) {
						cancel()
					}
				}
			}).Run(ctx)
			if !slices.Equal(interim, want) {
				t.Errorf("of %d nodes the sweeps are interim: %v, want %v", n, interim, want)
			}
		})
	}
}
