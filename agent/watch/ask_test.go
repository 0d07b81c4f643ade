package watch

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// These stories depend on the order of single answers, so they set a sweep up by hand.

// stage is a sweep of n1 with a task for the device p1. The other agents are n2 and n3.
type stage struct {
	*sweep
	device *task
}

func newStage() stage {
	var all []awa.Node
	for id := range uint64(3) {
		name := fmt.Sprint("n", id+1)
		all = append(all, awa.Node{ID: id + 1, Name: name, UID: name})
	}
	all = append(all, awa.Node{ID: 4, Name: "p1"}.WithPing())
	m := &Monitor{nodes: map[uint64]*node{}, cfg: Config{Nodes: func() []awa.Node { return all }, Watch: awa.DefaultWatch}}
	s := &sweep{m: m, list: m.currentList("n1"), began: time.Now().Add(time.Hour)}
	s.ownEntry = s.list.own
	for i := range s.list.nodes {
		entry := &s.list.nodes[i]
		s.tasks = append(s.tasks, task{entry: entry, node: m.track(entry), kind: entry.Kind()})
	}
	return stage{s, &s.tasks[3]}
}

func (s stage) agent(name string) *task { return s.taskOf(s.list.nodeNamed(name).ID) }

// answerTo returns an answer that an agent has just got. "" is n1.
func (s stage) answerTo(agent string) *verdict.Evidence {
	return &verdict.Evidence{Outcome: verdict.Answered, By: agent, Began: s.began, Ended: s.began, RTT: time.Second}
}

// reachedBy makes another agent the device's witness.
func (s stage) reachedBy(agent string) {
	s.device.node.evidence.Add(&verdict.Round{Began: s.began, Opinions: []*verdict.Evidence{s.answerTo(agent)}})
}

// relay lets n2 reach n3.
func (s stage) relay() { s.agent("n3").Opinions = []*verdict.Evidence{s.answerTo("n2")} }

// n3 is silent, and n2 says that only n3 reaches the device. If n1 believes that wrongly, it hides a death.
func TestAbsentWitness(t *testing.T) {
	for name, story := range map[string]struct {
		also func(stage)
		want string
	}{
		"n1 knows no better": {func(stage) {}, "n3"},
		"n1 has reached it once": {func(s stage) {
			s.device.node.evidence.Add(&verdict.Round{Own: s.answerTo("")})
			s.began = s.began.Add(time.Minute)
			s.reachedBy("n3")
		}, ""},
		"n2 has reached it": {func(s stage) { s.reachedBy("n2") }, ""},
		"it has an agent":   {func(s stage) { s.device.AcceptsPings = true }, ""},
		"n2 can ask n3":     {stage.relay, ""},
		"n2 has had no time to ask n3 since its return": {func(s stage) {
			s.relay()
			s.agent("n3").node.offlineAt = s.began
		}, "n3"},
		"n2 says that it has no word from n3": {func(s stage) {
			s.relay()
			s.device.inquiryState.witnessReports[0].witnessIsAway = true
		}, "n3"},
	} {
		s := newStage()
		s.agent("n3").Own = &verdict.Evidence{Outcome: verdict.Silent}
		s.device.ensureInquiryState().witnessReports = []witnessReport{{Evidence: s.answerTo("n3"), isOnlyWitness: true}}
		story.also(s)
		if got := s.absentWitness(s.device); got != story.want {
			t.Errorf("%s: the absent witness is %q, want %q", name, got, story.want)
		}
	}
}

// The device dies. n2 misses it, and n3 still has an answer from before.
func TestOnlyWitness_isNotMadeByOldAnswer(t *testing.T) {
	s := newStage()
	s.reachedBy("n3")
	for _, missed := range [][]uint64{{}, {s.device.entry.ID}} {
		s.began = s.began.Add(awa.DefaultWatch)
		answer := s.answerTo("")
		answer.Self = &awa.Self{Sees: missed}
		s.agent("n2").node.evidence.Add(&verdict.Round{Own: answer})
		s.noteOnlyWitness(s.device, verdict.Decision{Verdict: awa.Online})
	}
	if only := s.device.node.OnlyWitness; only != "" {
		t.Errorf("%s counts as the only witness, so its own death would hide that of the device", only)
	}
}

func TestWitness_goodbyeStartsSearch(t *testing.T) {
	s := newStage()
	s.reachedBy("n3")
	s.agent("n3").node.Goodbye = &awa.Goodbye{Reason: awa.StopReboot}
	if !s.mustAskAllSpares(s.device) {
		t.Error("n1 still relies on n3")
	}
}

// A check sees n3 stop, while a slow background sweep still has its answer.
func TestWitness_newerSweepCounts(t *testing.T) {
	s := newStage()
	n3 := s.agent("n3")
	n3.Own = s.answerTo("")
	n3.node.Verdict = awa.Offline
	n3.node.evidence.Conclude(&verdict.Round{Began: s.began.Add(time.Second)}, verdict.Decision{Verdict: awa.Offline})
	if !s.isGone("n3") {
		t.Error("n3 still counts, so the nodes that only it reaches would be offline")
	}
}

func TestWitness_getsTimeForItsDistance(t *testing.T) {
	s := newStage()
	s.m.cfg.PingTimeout = time.Second
	s.reachedBy("n3")
	n3 := s.list.nodeNamed("n3")
	q := inquiry{s: s.sweep, questions: []question{{s.device, []*awa.Node{n3}}}}
	if got := q.requests(0)[n3].nodesTravelTime; got < time.Second {
		t.Errorf("n3 gets %v for a ping that takes a second", got)
	}
}
