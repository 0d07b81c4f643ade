package replica

import (
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
)

// Agents are asked until one has brought something. Nobody is ahead of the leader.
func TestSyncAny(t *testing.T) {
	const leader = "10.0.0.1:1"
	all := testlist.Changes(t, 7)
	recovered := setOf(all)
	recovered.History.Epoch++
	lists := map[string]awa.ChangeSet{"has:1": setOf(all), "empty:1": setOf(nil), leader: setOf(nil), "recovered:1": recovered}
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
		"hangs:1 has:1":   {2, 7, false, hedge},
		"hangs:1":         {1, 2, true, syncTimeout},
		"recovered:1":     {1, 2, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			net, log, began := &network{lists: lists}, &testaid.Log{}, time.Now()
			r := knowsTwoVoters(t, net)
			r.log = slog.New(slog.NewTextHandler(log, nil))
			r.syncAny(t.Context(), strings.Fields(from))
			if asked := slices.Compact(net.to); len(asked) != want.asked || r.list.State() != want.state ||
				time.Since(began) != want.takes || strings.Contains(log.String(), "sync failed") != want.failed {
				t.Errorf("%s: it asked %v, has change %d after %v, and logs %q", from, asked, r.list.State(), time.Since(began), log)
			}
		})
	}
}

// badList is a list that can't be written.
type badList struct {
	List
	err error
}

func (b badList) Apply([]awa.Change) error { return b.err }

// What can't be written here is not the fault of the agent that sent it. A full disk is a condition instead.
func TestSync_DiskFails(t *testing.T) {
	for err, full := range map[error]bool{syscall.ENOSPC: true, syscall.EIO: false} {
		net, log := &network{lists: map[string]awa.ChangeSet{"a:1": setOf(testlist.Changes(t, 3))}}, &testaid.Log{}
		r := net.replica(t, badList{listOf(t, 2), err})
		r.log = slog.New(slog.NewTextHandler(log, nil))
		r.sync(t.Context(), "a:1")
		if strings.Contains(log.String(), "to the local disk") == full || r.says(awa.DiskFull, "") != full {
			t.Errorf("%v: it says %v, and logs %q", err, r.Conditions(), log)
		}
	}
}

// An agent without a vote has each change at once, and does not wait for its next ping.
func TestLab_Push(t *testing.T) {
	inLab(t, func(l *lab) {
		voter, follower := l.two()
		l.until("it is seen", func() bool { return voter.online(follower.uid) })
		for i := range 20 {
			voter.edit(awa.Create, createX(i))
		}
		if time.Sleep(time.Millisecond); follower.st.State() != voter.st.State() { // simulated
			t.Errorf("it has change %d of %d", follower.st.State(), voter.st.State())
		}
	})
}
