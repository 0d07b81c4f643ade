package replica

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// A sync asks one agent after another until the list grows. It also ends when the leader answers, because no agent is
// ahead of the leader.
func TestSyncAny(t *testing.T) {
	const leader = "10.0.0.1:1"
	all := testlist.Changes(t, 7)
	recovered := changeSetOf(all)
	recovered.History.Epoch++
	lists := map[string]awa.ChangeSet{
		"has:1":       changeSetOf(all),
		"empty:1":     changeSetOf(nil),
		leader:        changeSetOf(nil),
		"recovered:1": recovered,
	}
	for from, want := range map[string]struct {
		asked  int
		state  uint64
		failed bool
		takes  time.Duration
	}{
		"has:1 empty:1":   {1, 7, false, 0},
		"empty:1 has:1":   {2, 7, false, 0},
		leader + " has:1": {1, 2, false, 0},
		"refuses:1 has:1": {2, 7, true, 0},
		"hangs:1 has:1":   {2, 7, false, hedgeDelay},
		"hangs:1":         {1, 2, true, syncTimeout},
		"recovered:1":     {1, 2, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			net := &network{lists: lists}
			log := &testaid.Log{}
			began := time.Now()
			r := newFollower(t, net)
			r.log = slog.New(slog.NewTextHandler(log, nil))
			r.syncAny(t.Context(), strings.Fields(from))
			if asked := slices.Compact(net.requested); len(asked) != want.asked || r.list.State() != want.state ||
				time.Since(began) != want.takes || strings.Contains(log.String(), "sync failed") != want.failed {
				t.Errorf("%s: it asked %v, has change %d after %v, and logs %q", from, asked, r.list.State(), time.Since(began), log)
			}
		})
	}
}

// failingList is a list that can't be written.
type failingList struct {
	List
	err error
}

func (b failingList) Apply([]awa.Change) error { return b.err }

// A failed write is logged as a problem of the local disk, not of the sender. A full disk becomes a condition
// instead.
func TestSync_DiskFails(t *testing.T) {
	for err, full := range map[error]bool{syscall.ENOSPC: true, syscall.EBADF: false} {
		net := &network{lists: map[string]awa.ChangeSet{"a:1": changeSetOf(testlist.Changes(t, 3))}}
		log := &testaid.Log{}
		r := net.newReplica(t, failingList{newList(t, 2), err})
		r.log = slog.New(slog.NewTextHandler(log, nil))
		r.sync(t.Context(), "a:1")
		if strings.Contains(log.String(), "to the local disk") == full || r.hasCondition(awa.DiskFull, "") != full {
			t.Errorf("%v: it says %v, and logs %q", err, r.Conditions(), log)
		}
	}
}

// A follower gets each change at once, without waiting for its next ping.
func TestLab_Push(t *testing.T) {
	withLab(t, func(l *lab) {
		voter, follower := l.startTwo()
		l.waitFor("it is seen", func() bool { return voter.isOnline(follower.uid) })
		for i := range 20 {
			voter.mustEdit(awa.Create, nodeJSON(i))
		}
		time.Sleep(time.Millisecond) // simulated
		if follower.st.State() != voter.st.State() {
			t.Errorf("it has change %d of %d", follower.st.State(), voter.st.State())
		}
	})
}

// An agent that reaches only itself among its contacts keeps trying. After a power failure all agents may have moved,
// and may take a while to find each other.
func TestMeet_ItselfIsNobody(t *testing.T) {
	for other, takes := range map[string]time.Duration{"down:1": time.Minute, "other:1": 0} {
		synctest.Test(t, func(t *testing.T) {
			st := newList(t, 1)
			began := time.Now()
			net := &network{pingAnswers: map[string]awa.Self{
				"own:1":   {UID: st.Meta().UID, Instance: "this"},
				"other:1": answerFrom(1, 1),
			}}
			r := net.newReplica(t, st)
			r.cfg.Contacts = []string{"own:1", other}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := r.PingContacts(ctx); err != nil || time.Since(began) != takes {
				t.Errorf("with %s it tried for %v (%v)", other, time.Since(began), err)
			}
		})
	}
}

// An agent's list shows its correct address, but lacks a later edit that changed the address. The agent fetches that
// edit and registers again.
func TestRegister_Behind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const other = "10.0.0.1:2"
		moved := awa.Change{ID: 3, Action: awa.Update,
			Data: `{"id":1,"name":"n0","host":"10.0.0.33","port":"1","uid":"` + testlist.UID(1) + `"}`}
		self := answerFrom(2, 2, 2)
		self.State = 3
		net := &network{
			pingAnswers: map[string]awa.Self{other: self},
			replies:     map[string][]reply{other: {{id: 4}}},
			lists:       map[string]awa.ChangeSet{other: changeSetOf(append(testlist.Changes(t, 2), moved))},
			silentFor:   []time.Duration{time.Minute},
		}
		r := net.newReplica(t, newList(t, 2))
		r.uid = testlist.UID(1)
		go r.syncLoop(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		own := r.list.Nodes()[0]
		r.cfg.Node = func() awa.Node { return own }
		r.StayRegistered(ctx)
		if len(net.edits) != 1 || net.edits[0].Action != awa.Update || net.edits[0].IfChanged != 3 {
			t.Errorf("it registered with %+v", net.edits)
		}
		// An agent that claims more changes than it has causes only a limited delay.
		for state, takes := range map[uint64]time.Duration{9: catchUpTimeout, 3: 0} {
			self.State = state
			net.pingAnswers[other] = self
			began := time.Now()
			if !r.isUpToDate(t.Context()) || time.Since(began) != takes {
				t.Errorf("it waits %v for change %d", time.Since(began), state)
			}
		}
	})
}

// An agent without a list fetches the whole list, or as much of it as the contact can send.
func TestJoin(t *testing.T) {
	all := testlist.Changes(t, 9)
	for name, test := range map[string]struct {
		set    awa.ChangeSet
		joined bool
		state  uint64
	}{
		"all of it":          {changeSetOf(all), true, 9},
		"it says too much":   {changeSetOf(append(all[:5:5], make([]awa.Change, 4)...)), true, 4},
		"it has none itself": {awa.ChangeSet{}, false, 0},
		"it is damaged":      {changeSetOf(all[1:]), false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				st := testlist.Open(t)
				cfg := (&network{lists: map[string]awa.ChangeSet{"a:1": test.set}}).newReplica(t, st).cfg
				cfg.Contacts = []string{"a:1", "b:1"}
				joined, err := Join(t.Context(), cfg, syncTimeout, func([]FailedContact, time.Duration) bool { return false })
				if IsPartial(st) != test.joined {
					t.Errorf("after the first page, IsPartial is %t", IsPartial(st))
				}
				began := time.Now()
				testaid.NoError(t, CompleteJoin(t.Context(), cfg))
				hasWaited := time.Since(began) >= firstFetchPatience
				if joined != test.joined || err != nil || st.State() != test.state || IsPartial(st) {
					t.Errorf("joined: %t (%v), at change %d, partial: %t", joined, err, st.State(), IsPartial(st))
				}
				if hasWaited != (test.joined && test.state < test.set.State) {
					t.Errorf("the rest took %v, want it to give up only on a contact that sends no more", time.Since(began))
				}
			})
		})
	}
}

// A server that runs the original program gets each missing change once, in order. After a failed push, the leader
// waits for that server's next ping answer.
func TestOriginals(t *testing.T) {
	for refuse, want := range map[error][]uint64{nil: {2, 3, 4}, errRefused: {2}} {
		synctest.Test(t, func(t *testing.T) {
			st := testlist.Open(t)
			net := &network{pushErr: refuse}
			original := awa.Change{ID: 4, Action: awa.Create, Data: `{"id":4,"name":"a","host":"a","port":1}`}
			all := append(testlist.Changes(t, 3), original)
			testaid.NoError(t, consensus.BootstrapFrom(st, changeSetOf(all)))
			r := net.newReplica(t, st)
			r.RecordAnswer("a:1", awa.Self{Version: awa.VersionOriginal, State: 1})
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if err := r.Run(ctx); err != nil || !slices.Equal(net.pushed, want) {
				t.Errorf("it answers %v, and got %v (%v)", refuse, net.pushed, err)
			}
		})
	}
}
