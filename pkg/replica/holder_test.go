package replica

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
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

// patchy is a network that loses the first ping.
type patchy struct {
	pinged
	pings int
}

// Ping implements Peers.
func (p *patchy) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	if p.pings++; p.pings == 1 {
		return awa.Self{}, refused
	}
	return p.pinged.Ping(ctx, addr, fresh)
}

// What an agent finds itself at an entry's address.
func TestProbeFromHere(t *testing.T) {
	for name, test := range map[string]struct {
		node int
		self awa.Self
		want probeResult
	}{
		"its agent":                       {1, awa.Self{UID: testlist.UID(2)}, probeResult{own: true, alive: true}},
		"this agent":                      {1, awa.Self{UID: "x", Instance: "this"}, probeResult{own: true, mine: true}},
		"another one":                     {1, awa.Self{UID: "x", Name: "n1"}, probeResult{own: true, gone: time.Minute}},
		"nobody":                          {3, awa.Self{}, probeResult{own: true, gone: time.Minute}},
		"the agent of a planned node":     {2, awa.Self{UID: "x", Name: "N2"}, probeResult{own: true, alive: true}},
		"another one at a planned node's": {2, awa.Self{UID: "x", Name: "n9"}, probeResult{own: true, gone: time.Minute}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := listed(t, nil)
				entry := r.list.Nodes()[test.node]
				answers := map[string]awa.Self{entry.Addr(): test.self}
				if test.self.UID == "" {
					clear(answers)
				}
				r.cfg.Peers = &patchy{pinged: pinged{answers: answers}}
				r.probeFromHere(t.Context(), r.list.Nodes()[0])
				r.cfg.Peers = &patchy{pinged: pinged{answers: answers}}
				first := r.probeFromHere(t.Context(), entry)
				time.Sleep(time.Minute) // moves the clock of synctest, and takes no time
				if got := r.probeFromHere(t.Context(), entry); got != test.want || first.gone != 0 {
					t.Errorf("it finds %+v, and %+v a minute before", got, first)
				}
				if first.alive != test.want.alive || first.mine != test.want.mine {
					t.Errorf("with a lost ping it finds %+v", first)
				}
			})
		})
	}
}

// What is wrong when somebody set this agent's entry to another address.
func TestEntryElsewhere(t *testing.T) {
	for name, test := range map[string]struct {
		uid, instance string // of who answers there
		want          awa.HealthCode
	}{
		"this agent does":  {"own", "this", ""},
		"a copy does":      {"own", "that", awa.Duplicate},
		"another one does": {"x", "other", awa.NotReached},
		"nobody does":      {"", "", awa.NotReached},
	} {
		t.Run(name, func(t *testing.T) {
			net := pinged{answers: map[string]awa.Self{}}
			r := listed(t, net)
			if test.uid == "own" {
				test.uid = r.uid
			}
			if test.uid != "" {
				net.answers["10.0.0.1:1"] = awa.Self{UID: test.uid, Instance: test.instance}
			}
			if got := r.entryElsewhere(t.Context(), r.list.Nodes()[0], awa.Node{Host: "b", Port: 1}); got.Code != test.want {
				t.Errorf("it says %+v", got)
			}
		})
	}
}

// Why an agent is not registered is logged when it changes.
func TestSetUnregistered(t *testing.T) {
	log := &testaid.Log{}
	r := New(Config{List: testlist.Open(t), Peers: pinged{}, Seen: seenAs(nil), Log: slog.New(slog.NewTextHandler(log, nil))})
	one, two := awa.Condition{Code: awa.Unlisted, Text: "one"}, awa.Condition{Code: awa.Unlisted, Text: "two"}
	for i, test := range []struct {
		why  awa.Condition
		logs string // in all
	}{
		{awa.Condition{}, ""}, {one, "one"}, {one, "one"}, {two, "one two"}, {awa.Condition{Code: awa.Duplicate, Text: "two"},
			"one two two"}, {awa.Condition{}, "one two two again"}, {awa.Condition{}, "one two two again"},
	} {
		r.setUnregistered(test.why)
		var all []string
		for line := range strings.Lines(log.String()) {
			if _, why, ok := strings.Cut(strings.TrimSpace(line), "why="); ok {
				all = append(all, why)
			} else {
				all = append(all, "again")
			}
		}
		if got := strings.Join(all, " "); got != test.logs {
			t.Errorf("after step %d it has logged %q", i, got)
		}
	}
}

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
