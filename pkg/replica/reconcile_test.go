package replica

import (
	"bytes"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// While no leader is known, an agent whose list contradicts another one says so, until that is over. One with a
// history that is not later changes nothing about it.
func TestReconcile_NoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(network).replica(t, listOf(t, 2))
		says := func(want bool) {
			t.Helper()
			if err := r.reconcile(t.Context()); err != nil {
				t.Error(err)
			}
			if r.says(awa.Diverged, "there is no leader") != want {
				t.Errorf("it says %v", r.Conditions())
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
	r := new(network).replica(t, listOf(t, 2))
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

// cutList is a list that lost its newest change just now.
type cutList struct{ *store.Store }

// Changes implements List.
func (cutList) Changes(uint64, int) ([]awa.Change, error) { return nil, nil }

// DigestAt implements List.
func (cutList) DigestAt(uint64) (awa.Digest, bool, error) { return awa.Digest{}, false, nil }

// A list may be cut while it is compared or pushed.
func TestListIsCutMeanwhile(t *testing.T) {
	r := new(network).replica(t, cutList{listOf(t, 2)})
	if at, err := r.common(t.Context(), "a:1", awa.Self{Cluster: testlist.Cluster, State: 2}); err == nil {
		t.Errorf("the two lists are the same up to %d", at)
	}
	if r.push(t.Context(), "a:1", 2) == nil {
		t.Error("a change that is gone was pushed")
	}
}
