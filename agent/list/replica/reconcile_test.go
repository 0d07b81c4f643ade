package replica

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// While there is no leader, an agent reports a conflicting list until it no longer hears of that list. An agent with
// another history of the same epoch makes no difference.
func TestReconcile_NoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(network).newReplica(t, newList(t, 2))
		expectConflict := func(want bool) {
			t.Helper()
			if err := r.reconcile(t.Context()); err != nil {
				t.Error(err)
			}
			if r.hasCondition(awa.Diverged, "there is no leader") != want {
				t.Errorf("it says %v", r.Conditions())
			}
		}
		other := awa.History{Epoch: testlist.History.Epoch, ID: "x"}
		r.receiveRequest("x", "x:1", testlist.Cluster, other, awa.Position{})
		r.receiveRequest("y", "y:1", testlist.Cluster, testlist.History, awa.Position{State: 1, Digest: awa.FirstDigest("y")})
		expectConflict(true)
		time.Sleep(peerTTL + 1) // simulated: the conflicting list is forgotten
		expectConflict(false)
	})
}

// An agent stores the highest epoch that it has seen in its cluster, so that its next history gets a higher one.
func TestReconcile_Epochs(t *testing.T) {
	r := new(network).newReplica(t, newList(t, 2))
	r.receiveRequest("x", "", testlist.Cluster, awa.History{Epoch: 9, ID: "x"}, awa.Position{})
	r.receiveRequest("y", "", testlist.Cluster, awa.History{Epoch: 7, ID: "y"}, awa.Position{})
	r.receiveRequest("z", "", "d", awa.History{Epoch: 99, ID: "z"}, awa.Position{})
	if err := r.reconcile(t.Context()); err != nil || r.list.Meta().Epoch != 9 {
		t.Errorf("it remembers %d (%v)", r.list.Meta().Epoch, err)
	}
}

// truncatedList is a list that has just lost its newest change.
type truncatedList struct{ *store.Store }

// Changes implements List.
func (truncatedList) Changes(uint64, int) ([]awa.Change, error) { return nil, nil }

// DigestAt implements List.
func (truncatedList) DigestAt(uint64) (awa.Digest, bool, error) { return awa.Digest{}, false, nil }

// A comparison or a push fails if the list is truncated in the meantime.
func TestListIsCutMeanwhile(t *testing.T) {
	r := new(network).newReplica(t, truncatedList{newList(t, 2)})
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
		r := new(network).newReplica(t, st)
		r.cfg.Peers = snapshotMeanwhile{r.cfg.Peers, func() { testaid.NoError(t, st.Restore(awa.Position{}, leaders, 9, 1)) }}
		leader := awa.Self{Cluster: testlist.Cluster, History: testlist.History, State: 3}
		testaid.NoError(t, r.rebase(t.Context(), "a:1", leader, awa.Diverged.Condition("n1")))
		testaid.NoError(t, r.raft.Stop(time.Second))
		if st.State() != 3 || r.hasCondition(awa.Diverged, "") {
			t.Errorf("at change %d it says %v", st.State(), r.Conditions())
		}
	})
}

// changesMeanwhile has a list that continues ours. Changes arrive here while the two are compared.
type changesMeanwhile struct {
	Peers
	history awa.History
	arrive  func()
}

// Fetch implements Peers.
func (p changesMeanwhile) Fetch(context.Context, string, awa.Position, int) (awa.ChangeSet, error) {
	p.arrive()
	return awa.ChangeSet{Cluster: testlist.Cluster, History: p.history}, nil
}

// Raft applies the rest of its log just before the switch to a recovered list. That list has those changes too, so none
// may be set aside.
func TestRebase_ChangesMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := testlist.Changes(t, 3)
		st := testlist.New(t, all[:1])
		r := new(network).newReplica(t, st)
		recovered := awa.Self{Cluster: testlist.Cluster, History: awa.NewHistory(testlist.History), State: 3}
		arrive := sync.OnceFunc(func() { testaid.NoError(t, st.Apply(all[1:])) })
		r.cfg.Peers = changesMeanwhile{r.cfg.Peers, recovered.History, arrive}
		testaid.NoError(t, r.rebase(t.Context(), "a:1", recovered, awa.OtherHistory.Condition("n1")))
		testaid.NoError(t, r.raft.Stop(time.Second))
		if history := st.Meta().History; st.State() != 3 || history != recovered.History {
			t.Errorf("it has list %s at change %d, want %s at change 3", history, st.State(), recovered.History)
		}
	})
}

// An agent that lacks changes can't know whether it is on the list.
func TestRegister_OldList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(network).newReplica(t, newList(t, 2))
		for _, longer := range []bool{false, true} {
			if longer {
				r.receiveRequest("x", "x:1", testlist.Cluster, testlist.History, awa.Position{State: 9, Digest: awa.FirstDigest("x")})
			}
			made, err := r.register(t.Context(), removalEdit(t))
			if made || err != nil || r.hasCondition(awa.Unlisted, "") == longer {
				t.Errorf("with a longer list (%t) it says %v (%v)", longer, r.Conditions(), err)
			}
		}
	})
}
