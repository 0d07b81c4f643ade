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

// TestConsensus_Stopped answers for a Raft that does not run, before its start, after its end and while it is held.
func TestConsensus_Stopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestConsensus(t, founded(t))
		idle := func(when string) {
			t.Helper()
			uid, current, part := c.Leader()
			if c.Running() || c.IsLeader() || uid != "" || part || current != 0 {
				t.Errorf("%s it takes part in Raft", when)
			}
			if _, index := c.Last(); (index > 0) != (c.list.Meta().Index > 0) {
				t.Errorf("%s its log ends at %d", when, index)
			}
			here, there := net.Pipe()
			if c.Accept(here); !closed(there) {
				t.Errorf("%s it keeps a stream", when)
			}
			if _, err := c.Propose(t.Context(), awa.Edit{}); !errors.Is(err, awa.ErrStopping) {
				t.Errorf("%s an edit ended with %v", when, err)
			}
			took, err := c.ChangeVoters(t.Context(), nil)
			if err = errors.Join(err, c.Maintain(t.Context(), nil)); took || err != nil || c.DropStreams() != 0 {
				t.Errorf("%s it was changed: %v", when, err)
			}
			c.HandOver("")
		}
		idle("before its start")
		start(t, c)
		testaid.Eventually(t, "it leads", c.IsLeader)
		if uid, _, part := c.Leader(); uid != c.uid || !part || !c.Running() || c.list.Meta().Index == 0 {
			t.Errorf("the leader is %q", uid)
		}
		testaid.NoError(t, c.Hold(true))
		start(t, c) // does nothing
		if idle("while it is held"); !c.Held() {
			t.Error("it is not held")
		}
		if err := c.Hold(false); err != nil || c.Held() {
			t.Fatal(err)
		}
		testaid.Eventually(t, "it leads again", c.IsLeader)
		stop(t, c)
		idle("after its end")
	})
}

// heldDisk is a list whose log takes no entry while hold is full.
type heldDisk struct {
	*store.Store
	hold chan struct{} // holds one
}

func (h heldDisk) AppendLog(first uint64, entries [][]byte) error {
	h.hold <- struct{}{}
	defer func() { <-h.hold }()
	return h.Store.AppendLog(first, entries)
}

// holdDisk makes the only voter's log wait until release is called.
func (c *cluster) holdDisk() (leader *Consensus, release func()) {
	a, disk := c.agents[0], heldDisk{c.lists[0], make(chan struct{}, 1)}
	testaid.NoError(c.t, a.Restart(func() error { a.list = disk; return nil }))
	c.until("it leads", a.IsLeader)
	disk.hold <- struct{}{}
	return a, func() { <-disk.hold }
}

// An edit that is sent again while the leader is slow is one entry of the log, and every copy gets the answer.
func TestPropose_again(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		a, release := c.holdDisk()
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

// TestPropose_late has an edit come whose time is over, when Raft takes no more edits for as long as the disk hangs.
func TestPropose_late(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		a, release := c.holdDisk()
		defer release()
		for range 200 { // it reads 64 at once, and keeps as many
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

func (c *Consensus) votes() bool { return slices.Contains(c.run.Load().voters(), c.uid) }
