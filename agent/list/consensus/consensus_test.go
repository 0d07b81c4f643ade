package consensus

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// The methods of Consensus are safe to call while Raft is not running: before Start, after Stop, and while the
// agent is held.
func TestConsensus_Stopped(t *testing.T) {
	testaid.InRaftBubble(t, func(t *testing.T) {
		c := newTestConsensus(t, newBootstrapped(t))
		checkStopped := func(when string) {
			t.Helper()
			uid, current, participates := c.Leader()
			if c.Running() || c.IsLeader() || uid != "" || participates || current != 0 {
				t.Errorf("%s it takes part in Raft", when)
			}
			if _, index := c.Last(); (index > 0) != (c.list.Meta().Index > 0) {
				t.Errorf("%s its log ends at %d", when, index)
			}
			here, there := net.Pipe()
			c.Accept(here)
			if !isPeerClosed(there) {
				t.Errorf("%s it keeps a stream", when)
			}
			if _, err := c.Propose(t.Context(), awa.Edit{}); !errors.Is(err, awa.ErrStopping) {
				t.Errorf("%s an edit ended with %v", when, err)
			}
			took, err := c.ChangeVoters(t.Context(), nil, SiteSizes{})
			err = errors.Join(err, c.Maintain(t.Context(), nil))
			if took || err != nil || c.DropStreams() != 0 {
				t.Errorf("%s it was changed: %v", when, err)
			}
			c.HandOver("")
		}
		checkStopped("before its start")
		start(t, c)
		testaid.Eventually(t, "it leads", c.IsLeader)
		if uid, _, participates := c.Leader(); uid != c.uid || !participates || !c.Running() || c.list.Meta().Index == 0 {
			t.Errorf("the leader is %q", uid)
		}
		testaid.NoError(t, c.Hold(true))
		start(t, c) // does nothing
		checkStopped("while it is held")
		if !c.Held() {
			t.Error("it is not held")
		}
		if err := c.Hold(false); err != nil || c.Held() {
			t.Fatal(err)
		}
		testaid.Eventually(t, "it leads again", c.IsLeader)
		stop(t, c)
		checkStopped("after its end")
	})
}

// blockingDisk is a list whose AppendLog blocks while hold is full.
type blockingDisk struct {
	*store.Store
	hold chan struct{} // capacity 1
}

func (h blockingDisk) AppendLog(first uint64, entries [][]byte) error {
	h.hold <- struct{}{}
	defer func() { <-h.hold }()
	return h.Store.AppendLog(first, entries)
}

// blockDisk blocks the sole voter's log appends until release is called.
func (c *cluster) blockDisk() (leader *Consensus, release func()) {
	a, disk := c.agents[0], blockingDisk{c.lists[0], make(chan struct{}, 1)}
	testaid.NoError(c.t, a.Restart(func() error { a.list = disk; return nil }))
	c.tickUntil("it leads", a.IsLeader)
	synctest.Wait() // a new leader appends an empty entry
	disk.hold <- struct{}{}
	return a, func() { <-disk.hold }
}

// An edit that is resent while the leader is slow becomes one log entry, and every copy gets the answer.
func TestPropose_again(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a, release := c.blockDisk()
		before := a.lastIndex()
		var copies sync.WaitGroup
		for range 10 {
			copies.Go(func() {
				if err := c.tryEdit(a, "db1"); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		release()
		copies.Wait()
		if entries := a.lastIndex() - before; entries != 1 {
			t.Errorf("the log has grown by %d entries", entries)
		}
	})
}

// An edit whose deadline has passed fails, even if Raft's queue is full because the disk hangs.
func TestPropose_late(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a, release := c.blockDisk()
		defer release()
		for range 200 { // fill the queue: raft takes 64 edits at once, and buffers 64 more
			a.run.Load().Apply([]byte("{}"), time.Millisecond)
		}
		ctx, cancel := context.WithDeadline(t.Context(), time.Now().Add(-time.Second))
		defer cancel()
		ended := make(chan error, 1)
		go func() {
			_, err := a.Propose(ctx, awa.Edit{Action: awa.Create, Data: []byte(`{"name":"x","host":"h","port":1}`)})
			ended <- err
		}()
		select {
		case err := <-ended:
			if err == nil {
				t.Error("it was made")
			}
		case <-time.After(time.Minute):
			t.Error("it waits for the disk")
		}
	})
}

func (c *Consensus) lastIndex() uint64 {
	if r := c.run.Load(); r != nil {
		return r.LastIndex()
	}
	return 0
}

func (c *Consensus) isVoter() bool { return slices.Contains(c.run.Load().voters(), c.uid) }
