package watch_test

import (
	"cmp"
	"slices"
	"testing"
	"time"
)

// What an agent believes of the nodes of a long list that it does not ping, and whom it pings besides
// its share. In these tests each background sweep is one of its own, which takes no time.

// Two agents that miss a node are believed, where there are more such nodes than this agent may ping. Those
// it has heard of it passes on. One agent alone is not believed, and the node is one of which nothing is known.
func TestWatcher_Run_believes_two(t *testing.T) {
	for _, c := range []struct{ dead, agents, offline, hears int }{
		{60, 2, 60, 60},
		{60, 1, 40, 0},
		{41, 2, 41, 41},
		{40, 2, 40, 0}, // each agent looks itself
	} {
		run(t, c, 300, func(s *scene) {
			mine, outside := s.long()
			s.die(outside[:c.dead], mine[:c.agents])
			all := s.live(1).Nodes
			s.want("online", online(all), 300-c.dead)
			s.want("offline", len(all)-online(all), c.offline)
			s.want("passed on", len(slices.Collect(s.w.Rumors().Hears.All())), c.hears)
		})
	}
}

// Ten nodes that several agents miss must have been silent to this one too, and ten more for each that
// answered it.
func TestWatcher_Run_believes_what_it_finds_too(t *testing.T) {
	for answering, offline := range map[int]int{3: 60, 4: 40} { // of the 40 that it pings besides its share
		run(t, answering, 300, func(s *scene) {
			mine, outside := s.long()
			s.die(outside[:60], mine)
			s.miss(mine, mine[:answering])
			all := s.live(1).Nodes
			s.want("offline", len(all)-online(all), offline)
		})
	}
}

// A node that nobody misses is online when twenty agents have said what they miss. Otherwise this agent pings more.
func TestWatcher_Run_believes_twenty_voices(t *testing.T) {
	for voices, more := range map[int]int{20: 0, 19: 40} {
		run(t, voices, 300, func(s *scene) {
			mine, outside := s.long()
			for _, n := range append(outside, mine[voices:]...) {
				s.answerAs(n, selfOf(n)) // it has not looked yet
			}
			l := s.live(1)
			s.want("pinged", l.Pinged, len(mine)+more)
			s.want("online", online(l.Nodes), len(mine)+cmp.Or(more, len(outside)))
		})
	}
}

// For ten seconds this agent's own ping of a node counts for more than what others say, and what they said
// of a node that is away for more than that they say it no longer.
func TestWatcher_Run_believes_nobody_for_a_while(t *testing.T) {
	for age, changed := range map[time.Duration]int{10*time.Second - 1: 40, 10 * time.Second: 100} { // it pings forty
		run(t, age, 300, func(s *scene) {
			mine, outside := s.long()
			s.sweep() // which pings all
			pass(age)
			s.die(outside[:100], mine)
			s.want("online after its own pings", online(s.live(1).Nodes), 300-changed)
			s.want("online a moment later", online(s.live(1).Nodes), 200)
			pass(age - 1) // the sweep ended a nanosecond later
			s.setAll(s.list, answers)
			s.long()
			s.want("online after others missed them", online(s.live(1).Nodes), 200+changed)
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
		run(t, c, 400, func(s *scene) {
			mine, outside := s.long()
			several, one, away := outside[:c.several[0]], outside[60:][:c.one[0]], outside[120:][:c.away[0]]
			s.setAll(away, refuses)
			s.sweep()
			s.miss(mine[:2], several)
			s.miss(mine[:1], one)
			clear(s.attempts)
			s.live(1)
			s.want("pinged of those that several miss", s.pings(several...), c.several[1])
			s.want("pinged of those that one misses", s.pings(one...), c.one[1])
			s.want("pinged of those that were away", s.pings(away...), c.away[1])
		})
	}
}

// Every other sweep of a long list is an interim one, and none of a short list.
func TestWatcher_Run_interim(t *testing.T) {
	for n, want := range map[int][]bool{250: {false, false, false}, 251: {true, false, true}} {
		run(t, n, n, func(s *scene) {
			for i, l := range s.sweeps(3) {
				s.want("interim", l.Interim, want[i])
			}
		})
	}
}
