package consensus

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
	"are-we-alive/pkg/store"
)

// TestConsensus_Stopped answers for a Raft that does not run, before its start, after its end and while it is held.
func TestConsensus_Stopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, dir := founded(t)
		c := newTestConsensus(t, st, dir)
		idle := func(when string) {
			t.Helper()
			uid, part := c.Leader()
			term, index := c.Last()
			if c.Running() || c.IsLeader() || c.Stalled() || uid != "" || part || c.Term()+term+index != 0 {
				t.Errorf("%s it takes part in Raft", when)
			}
			if err := c.Accepts(); !errors.Is(err, awa.ErrStopping) {
				t.Errorf("%s it accepts streams: %v", when, err)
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
		if uid, part := c.Leader(); uid != c.uid || !part || !c.Running() || c.Accepts() != nil || !c.Replicates() {
			t.Errorf("the leader is %q", uid)
		}
		if err := c.Hold(); err != nil {
			t.Fatal(err)
		}
		start(t, c) // does nothing
		if idle("while it is held"); !c.Held() {
			t.Error("it is not held")
		}
		if err := c.Release(); err != nil || c.Held() {
			t.Fatal(err)
		}
		testaid.Eventually(t, "it leads again", c.IsLeader)
		stop(t, c)
		idle("after its end")
	})
}

// TestElectAlone elects an only voter at once, and asks nobody.
func TestElectAlone(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		begin, a := time.Now(), c.agents[0]
		stop(t, a)
		a.log = slog.New(slog.NewTextHandler(&c.logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
		start(t, a)
		testaid.Eventually(t, "it leads", a.IsLeader)
		if d := time.Since(begin); d > a.cfg.Timing.Heartbeat/2 {
			t.Errorf("it was elected after %v", d)
		}
		if s := c.logs.String(); strings.Contains(s, "can't be elected at once") {
			t.Errorf("it logged\n%s", s)
		}
	})
}

// TestPlaceAfter compares first the terms, then the indexes.
func TestPlaceAfter(t *testing.T) {
	inOrder := []place{{}, {1, 1}, {1, 9}, {2, 3}, {2, 4}}
	for i, p := range inOrder {
		for j, q := range inOrder {
			if p.after(q) != (i > j) {
				t.Errorf("%v after %v: %v", p, q, p.after(q))
			}
		}
	}
}

// TestConsensus_Last returns the place of the newest entry, be it an edit or not, and in the log or only in a snapshot.
func TestConsensus_Last(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.agents[0]
		c.edit("x")
		stop(t, a)
		start(t, a)
		testaid.Eventually(t, "it leads again", a.IsLeader)
		if err := a.running().Barrier(0).Error(); err != nil { // an entry of the new term
			t.Fatal(err)
		}
		term, index := a.Last()
		if m := a.list.Meta(); term != a.Term() || term == m.Term || index <= m.Index {
			t.Errorf("the log ends at %d, %d, the list at %d, %d", term, index, m.Term, m.Index)
		}
		if err := errors.Join(a.running().Snapshot().Error(), c.lists[0].DeleteLog(1, index)); err != nil {
			t.Fatal(err)
		}
		if again, at := a.Last(); again != term || at != index {
			t.Errorf("the log ended at %d, %d, and the snapshot of it at %d, %d", term, index, again, at)
		}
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

// TestPropose_late has an edit come whose time is over, when Raft takes no more edits for as long as the disk hangs.
func TestPropose_late(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		a, disk := c.agents[0], heldDisk{c.lists[0], make(chan struct{}, 1)}
		if err := a.restart(func() error { a.list = disk; return nil }); err != nil {
			t.Fatal(err)
		}
		c.until("it leads", a.IsLeader)
		disk.hold <- struct{}{}
		for range 200 { // it reads 64 at once, and keeps as many
			a.running().Apply([]byte("{}"), time.Millisecond)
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
		<-disk.hold
	})
}

// TestPropose_Refused returns what the voters refuse, and what can't be an edit.
func TestPropose_Refused(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.edit("x")
		for _, test := range []struct {
			agent int
			data  string
			want  error
		}{
			{0, `{"name":"x","host":"h","port":1}`, awa.ErrNameTaken},
			{0, `{`, awa.ErrBadInput},
			{1, `{"name":"y","host":"h","port":1}`, awa.ErrNoMajority},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), editPatience)
			_, err := c.agents[test.agent].Propose(ctx, awa.Edit{Action: awa.Create, Data: []byte(test.data)})
			if cancel(); !errors.Is(err, test.want) {
				t.Errorf("%s at agent %d: %v", test.data, test.agent, err)
			}
		}
	})
	for _, test := range []struct {
		cause error
		text  string
	}{{nil, "made: repeat"}, {ErrSlow, "made (raft did not answer in time): repeat"}} {
		err := UnknownOutcome(test.cause)
		if !errors.Is(err, awa.ErrUnknownOutcome) || !strings.Contains(err.Error(), test.text) {
			t.Error(err)
		}
	}
}

// TestHandOver leaves the leadership to another voter without an election's wait.
func TestHandOver(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		founder, other := c.agents[0], c.agents[1]
		if founder.HandOver(""); !founder.IsLeader() {
			t.Error("an only voter gave the leadership up")
		}
		if err := founder.running().AddVoter(raft.ServerID(other.uid), raft.ServerAddress(other.uid), 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		testaid.Eventually(t, "both know it", func() bool { return len(other.list.Meta().Voters.UIDs) == 2 })
		begin := time.Now()
		founder.HandOver("")
		testaid.Eventually(t, "another one leads", func() bool { return c.leader() != nil && c.leader() != founder })
		if d := time.Since(begin); d > founder.cfg.Timing.Heartbeat/2 {
			t.Errorf("nobody led for %v", d)
		}
		if s := c.logs.String(); strings.Count(s, "the leadership was handed over") != 1 {
			t.Errorf("it logged\n%s", s)
		}
	})
}

// sleepTo lets a follower hear nothing for exactly so long.
func sleepTo(c *Consensus, silence time.Duration) {
	time.Sleep(silence - c.silence(c.running()))
}

// TestReplicates has Raft write the list of who gets a part in it, from the snapshot that the leader sends it on.
func TestReplicates(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		c.until("three of four vote", func() bool { return len(c.voters()) == 3 })
		var other *Consensus
		for _, a := range c.agents {
			if !a.votes(a.running()) {
				other = a
			}
		}
		if _, part := other.Leader(); part || other.Replicates() || other.Stalled() {
			t.Error("Raft brings the list to an agent without a part in it")
		}
		f := c.agents[0].running().AddNonvoter(raft.ServerID(other.uid), raft.ServerAddress(other.uid), 0, 0)
		if err := f.Error(); err != nil {
			t.Fatal(err)
		}
		testaid.Eventually(t, "it has the snapshot", other.Replicates)
		if uid, part := other.Leader(); uid != c.agents[0].uid || !part {
			t.Errorf("its leader is %q", uid)
		}
		c.leave(0, 1, 2, 3)
		for i := range 2 {
			if sleepTo(other, time.Second+time.Duration(i)); other.Stalled() != (i == 1) {
				t.Errorf("after %v it is stalled: %v", time.Second+time.Duration(i), i == 0)
			}
		}
	})
}

// TestHoldsMore is true while the log ends with an edit that the list lacks, before Raft runs too.
func TestHoldsMore(t *testing.T) {
	st := testlist.Open(t)
	c := newTestConsensus(t, st, t.TempDir())
	want := func(when string, more bool) {
		t.Helper()
		if c.HoldsMore() != more {
			t.Errorf("%s it says %v", when, !more)
		}
	}
	want("without a log", false)
	noop := encodeLog(&raft.Log{Term: 1, Type: raft.LogNoop})
	if err := st.AppendLog(1, [][]byte{noop, noop}); err != nil {
		t.Fatal(err)
	}
	want("without an edit", false)
	appendEdits(t, st, 3, 1)
	if err := st.AppendLog(4, [][]byte{noop}); err != nil {
		t.Fatal(err)
	}
	want("with an edit", true)
	c.list = &badDisk{st, 0}
	want("when the log can't be read", true)
}

func (c *Consensus) lastIndex() uint64 {
	if r := c.running(); r != nil {
		return r.LastIndex()
	}
	return 0
}
