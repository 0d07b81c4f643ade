package replica

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// copyCounter is a list that counts the calls that may copy all of its nodes or agents.
type copyCounter struct {
	*store.Store
	copies int
}

func (l *copyCounter) Nodes() []awa.Node {
	l.copies++
	return l.Store.Nodes()
}

func (l *copyCounter) Agents() []awa.Node {
	l.copies++
	return l.Store.Agents()
}

// allocatedBy returns the bytes that one call of f allocates.
func allocatedBy(f func()) uint64 {
	const runs = 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range runs {
		f()
	}
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) / runs
}

// After a check, and an edit that no other agent has reported yet, the routine work is the same for any number of agents.
func TestCost_afterCheck(t *testing.T) {
	cost := func(agents int) uint64 {
		changes := testlist.Changes(t, agents)
		r := new(network).newReplica(t, testlist.New(t, changes[:agents-1]))
		at := r.list.Position()
		for i := 1; i < agents; i++ {
			self := answerFrom(i, 1, 1, 2, 3)
			self.State = at.State
			self.Digest = at.Digest
			r.receiveAnswer(self)
		}
		testaid.NoError(t, r.list.Apply(changes[agents-1:]))
		if got := []int{len(r.peers.leading), len(r.peers.byVersion), len(r.peers.byVoters)}; slices.Max(got) != 1 {
			t.Errorf("the indexes have %v entries", got)
		}
		return allocatedBy(func() {
			r.describeSelf()
			r.Conditions()
			r.syncSources()
			testaid.NoError(t, r.reconcile(t.Context()))
		})
	}
	small := cost(10)
	if large := cost(500); large > 2*small {
		t.Errorf("it allocates %d bytes with 10 agents, and %d with 500", small, large)
	}
}

func TestPrepareVoters_copiesNoList(t *testing.T) {
	list := &copyCounter{Store: newList(t, 3)}
	r := new(network).newReplica(t, list)
	for action, data := range map[awa.Action]string{
		awa.Create: `{"name":"x","host":"h","port":1}`,
		awa.Update: `{"id":2,"name":"n1","host":"h","port":1}`,
		awa.Delete: `{"id":2}`,
	} {
		e, err := awa.Edit{Action: action, Data: []byte(data)}.Parse()
		testaid.NoError(t, err)
		testaid.NoError(t, r.moveVoteBeforeEdit(e))
		if list.copies > 0 {
			t.Fatalf("%s copies the list", action)
		}
	}
}

// The leader looks at other agents only while a vote may have to move.
func TestAgents_completeVoters(t *testing.T) {
	list := newList(t, 9)
	seen := map[string]Seen{}
	for _, n := range list.Agents() {
		seen[n.UID] = Seen{Online: true, For: time.Hour}
	}
	voters := slices.Sorted(maps.Keys(seen))[:5]
	testaid.NoError(t, list.SetVoters(awa.VoterSet{Index: 1, UIDs: voters}))
	for name, test := range map[string]struct {
		change func(r *Replica)
		want   int
	}{
		"all are well":   {func(*Replica) {}, 5},
		"one is offline": {func(r *Replica) { r.cfg.Seen = seenAs(nil) }, 9},
		"one has a full disk": {func(r *Replica) {
			r.receiveAnswer(awa.Self{UID: voters[0], Health: []awa.HealthCode{awa.DiskFull}})
		}, 9},
		"one is being removed": {func(r *Replica) {
			r.updatePeer(voters[0], func(p *peer) { p.pendingListing = pendingListing{until: time.Now().Add(time.Hour)} })
		}, 9},
	} {
		r := new(network).newReplica(t, list)
		r.cfg.Seen = seenAs(seen)
		test.change(r)
		if got := len(r.voterCandidates()); got != test.want {
			t.Errorf("%s: it describes %d agents, want %d", name, got, test.want)
		}
	}
}

// The indexes lose the lists that are too old, and everything about forgotten agents.
func TestPeerTable_forgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(network).newReplica(t, newList(t, 2))
		r.receiveAnswer(answerFrom(1, 1, 1))
		for i := 10; i < 20; i++ {
			self := answerFrom(i, i, 1)
			self.State = uint64(i)
			r.RecordAnswer(fmt.Sprint("gone:", i), self)
			r.RecordAnswer(fmt.Sprint("moved:", i), self)
		}
		time.Sleep(peerTTL + 1) // simulated
		r.peers.prune(time.Now(), r.isListed)
		p := r.peers
		got := []int{len(p.all), len(p.leading), len(p.byAddr), len(p.byVoters), len(p.byVersion)}
		if want := []int{1, 1, 1, 1, 0}; !slices.Equal(got, want) {
			t.Errorf("the indexes have %v entries, want %v", got, want)
		}
	})
}
