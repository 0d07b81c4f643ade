package notify

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// bigCluster returns the status of agents that all have the channel "c". n1 to n3 vote, n1 leads, and the last is offline.
func bigCluster(agents int, observer string) awa.ClusterStatus {
	st := awa.ClusterStatus{Agent: observer, Leader: "n1", Voters: []string{"n1", "n2", "n3"}}
	for id := range uint64(agents) {
		name := fmt.Sprint("n", id+1)
		self := &awa.Self{UID: name, Leader: "n1", Channels: []awa.Channel{{ID: "c"}}, Sees: []uint64{uint64(agents)}}
		st.Nodes = append(st.Nodes, awa.NodeStatus{Node: awa.Node{ID: id + 1, Name: name, UID: name}, Verdict: awa.Online,
			Self: self})
	}
	st.Nodes[agents-1].Verdict = awa.Offline
	return st
}

// decideAfter returns the last situation and decision of an agent that sees the same status in sweeps 5 s apart.
func decideAfter(sweeps int, st awa.ClusterStatus) (situation, decision) {
	return decideAfterAll(slices.Repeat([]awa.ClusterStatus{st}, sweeps))
}

// decideAfterAll is like decideAfter, with a status for each sweep.
func decideAfterAll(sweeps []awa.ClusterStatus) (s situation, d decision) {
	tracker, now := newTracker(), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, st := range sweeps {
		now = now.Add(awa.DefaultWatch)
		st.SweptAt = now
		v := tracker.update(Sweep{Status: st, Findings: diagnosis.Diagnose(st, now), Interval: awa.DefaultWatch}, now)
		team := newTeam(v, answers{}.after(v.Nodes, st.Agent), st.Agent, "c")
		s = situation{view: v, team: team, now: now, waiting: d.waiting}
		d = decide(s)
	}
	return s, d
}

func TestDecide_reasons(t *testing.T) {
	noVoter := bigCluster(300, "n4")
	for i := range noVoter.Voters {
		noVoter.Nodes[i].Self.Channels = nil
	}
	for name, test := range map[string]struct {
		st     awa.ClusterStatus
		sweeps int
		want   reason
	}{
		"the leader, after one sweep":              {bigCluster(9, "n1"), 1, unconfirmed},
		"the leader":                               {bigCluster(9, "n1"), 2, hasChanged},
		"the next agent, too early":                {bigCluster(9, "n2"), 6, othersFirst},
		"the next agent":                           {bigCluster(9, "n2"), 7, hasChanged},
		"any other agent, too early":               {bigCluster(9, "n8"), 8, othersFirst},
		"any other agent":                          {bigCluster(9, "n8"), 9, hasChanged},
		"a voter of a long list":                   {bigCluster(300, "n3"), 9, hasChanged},
		"another agent of a long list":             {bigCluster(300, "n4"), 30, upToDate},
		"that agent, if no voter has the channel":  {noVoter, 2, hasChanged},
		"an agent that is not on the list anymore": {bigCluster(9, "removed"), 30, upToDate},
	} {
		if _, d := decideAfter(test.sweeps, test.st); d.reason != test.want {
			t.Errorf("%s: the reason is %q, want %q", name, d.reason, test.want)
		}
	}
}

// Agents that see a problem later, and are before this one in line, don't delay it beyond the longest wait.
func TestDecide_longestWait(t *testing.T) {
	const longest = 9 // sweeps
	seenBy := func(agents int) awa.ClusterStatus {
		st := bigCluster(9, "n8")
		for _, n := range st.Nodes[agents:7] {
			n.Self.Sees = nil
		}
		return st
	}
	for second := range longest {
		sweeps := slices.Repeat([]awa.ClusterStatus{seenBy(1)}, longest)
		for i := second; i < longest; i++ {
			sweeps[i] = seenBy(2)
		}
		if _, d := decideAfterAll(sweeps); d.reason != hasChanged {
			t.Errorf("a second agent sees it after %d sweeps: the reason is %q, want %q", second, d.reason, hasChanged)
		}
	}
}

// A released leader doesn't say which channels it has or what it has sent, so the message may come twice.
func TestDecide_releasedLeader(t *testing.T) {
	st := bigCluster(3, "n2")
	st.Nodes[0].Self.Channels, st.Nodes[0].Self.Notifies = nil, true
	s, d := decideAfter(2, st)
	if m, _, _ := s.compose(d); d.reason != hasChanged || !m.Again {
		t.Errorf("the reason is %q, and the message %+v", d.reason, m)
	}
}

// Of more problems than a message holds, the worst is in the first message, and the rest are counted.
func TestDecide_worstFirst(t *testing.T) {
	st := bigCluster(10_000, "n1")
	for _, n := range st.Nodes[:9_999] {
		st.Health = append(st.Health, awa.NotReached.Condition(n.Node.Name))
	}
	s, d := decideAfter(2, st)
	m, _, _ := s.compose(d)
	if m.Title != "n10000 is offline" || len(m.Events) != MaxEvents || m.More != 10_000-MaxEvents {
		t.Errorf("the message is %q, with %d events and %d more", m.Title, len(m.Events), m.More)
	}
}
