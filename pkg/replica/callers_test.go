package replica

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testlist"
)

// listed makes a replica whose agent is n0 of a list, at 10.0.0.1:1. n1 and n3 are other agents, at the ports
// 2 and 4, and n2 is a node without one, at port 3.
func listed(t *testing.T, net Peers) *Replica {
	t.Helper()
	st := testlist.Open(t)
	uids := []string{st.Meta().UID, testlist.UID(2), "", testlist.UID(4)}
	d := awa.NewList().Draft()
	for i, uid := range uids {
		data := fmt.Sprintf(`{"name":"n%d","host":"10.0.0.1","port":%d`, i, i+1)
		if uid != "" {
			data += fmt.Sprintf(`,"uid":%q`, uid)
		}
		if _, _, err := d.Decide(awa.Edit{Action: awa.Create, Data: []byte(data + "}")}, uint64(i)+2, 1); err != nil {
			t.Fatal(err)
		}
	}
	err := st.Init(awa.ChangeSet{Cluster: testlist.Cluster, History: testlist.History, Changes: d.Changes()})
	if err != nil {
		t.Fatal(err)
	}
	r := New(Config{List: st, Peers: net, Dir: t.TempDir(), Instance: "this", Seen: seenAs(nil),
		Log: slog.New(slog.DiscardHandler)})
	r.ownAddr = "10.0.0.1:1"
	return r
}

// What an agent finds of one that called, by pinging it and the node that it claims to be.
func TestVerify(t *testing.T) {
	const own = "own" // stands for the uid of this agent
	n1 := testlist.UID(2)
	self := func(uid, instance, name string) awa.Self {
		return awa.Self{UID: uid, Instance: instance, Name: name, Cluster: testlist.Cluster}
	}
	old := time.Hour
	for name, test := range map[string]struct {
		uid     string
		answers map[string]awa.Self
		first   time.Duration // ago
		last    time.Duration
		code    awa.HealthCode
		words   string
	}{
		"a copy of this agent": {own, map[string]awa.Self{"b:1": self(own, "i", "n0")}, 0, 0, awa.Duplicate,
			"two agents claim node n0: 10.0.0.1:1 (on the list) and b:1: one of them runs on a copy"},
		"a copy of another agent": {n1, map[string]awa.Self{"b:1": self(n1, "i", "n1"), "10.0.0.1:2": self(n1, "j", "n1")},
			0, 0, awa.Duplicate, "two agents claim node n1: 10.0.0.1:2 (on the list) and b:1: one of them runs on a copy"},
		"a copy where it called from": {n1, map[string]awa.Self{"10.9.9.9:1": self(n1, "i", "n1"),
			"10.0.0.1:2": self(n1, "j", "n1")}, 0, 0, awa.Duplicate, "(on the list) and 10.9.9.9:1: "},
		"an agent that moved": {n1, map[string]awa.Self{"b:1": self(n1, "i", "n1")}, old, 0, "", ""},
		"one that has two addresses": {n1, map[string]awa.Self{"b:1": self(n1, "i", "n1"), "10.0.0.1:2": self(n1, "i", "n1")},
			old, 0, "", ""},
		"one whose node is another agent's": {n1, map[string]awa.Self{"b:1": self(n1, "i", "n1"),
			"10.0.0.1:2": self("x", "j", "n1")}, old, 0, "", ""},
		"one that was started again": {n1, map[string]awa.Self{"b:1": self(n1, "k", "n1"), "10.0.0.1:2": self(n1, "k", "n1")},
			old, 0, "", ""},
		"another agent with its address": {n1, map[string]awa.Self{"b:1": self("x", "i", "n1"), "10.0.0.1:2": self(n1, "j", "n1")},
			old, 0, "", ""},
		"a new one": {"x", map[string]awa.Self{"b:1": self("x", "i", "new")}, unlistedAfter - 1, 0, "", ""},
		"one that does not register": {"x", map[string]awa.Self{"b:1": self("x", "i", "new")}, unlistedAfter, 0, awa.Unlisted,
			"new at b:1 uses the key of this cluster but is not on the list: stop it, or add it with awa-agent node add new b 1"},
		"one with a name that harms": {"x", map[string]awa.Self{"b:1": self("x", "i", "a; rm")}, old, 0, awa.Unlisted,
			"an agent at b:1 uses the key of this cluster but is not on the list: stop it, or add it with " +
				"awa-agent node add NAME b 1"},
		"one that does not answer and calls": {"x", nil, old, stillCalls, awa.Unlisted, "an agent at b:1 uses the key"},
		"one that is gone":                   {"x", nil, old, stillCalls + 1, "", ""},
		"one that answers and calls no more": {"x", map[string]awa.Self{"b:1": self("x", "i", "new")}, old, remembered,
			awa.Unlisted, "new at b:1"},
		"the name of this agent": {"x", map[string]awa.Self{"b:1": self("x", "i", "N0")}, 0, 0, awa.Duplicate,
			"two agents claim node n0: 10.0.0.1:1 (on the list) and b:1: stop one of them"},
		"the name of another agent": {"x", map[string]awa.Self{"b:1": self("x", "i", "n1"), "10.0.0.1:2": self(n1, "j", "n1")},
			0, 0, awa.Duplicate, "two agents claim node n1: 10.0.0.1:2 (on the list) and b:1: stop one of them"},
		"the name of one that is gone": {"x", map[string]awa.Self{"b:1": self("x", "i", "n1")}, old, 0, awa.Unlisted,
			"n1 at b:1 has the name of node n1, whose agent at 10.0.0.1:2 does not answer: it takes its place once that " +
				"one has been offline for 5m0s, or at once after awa-agent node remove n1"},
		"the name of one whose node is another's": {"x", map[string]awa.Self{"b:1": self("x", "i", "n1"),
			"10.0.0.1:2": self("y", "j", "n1")}, old, 0, awa.Unlisted, "n1 at b:1"},
		"the name of a server without a uid": {"x", map[string]awa.Self{"b:1": self("x", "i", "n2"),
			"10.0.0.1:3": self("", "", "n2")}, 0, 0, awa.Duplicate, "two agents claim node n2"},
		"the name of a node where another one answers": {"x", map[string]awa.Self{"b:1": self("x", "i", "n2"),
			"10.0.0.1:3": self("y", "j", "n9")}, old, 0, awa.Unlisted, "n2 at b:1 has not registered as node n2 yet"},
		"its own node, which was put back": {"x", map[string]awa.Self{"b:1": self("x", "i", "n2"),
			"10.0.0.1:3": self("x", "i", "n2")}, 0, 0, "", ""},
		"the name of a node whose agent is new": {"x", map[string]awa.Self{"b:1": self("x", "i", "n2"),
			"10.0.0.1:3": self("y", "j", "N2")}, 0, 0, awa.Duplicate, "two agents claim node n2"},
		"a name in another cluster": {"x", map[string]awa.Self{"b:1": {UID: "x", Instance: "i", Name: "n0", Cluster: "d"}}, old, 0,
			awa.Unlisted, "n0 at b:1 uses the key of this cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := pinged{answers: map[string]awa.Self{}}
				r := listed(t, net)
				for addr, self := range test.answers {
					if self.UID == own {
						self.UID = r.uid
					}
					net.answers[addr] = self
				}
				if test.uid == own {
					test.uid = r.uid
				}
				got := r.verify(t.Context(), caller{
					from:  awa.Caller{UID: test.uid, Instance: "i", Addr: "b:1", IP: "10.9.9.9"},
					first: time.Now().Add(-test.first), last: time.Now().Add(-test.last),
				})
				if got.Code != test.code || !strings.Contains(got.Text, test.words) {
					t.Errorf("it finds %s: %s", got.Code, got.Text)
				}
			})
		})
	}
}

// Who calls from the address of this agent's entry holds it, and this agent runs on the copy.
func TestVerify_ThisIsTheCopy(t *testing.T) {
	net := pinged{answers: map[string]awa.Self{}}
	r := listed(t, net)
	r.ownAddr = "b:1"
	net.answers["10.0.0.1:1"] = awa.Self{UID: r.uid, Instance: "i"}
	got := r.verify(t.Context(), caller{from: awa.Caller{UID: r.uid, Instance: "i", Addr: "10.0.0.1:1"}})
	if got.Code != awa.Duplicate || !strings.Contains(got.Text, "10.0.0.1:1 (on the list) and this one, b:1: ") {
		t.Errorf("it finds %+v", got)
	}
}

// An agent takes itself for a copy when most others see one at its entry's address.
func TestIsCopy(t *testing.T) {
	for name, test := range map[string]struct {
		others []time.Duration
		want   bool
	}{
		"both see it": {[]time.Duration{-1, -1}, true}, "one of two does": {[]time.Duration{-1, time.Hour}, false},
		"nobody does": {[]time.Duration{time.Hour, time.Hour}, false}, "nobody answers": {nil, false},
		"agents that they ask see it": {[]time.Duration{indirect, indirect}, true},
		// They ping the address that this agent has just registered.
		"the same, by a newer list": {[]time.Duration{afterEdits, afterEdits}, false},
	} {
		t.Run(name, func(t *testing.T) {
			net := &surveyed{gone: test.others}
			r := listed(t, net)
			net.r = r
			if got := r.isCopy(t.Context(), time.Second); got != test.want {
				t.Errorf("it takes itself for a copy: %t", got)
			}
		})
	}
}

// Which callers are looked at, and which count as the agent of their node.
func TestHeard_Callers(t *testing.T) {
	n1 := awa.Caller{UID: testlist.UID(2), Instance: "i", Addr: "10.0.0.1:2", Cluster: testlist.Cluster,
		History: testlist.History}
	for name, test := range map[string]struct {
		change        func(c *awa.Caller, r *Replica)
		looked, calls bool
	}{
		"the agent of its node": {func(*awa.Caller, *Replica) {}, false, true},
		"the same that answered": {func(_ *awa.Caller, r *Replica) {
			r.learn(awa.Self{UID: testlist.UID(2), Instance: "i"})
		}, false, true},
		"another one answered": {func(_ *awa.Caller, r *Replica) {
			r.learn(awa.Self{UID: testlist.UID(2), Instance: "j"})
		}, true, false},
		"from another address":       {func(c *awa.Caller, _ *Replica) { c.Addr = "b:1" }, true, false},
		"not on the list":            {func(c *awa.Caller, _ *Replica) { c.UID = "x" }, true, false},
		"this agent":                 {func(c *awa.Caller, r *Replica) { c.UID, c.Instance = r.uid, "this" }, false, false},
		"a copy of this agent":       {func(c *awa.Caller, r *Replica) { c.UID, c.Addr = r.uid, "10.0.0.1:1" }, true, false},
		"another with this instance": {func(c *awa.Caller, r *Replica) { c.UID, c.Instance = "x", "this" }, true, false},
		"another cluster":            {func(c *awa.Caller, _ *Replica) { c.Cluster = "d" }, false, false},
		"another history":            {func(c *awa.Caller, _ *Replica) { c.History.Epoch++ }, false, false},
		"without an address":         {func(c *awa.Caller, _ *Replica) { c.Addr = "" }, false, false},
		"without an instance":        {func(c *awa.Caller, _ *Replica) { c.Instance = "" }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, from, began := listed(t, pinged{}), n1, time.Now()
				test.change(&from, r)
				time.Sleep(time.Second) // of the bubble's clock
				r.Heard(from)
				if got := len(r.callers()) > 0; got != test.looked {
					t.Errorf("it is looked at: %t", got)
				}
				if got := r.CallsSince(from.UID, began); got != test.calls || r.CallsSince(from.UID, time.Now()) {
					t.Errorf("it calls since then: %t", got)
				}
				if got := r.suspect(); got != (from.UID == r.uid && test.looked) {
					t.Errorf("it is taken for a copy of this agent: %t", got)
				}
				time.Sleep(stillCalls)
				if r.CallsSince(from.UID, began) {
					t.Error("it calls still")
				}
			})
		})
	}
}

// Who may vote, as far as this agent knows: ephemeral nodes only where there are no others.
func TestAgents(t *testing.T) {
	long := Seen{Online: true, For: time.Hour}
	for name, test := range map[string]struct {
		ephemeral int
		seen      map[string]Seen
		want      string
	}{
		"all": {0, map[string]Seen{testlist.UID(1): long, testlist.UID(2): {For: time.Minute}},
			"+1h listed, -1m listed, -0s listed"},
		"one is ephemeral":    {1, map[string]Seen{testlist.UID(1): long, testlist.UID(2): long}, "+1h, +1h listed, -0s listed"},
		"the others are away": {1, map[string]Seen{testlist.UID(1): long}, "+1h listed, -0s listed, -0s listed"},
	} {
		t.Run(name, func(t *testing.T) {
			r := New(Config{List: testlist.New(t, testlist.Changes(t, 3)), Peers: &others{}, Seen: seenAs(test.seen),
				Log: slog.New(slog.DiscardHandler)})
			if test.ephemeral > 0 {
				r.change(t, fmt.Sprintf(`{"id":1,"name":"n0","host":"10.0.0.1","port":1,"uid":%q,"ephemeral":"1h"}`, testlist.UID(1)))
			}
			got := map[string]string{}
			for _, a := range r.agents() {
				text := "-"
				if a.Online {
					text = "+"
				}
				text += strings.TrimSuffix(strings.TrimSuffix(a.For.String(), "0s"), "0m")
				if a.For == 0 {
					text = "-0s"
				}
				if a.Listed {
					text += " listed"
				}
				got[a.UID] = text
			}
			all := strings.Join([]string{got[testlist.UID(1)], got[testlist.UID(2)], got[testlist.UID(3)]}, ", ")
			if all != test.want {
				t.Errorf("they are %s", all)
			}
		})
	}
}

// A leader hands each change in its turn to the servers of the original program that lack it.
func TestOriginals(t *testing.T) {
	for name, test := range map[string]struct {
		addr   string
		state  uint64
		refuse error
		want   []uint64
	}{
		"it lacks some":         {"10.0.0.1:3", 1, nil, []uint64{2, 3, 4}},
		"it refuses":            {"10.0.0.1:3", 1, refused, []uint64{2}},
		"it has all":            {"10.0.0.1:3", 4, nil, nil},
		"it is not on the list": {"b:1", 1, nil, nil},
		"an agent's node":       {"10.0.0.1:2", 1, nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := &holder{pushed: map[string][]uint64{}, refuse: test.refuse}
				r := listed(t, net)
				r.replicator.isLeader = func() bool { return true }
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error)
				go func() { done <- r.replicator.run(ctx) }()
				r.Answered(test.addr, awa.Self{Version: awa.VersionOriginal, State: test.state})
				synctest.Wait()
				if got := net.pushes(test.addr); !slices.Equal(got, test.want) {
					t.Errorf("it got %v", got)
				}
				cancel()
				<-done
			})
		})
	}
}

// An agent that can't write its log counts as away from its first answer that says so.
func TestAgents_FullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		uid := testlist.UID(1)
		r := New(Config{List: testlist.New(t, testlist.Changes(t, 1)), Log: slog.New(slog.DiscardHandler),
			Seen: seenAs(map[string]Seen{uid: {Online: true, For: time.Hour}})})
		for range 2 {
			r.learn(awa.Self{UID: uid, Health: []awa.HealthCode{awa.DiskFull}})
			time.Sleep(time.Minute) // of the bubble's clock
		}
		if a := r.agents()[0]; a.Online || a.For != 2*time.Minute {
			t.Errorf("with a full disk it is %+v", a)
		}
		r.learn(awa.Self{UID: uid})
		if a := r.agents()[0]; !a.Online {
			t.Errorf("with room again it is %+v", a)
		}
	})
}
