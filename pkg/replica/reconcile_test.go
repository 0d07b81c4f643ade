package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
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
		r.observe("y", "y:1", testlist.Cluster, testlist.History, awa.Position{State: 1, Digest: awa.FirstDigest("y")})
		says(true)
		time.Sleep(remembered + 1) // fake time: the conflicting list is forgotten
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
