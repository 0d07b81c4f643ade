package replica

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testlist"
)

// surveyed is a network in which each agent says of a node for how long it is gone, below 0 that it is alive,
// or that the agent which asks answers there.
type surveyed struct {
	Peers
	r    *Replica
	mu   sync.Mutex
	gone []time.Duration // of the next agents that are asked
}

const (
	asker      time.Duration = -2 - iota
	indirect                 // agents that it asks see it
	afterEdits               // the same, and their list is newer
)

// ClusterStatus implements Peers.
func (s *surveyed) ClusterStatus(_ context.Context, _ string, _ bool, names ...string) (awa.ClusterStatus, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.gone) == 0 {
		return awa.ClusterStatus{}, refused
	}
	gone := s.gone[0]
	s.gone = s.gone[1:]
	m, now := s.r.list.Meta(), time.Now()
	nodes := s.r.list.Nodes()
	n := awa.NodeStatus{Verdict: awa.Offline, Since: now.Add(-gone)}
	switch {
	case gone == asker:
		n.Verdict, n.Self = awa.Mismatch, &awa.Self{Instance: s.r.cfg.Instance}
	case gone == indirect, gone == afterEdits:
		n.Verdict, n.SeenBy = awa.Unreachable, []string{"another"}
	case gone < 0:
		n.Verdict = awa.Online
	}
	state := s.r.list.State()
	if gone == afterEdits {
		state++
	}
	n.Node = nodes[slices.IndexFunc(nodes, func(n awa.Node) bool { return n.Name == names[0] })]
	return awa.ClusterStatus{Cluster: m.Cluster, History: m.History, State: state, SweptAt: now,
		Nodes: []awa.NodeStatus{n}}, nil
}

// Ping implements Peers.
func (s *surveyed) Ping(context.Context, string, bool) (awa.Self, error) { return awa.Self{}, refused }

// When an agent may take over an entry whose holder does not answer it: what most others say counts.
func TestClaimBlocked(t *testing.T) {
	vacate, move := Timing{}.WithDefaults().Vacate, Timing{}.WithDefaults().Move
	for name, test := range map[string]struct {
		own    bool // it is this agent's entry, at an address where it was before
		others []time.Duration
		code   awa.HealthCode
	}{
		"it is alive":                        {false, []time.Duration{vacate, vacate, -1}, awa.Duplicate},
		"it is gone for long":                {false, []time.Duration{vacate, vacate, vacate}, ""},
		"most have missed it for long":       {false, []time.Duration{vacate, vacate, 0}, ""},
		"one of three has":                   {false, []time.Duration{vacate, 0, 0}, awa.Unlisted},
		"one of two has":                     {false, []time.Duration{vacate, 0}, awa.Unlisted},
		"this agent answers there":           {false, []time.Duration{asker, asker, 0}, ""},
		"one of two takes it for this agent": {false, []time.Duration{asker, 0}, awa.Unlisted},
		"nobody says so, and it is new here": {false, nil, awa.Unlisted},
		"a copy of this agent is there":      {true, []time.Duration{move, -1}, awa.Duplicate},
		"nobody is where this one was":       {true, []time.Duration{move, move}, ""},
		"not for long":                       {true, []time.Duration{move - 1, move - 1}, awa.NotReached},
		"one of two says so":                 {true, []time.Duration{move, move - 1}, awa.NotReached},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := &surveyed{gone: test.others}
				r := listed(t, net)
				entry := 0
				if !test.own {
					r = New(Config{List: testlist.New(t, testlist.Changes(t, 4)), Peers: net, Instance: "this", Seen: seenAs(nil),
						Log: slog.New(slog.DiscardHandler)})
					entry = 1
				}
				net.r = r
				got := r.claimBlocked(t.Context(), r.list.Nodes()[entry], awa.Node{Name: "n1", Host: "b", Port: 1})
				if got.Code != test.code {
					t.Errorf("it says %+v", got)
				}
				if len(test.others) > 0 {
					return
				}
				time.Sleep(vacate) // moves the clock of synctest, and takes no time
				if got := r.claimBlocked(t.Context(), r.list.Nodes()[entry], awa.Node{}); got.Code != "" {
					t.Errorf("after %v of silence it says %+v", vacate, got)
				}
			})
		})
	}
}
