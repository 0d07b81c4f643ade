package replica

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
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
