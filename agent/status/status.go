// Package status puts an agent's answer to a check together: the result of a sweep, the edits since, and the agent's own
// health. It also collects the paths that all agents have measured. It leaves verdicts to package watch, and causes to
// package diagnosis. This package is for the agent only.
//
// An agent that only other agents reach is asked for its paths through one of them.
package status

import (
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/list/replica"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// List is the node list.
type List interface {
	// Nodes returns the nodes, sorted by id. They are not modified.
	Nodes() []awa.Node
	State() uint64
}

// Source answers for one agent. All exported fields must be set. It is safe for concurrent use.
type Source struct {
	Monitor *watch.Monitor
	List    List
	// Own returns what the agent knows without a sweep.
	Own          func() diagnosis.Agent
	Acknowledged func() replica.Acknowledged
	Clock        func() time.Time

	mu         sync.Mutex // guards what follows
	backdrop   *diagnosis.Backdrop
	backdropAt time.Time // of its sweep
}

// Check answers a caller. The error is awa.ErrShortage if the agent lacked the resources to ping all nodes.
func (s *Source) Check(q awa.StatusQuery) (awa.ClusterStatus, error) {
	acknowledged := s.Acknowledged()
	result := s.sweepFor(q)
	if result.Shortage != nil {
		return awa.ClusterStatus{}, result.Shortage
	}
	if len(q.Nodes) == 0 {
		return s.statusOf(result, acknowledged), nil
	}
	return s.namedStatusOf(result, acknowledged, q), nil
}

// sweepFor returns the last background sweep if q accepts it and there is one. Otherwise it pings the nodes of q.
func (s *Source) sweepFor(q awa.StatusQuery) watch.Result {
	if q.Cached {
		last := s.Monitor.Last()
		if !last.At.IsZero() || last.Shortage != nil {
			return last
		}
	}
	if len(q.Nodes) > 0 {
		return s.Monitor.SweepNamed(s.List.State(), q.Nodes, q.Within)
	}
	return s.Monitor.SweepShared(s.List.State(), q.Within)
}

// Last returns what the last background sweep saw.
func (s *Source) Last() awa.ClusterStatus {
	acknowledged := s.Acknowledged()
	return s.statusOf(s.Monitor.Last(), acknowledged)
}

// Diagnose returns the status and the findings of a background sweep, for events and notifications.
func (s *Source) Diagnose(result watch.Result) (awa.ClusterStatus, []diagnosis.Finding) {
	agent := s.After(result.Current(s.List.Nodes()))
	st := agent.Status
	st.Health = agent.Facts() // without the advice on lost voters, which may be stale when it is read
	return st, diagnosis.Diagnose(st, s.Clock())
}

// statusOf combines a sweep's result with the agent's own state. It omits nodes that were removed since the sweep.
// It shows the edits that were acknowledged before the sweep was requested, or has awa.OldList.
func (s *Source) statusOf(result watch.Result, acknowledged replica.Acknowledged) awa.ClusterStatus {
	return s.statusWith(result, acknowledged, slices.Clip)
}

// statusWith is like statusOf for the nodes that choose returns, given the edited nodes of the result.
func (s *Source) statusWith(result watch.Result, acknowledged replica.Acknowledged,
	choose func([]awa.NodeStatus) []awa.NodeStatus) awa.ClusterStatus {
	missing := s.Acknowledged().Missing // the edit may have arrived during the sweep
	shownState := acknowledged.State
	if s.List.State() >= result.Lag.State { // the changes that the sweep lacked have arrived since
		shownState = max(shownState, result.Lag.State)
		result.Lag = diagnosis.Lag{}
	}
	list := s.List.Nodes()
	result, unchecked := result.WithEdits(list, shownState)
	result.Nodes = choose(result.Nodes)
	agent := s.After(result.Current(list))
	agent.Found = append(agent.Found, missing, agent.Unchecked(unchecked))
	st := agent.Status
	st.Health = agent.Conditions()
	isUnlisted := func(voter string) bool { return awa.CheckName(voter) != nil } // it has a note in place of a name
	st.Voters = slices.DeleteFunc(st.Voters, isUnlisted)
	return st
}

// After returns what the agent knows after a sweep.
func (s *Source) After(sweep watch.Result) diagnosis.Agent {
	agent := s.Own()
	agent.Lag = sweep.Lag
	agent.Status.Isolated = sweep.Isolated
	agent.Status.SweptAt = sweep.At
	agent.Status.Took = sweep.Took
	agent.Status.Nodes = sweep.Nodes
	agent.Status.Answered = diagnosis.Answered(agent.Status)
	return agent
}

// WhyNoLeader returns why the list can't be changed. It checks the nodes if the last background sweep shows no
// lost majority, because that sweep may be older than the fault.
func (s *Source) WhyNoLeader() string {
	why, lost := s.After(s.Monitor.Last().Current(s.List.Nodes())).WhyNoLeader()
	if !lost {
		why, _ = s.After(s.Monitor.SweepShared(s.List.State(), 3*time.Second).Current(s.List.Nodes())).WhyNoLeader()
	}
	return why
}
