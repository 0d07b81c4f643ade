package replica

import (
	"bytes"
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// another is a network in which an agent has a list of its own.
type another struct {
	Peers
	list *store.Store
}

// Fetch implements Peers.
func (a another) Fetch(_ context.Context, _ string, since awa.Position, _ int) (awa.ChangeSet, error) {
	m := a.list.Meta()
	if digest, held, err := a.list.DigestAt(since.State); err != nil || held && digest != since.Digest {
		return awa.ChangeSet{}, awa.Faultf(awa.ErrDiverged, "%v", err)
	}
	return awa.ChangeSet{Cluster: m.Cluster, History: m.History}, nil
}

// While no leader is known, an agent whose list contradicts another one says so, until that is over. One with a
// history that is not later changes nothing about it.
func TestReconcile_NoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(Config{List: testlist.New(t, testlist.Changes(t, 2)), Peers: &others{}, Seen: seenAs(nil),
			Log: slog.New(slog.DiscardHandler)})
		says := func(want bool) {
			t.Helper()
			if err := r.reconcile(t.Context()); err != nil {
				t.Error(err)
			}
			if a := (labAgent{Replica: r}); a.says(awa.Diverged, "there is no leader") != want {
				t.Errorf("it says %v", a.Conditions())
			}
		}
		other := awa.History{Epoch: testlist.History.Epoch, ID: "x"}
		r.observe("x", "x:1", testlist.Cluster, other, awa.Position{})
		r.mayDiverge.Store(true)
		says(true)
		says(true) // it has looked just now
		time.Sleep(5 * r.cfg.Timing.Tick)
		says(false)
	})
}

// The highest epoch of this cluster that was met is remembered, so that a later history has a higher one.
func TestReconcile_Epochs(t *testing.T) {
	r := New(Config{List: testlist.New(t, testlist.Changes(t, 2)), Peers: &others{}, Seen: seenAs(nil),
		Log: slog.New(slog.DiscardHandler)})
	r.observe("x", "", testlist.Cluster, awa.History{Epoch: 9, ID: "x"}, awa.Position{})
	r.observe("y", "", testlist.Cluster, awa.History{Epoch: 7, ID: "y"}, awa.Position{})
	r.observe("z", "", "d", awa.History{Epoch: 99, ID: "z"}, awa.Position{})
	if err := r.reconcile(t.Context()); err != nil || r.list.Meta().Epoch != 9 {
		t.Errorf("it remembers %d (%v)", r.list.Meta().Epoch, err)
	}
}

// An agent that gives up changes keeps its votes as long as it stays in its history: it must not vote twice.
func TestSetAside_Votes(t *testing.T) {
	later := awa.History{Epoch: 2, ID: "0123456789abcdef"}
	for name, test := range map[string]struct {
		to   awa.Self
		kept bool
	}{
		"the same history": {awa.Self{Cluster: testlist.Cluster, History: testlist.History}, true},
		"a later history":  {awa.Self{Cluster: testlist.Cluster, History: later}, false},
	} {
		t.Run(name, func(t *testing.T) {
			st := testlist.New(t, testlist.Changes(t, 3))
			r := New(Config{List: st, Dir: t.TempDir(), Seen: seenAs(nil), Log: slog.New(slog.DiscardHandler)})
			vote := []byte("12345678")
			testaid.NoError(t, st.SetStable("LastVoteTerm", vote))
			if done, err := r.setAside(2, test.to, "a test"); !done || err != nil || st.State() != 2 {
				t.Errorf("it is at state %d: %t, %v", st.State(), done, err)
			}
			if got, _, err := st.Stable("LastVoteTerm"); bytes.Equal(got, vote) != test.kept || err != nil {
				t.Errorf("it voted last in term %x (%v)", got, err)
			}
		})
	}
}

// A list that is cut meanwhile is compared again later.
func TestCommon_WhileTheListIsCut(t *testing.T) {
	st := testlist.New(t, testlist.Changes(t, 2))
	r := New(Config{List: cutList{st}, Peers: another{list: st}, Seen: seenAs(nil)})
	self := awa.Self{Cluster: testlist.Cluster, History: testlist.History, State: 2}
	if at, err := r.common(t.Context(), "a:1", self); err == nil {
		t.Errorf("the two lists are the same up to %d", at)
	}
}
