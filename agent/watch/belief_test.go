package watch_test

import (
	"cmp"
	"slices"
	"testing"
	"time"
)

// These tests cover long lists: which reports an agent accepts about nodes that it doesn't ping, and which nodes it pings
// outside its share. Each call of runFor(1) is one background sweep that takes no time.

// If more nodes are reported missing than the agent can ping, it accepts the reports of two agents and passes them on.
// One agent's report is not enough, so the node's status stays unknown.
func TestWatcher_Run_believes_two(t *testing.T) {
	for _, c := range []struct{ dead, agents, offline, hears int }{
		{60, 2, 60, 60},
		{60, 1, 40, 0},
		{41, 2, 41, 41},
		{40, 2, 40, 0}, // few enough for each agent to ping them all
	} {
		runCase(t, c, 300, func(s *scene) {
			mine, outside := s.resetReports()
			s.kill(outside[:c.dead], mine[:c.agents])
			all := s.runFor(1).Nodes
			s.want("online", countOnline(all), 300-c.dead)
			s.want("offline", len(all)-countOnline(all), c.offline)
			s.want("passed on", len(slices.Collect(s.w.Rumors().Hears.All())), c.hears)
		})
	}
}

// The agent accepts reports only if ten reported nodes fail its own ping, plus ten for each reported node that answers.
func TestWatcher_Run_believes_what_it_finds_too(t *testing.T) {
	for answering, offline := range map[int]int{3: 60, 4: 40} { // it pings 40 nodes outside its share
		runCase(t, answering, 300, func(s *scene) {
			mine, outside := s.resetReports()
			s.kill(outside[:60], mine)
			s.reportMissing(mine, mine[:answering])
			all := s.runFor(1).Nodes
			s.want("offline", len(all)-countOnline(all), offline)
		})
	}
}

// A node that no agent misses is online once twenty agents have reported. With fewer, the agent pings more nodes itself.
func TestWatcher_Run_believes_twenty_voices(t *testing.T) {
	for reporting, more := range map[int]int{20: 0, 19: 40} {
		runCase(t, reporting, 300, func(s *scene) {
			mine, outside := s.resetReports()
			for _, n := range append(outside, mine[reporting:]...) {
				s.answerAs(n, selfOf(n)) // it has not swept yet
			}
			l := s.runFor(1)
			s.want("pinged", l.Pinged, len(mine)+more)
			s.want("online", countOnline(l.Nodes), len(mine)+cmp.Or(more, len(outside)))
		})
	}
}

// The agent's own ping outweighs reports for ten seconds. A report that a node is away also stays in force for ten seconds
// after the reports stop.
func TestWatcher_Run_believes_nobody_for_a_while(t *testing.T) {
	for age, changed := range map[time.Duration]int{10*time.Second - 1: 40, 10 * time.Second: 100} { // it pings forty
		runCase(t, age, 300, func(s *scene) {
			mine, outside := s.resetReports()
			s.sweep() // a live sweep pings all nodes
			advance(age)
			s.kill(outside[:100], mine)
			s.want("online after its own pings", countOnline(s.runFor(1).Nodes), 300-changed)
			s.want("online a moment later", countOnline(s.runFor(1).Nodes), 200)
			advance(age - 1) // the sweep ended a nanosecond later
			s.setAllReplies(s.list, answers)
			s.resetReports()
			s.want("online after others missed them", countOnline(s.runFor(1).Nodes), 200+changed)
		})
	}
}

// An agent pings forty nodes outside its share: first nodes that several agents miss, then nodes that one agent misses.
// At least ten pings go to nodes that were away. If several agents miss more than forty nodes, twenty of those come first.
func TestWatcher_Run_pings_besides(t *testing.T) {
	for _, c := range []struct{ several, one, away [2]int }{ // {how many exist, how many are pinged}
		{[2]int{10, 10}, [2]int{10, 10}, [2]int{30, 20}},
		{[2]int{}, [2]int{60, 35}, [2]int{5, 5}},
		{[2]int{}, [2]int{60, 30}, [2]int{20, 10}},
		{[2]int{40, 40}, [2]int{10, 0}, [2]int{}},
		{[2]int{41, 30}, [2]int{10, 10}, [2]int{}},
	} {
		runCase(t, c, 400, func(s *scene) {
			mine, outside := s.resetReports()
			several, one, away := outside[:c.several[0]], outside[60:][:c.one[0]], outside[120:][:c.away[0]]
			s.setAllReplies(away, refuses)
			s.sweep()
			s.reportMissing(mine[:2], several)
			s.reportMissing(mine[:1], one)
			clear(s.attempts)
			s.runFor(1)
			s.want("pinged of those that several miss", s.pings(several...), c.several[1])
			s.want("pinged of those that one misses", s.pings(one...), c.one[1])
			s.want("pinged of those that were away", s.pings(away...), c.away[1])
		})
	}
}

// With a long list, every other sweep is interim. With a short list, none is.
func TestWatcher_Run_interim(t *testing.T) {
	for n, want := range map[int][]bool{250: {false, false, false}, 251: {true, false, true}} {
		runCase(t, n, n, func(s *scene) {
			for i, l := range s.sweeps(3) {
				s.want("interim", l.Interim, want[i])
			}
		})
	}
}
