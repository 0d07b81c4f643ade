package replica

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
)

// sources is a network in which one agent has the rest of a list, "has:1", some have nothing, and others hang
// or refuse, as their addresses say.
type sources struct {
	Peers
	changes []awa.Change

	mu    sync.Mutex
	asked []string
}

// Sync implements Peers.
func (s *sources) Sync(ctx context.Context, addr string, since awa.Position, _ int) (awa.ChangeSet, error) {
	s.mu.Lock()
	s.asked = append(s.asked, addr)
	s.mu.Unlock()
	set := awa.ChangeSet{Cluster: testlist.Cluster, History: testlist.History, State: uint64(len(s.changes))}
	switch addr {
	case "has:1":
		set.Changes = s.changes[since.State:]
	case "refuses:1":
		return set, refused
	case "hangs:1":
		<-ctx.Done()
		return set, ctx.Err()
	}
	return set, nil
}

// newTestReplicator makes a replicator of a list that lacks a change.
func newTestReplicator(t *testing.T, leader string, log *testaid.Log) (*replicator, *sources) {
	all := testlist.Changes(t, 3)
	net := &sources{changes: all}
	s := newReplicator(Config{List: testlist.New(t, all[:2]), Peers: net, Log: slog.New(slog.NewTextHandler(log, nil)),
		Timing: Timing{}.WithDefaults()}, "", func() bool { return false })
	s.leader = func() string { return leader }
	return s, net
}

// Agents are asked until one has brought something. Nobody is ahead of the leader.
func TestCatchUp(t *testing.T) {
	for name, test := range map[string]struct {
		from   []string
		leader string
		asked  []string
		failed bool
		takes  time.Duration
	}{
		"the first has it":       {[]string{"has:1", "empty:1"}, "", []string{"has:1"}, false, 0},
		"the first has nothing":  {[]string{"empty:1", "has:1"}, "", []string{"empty:1", "has:1"}, false, 0},
		"the leader has nothing": {[]string{"empty:1", "has:1"}, "empty:1", []string{"empty:1"}, false, 0},
		"the leader refuses":     {[]string{"refuses:1", "has:1"}, "refuses:1", []string{"refuses:1", "has:1"}, true, 0},
		"the first hangs":        {[]string{"hangs:1", "has:1"}, "", []string{"hangs:1", "has:1"}, false, hedge},
		"all hang":               {[]string{"hangs:1"}, "", []string{"hangs:1"}, true, syncTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &testaid.Log{}
				s, net := newTestReplicator(t, test.leader, log)
				began := time.Now()
				s.catchUp(t.Context(), test.from)
				if took := time.Since(began); took != test.takes {
					t.Errorf("it took %v", took)
				}
				if !slices.Equal(net.asked, test.asked) {
					t.Errorf("it asked %v", net.asked)
				}
				if got := strings.Contains(log.String(), "sync failed"); got != test.failed {
					t.Errorf("it logs\n%s", log)
				}
			})
		})
	}
}

// What can't be written here is not the fault of the agent that sent it. While the disk is full, that is said elsewhere.
func TestCatchUp_DiskFails(t *testing.T) {
	for full, want := range map[bool]string{
		true: "", false: `error="write the changes to the local disk: no space left on device"`,
	} {
		log := &testaid.Log{}
		s, _ := newTestReplicator(t, "", log)
		s.accept = func([]awa.Change) (int, error) { return 0, syscall.ENOSPC }
		r := New(Config{List: testlist.Open(t), Peers: &others{}, Log: slog.New(slog.DiscardHandler)})
		if s.full = r.replicator.full; full {
			r.raft.Disk.Failed(syscall.ENOSPC)
		}
		s.catchUp(t.Context(), []string{"has:1"})
		if got := log.String(); !strings.Contains(got, want) || full && got != "" {
			t.Errorf("full: %t, and it logs %q", full, got)
		}
	}
}
