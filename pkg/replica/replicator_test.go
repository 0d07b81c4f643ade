package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// holder is a network in which one agent has a list.
type holder struct {
	Peers
	addr string
	set  awa.ChangeSet

	mu     sync.Mutex
	pushed map[string][]uint64 // by address
	refuse error               // what pushes are answered with
}

// Sync implements Peers.
func (h *holder) Sync(_ context.Context, addr string, since awa.Position, limit int) (awa.ChangeSet, error) {
	if addr != h.addr {
		return awa.ChangeSet{}, &awa.PingError{Stage: awa.StageConnect, Err: errors.New("connection refused")}
	}
	set := h.set
	set.Changes = set.Changes[min(since.State, set.State):]
	set.Changes = set.Changes[:min(len(set.Changes), limit, 2)] // pages are small here
	return set, nil
}

// Push implements Peers.
func (h *holder) Push(_ context.Context, addr string, c awa.Change) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pushed[addr] = append(h.pushed[addr], c.ID)
	return h.refuse
}

func (h *holder) pushes(addr string) []uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.pushed[addr])
}

// newTestReplica makes a replica on a list, of which only the replicator runs.
func newTestReplica(t *testing.T, st *store.Store, peers Peers, contacts ...string) *Replica {
	t.Helper()
	r := New(Config{
		List: st, Peers: peers, Dir: t.TempDir(), Instance: "this", Contacts: contacts,
		Seen: func(string) (Seen, bool) { return Seen{}, false }, Log: slog.New(slog.DiscardHandler),
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.replicator.run(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return r
}

func TestSync_OtherHistory(t *testing.T) {
	all := testlist.Changes(t, 9)
	st := testlist.New(t, all[:2])
	net := &holder{addr: "a:1", set: awa.ChangeSet{Cluster: "c", History: awa.History{Epoch: 2, ID: "x"}, State: 9,
		Changes: all}}
	r := newTestReplica(t, st, net)
	if _, err := r.replicator.sync(t.Context(), "a:1"); !errors.Is(err, awa.ErrOtherHistory) || st.State() != 2 {
		t.Errorf("the sync ended with %v, in state %d", err, st.State())
	}
}

// The leader pushes each change to everybody, and a push that is under way
// continues to the newest change.
func TestPush_ToEveryNode(t *testing.T) {
	all := testlist.Changes(t, 3)
	st := testlist.New(t, all)
	net := &holder{pushed: map[string][]uint64{}}
	s := newReplicator(Config{
		List: st, Peers: net, Log: slog.New(slog.DiscardHandler), Timing: Timing{}.WithDefaults(),
		// This agent is n0, and n1 is away: it will ask when it is back.
		Seen: seenAs(map[string]Seen{fmt.Sprintf("%032x", 2): {Online: false}}),
	}, fmt.Sprintf("%032x", 1), func() bool { return true })
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.run(ctx)
	}()
	d := awa.NewList().Draft()
	for _, c := range all {
		testaid.NoError(t, d.Apply(c))
	}
	for i := 0; i < 20 || len(net.pushes("10.0.0.1:3")) == 0; i++ {
		c, _, err := d.Decide(awa.Edit{Action: awa.Update,
			Data: fmt.Appendf(nil, `{"id":1,"name":"n0","host":"10.0.0.1","port":"1","round":%d}`, i)}, uint64(i)+9, 1)
		if err == nil {
			err = st.Apply([]awa.Change{c})
		}
		testaid.NoError(t, err)
	}
	testaid.Eventually(t, "the newest change is pushed", func() bool {
		got := net.pushes("10.0.0.1:3")
		return got[len(got)-1] == st.State()
	})
	cancel()
	<-done
	if got := net.pushes("10.0.0.1:3"); !slices.IsSorted(got) {
		t.Errorf("the pushes came as %v", got)
	}
	for _, addr := range []string{"10.0.0.1:1", "10.0.0.1:2"} {
		if got := net.pushes(addr); len(got) > 0 {
			t.Errorf("%s got %v", addr, got)
		}
	}
}

// cutList is a list that lost its newest change just now.
type cutList struct{ *store.Store }

// Changes implements List.
func (cutList) Changes(uint64, int) ([]awa.Change, error) { return nil, nil }

// DigestAt implements List.
func (cutList) DigestAt(uint64) (awa.Digest, bool, error) { return awa.Digest{}, false, nil }

// A leader may drop changes while it pushes them.
func TestPush_WhileTheListIsCut(t *testing.T) {
	s := newReplicator(Config{List: cutList{testlist.New(t, testlist.Changes(t, 2))}, Log: slog.New(slog.DiscardHandler)},
		"", func() bool { return true })
	s.begin("a:1")
	s.pushTo(t.Context(), "a:1")
	if !s.begin("a:1") {
		t.Error("nothing is pushed to that address any more")
	}
}
