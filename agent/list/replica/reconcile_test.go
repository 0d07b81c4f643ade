package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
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
		time.Sleep(peerTTL + 1) // fake time: the conflicting list is forgotten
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
	if at, err := r.commonPrefix(t.Context(), "a:1", awa.Self{Cluster: testlist.Cluster, State: 2}); err == nil {
		t.Errorf("the two lists are the same up to %d", at)
	}
	if r.push(t.Context(), "a:1", 2) == nil {
		t.Error("a change that is gone was pushed")
	}
}

// snapshotMeanwhile replaces the list with the leader's while the two are compared.
type snapshotMeanwhile struct {
	Peers
	arrive func()
}

// Fetch implements Peers.
func (p snapshotMeanwhile) Fetch(context.Context, string, awa.Position, int) (awa.ChangeSet, error) {
	p.arrive()
	return awa.ChangeSet{}, awa.Faultf(awa.ErrDiverged, "the lists differ")
}

// A snapshot repairs a conflicting list just before the switch. The switch must not cut the repaired list.
func TestRebase_SnapshotMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leaders := testlist.Changes(t, 3)
		conflicting := leaders[0]
		conflicting.Key = "only here"
		st := testlist.New(t, []awa.Change{conflicting})
		r := new(network).replica(t, st)
		r.cfg.Peers = snapshotMeanwhile{r.cfg.Peers, func() { testaid.NoError(t, st.Restore(leaders, 9, 1)) }}
		leader := awa.Self{Cluster: testlist.Cluster, History: testlist.History, State: 3}
		testaid.NoError(t, r.rebase(t.Context(), "a:1", leader, awa.Diverged.Condition("n1")))
		testaid.NoError(t, r.raft.Stop(time.Second))
		if st.State() != 3 || r.says(awa.Diverged, "") {
			t.Errorf("at change %d it says %v", st.State(), r.Conditions())
		}
	})
}

// An agent that lacks changes can't know whether it is on the list.
func TestRegister_OldList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(network).replica(t, listOf(t, 2))
		for _, longer := range []bool{false, true} {
			if longer {
				r.observe("x", "x:1", testlist.Cluster, testlist.History, awa.Position{State: 9, Digest: awa.FirstDigest("x")})
			}
			if made, err := r.register(t.Context(), removal(t)); made || err != nil || r.says(awa.Unlisted, "") == longer {
				t.Errorf("with a longer list (%t) it says %v (%v)", longer, r.Conditions(), err)
			}
		}
	})
}
