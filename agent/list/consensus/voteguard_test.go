package consensus

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A candidate gets no vote if it lacks an entry that may be committed.
func TestVoteGuard_mayVote(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		c.mustEdit("x")
		a, m := c.agents[0], c.lists[0].Meta()
		here := place{m.Term, m.Index}
		check := func(what string, a *Consensus, candidate place, want bool) {
			t.Helper()
			if may := a.mayVote("", candidate); may != want {
				t.Errorf("%s: it may have a vote: %v", what, may)
			}
		}
		further := place{here.Term, here.Index + 5}
		c.stubAnswers(a, awa.Self{LogTerm: further.Term, LogIndex: further.Index})
		check("behind another voter, right after the start", a, here, false)
		check("as far as the other voters", a, further, true)
		a.run.Load().caughtUp.Store(true)
		check("as far as this agent", a, here, true)
		check("one entry behind", a, place{here.Term, here.Index - 1}, false)
		check("longer, of an earlier term", a, place{here.Term - 1, here.Index + 9}, false)

		none := c.agents[1]
		check("at an agent without a log", none, place{1, 1}, true)
		testaid.NoError(t, base{Dropped: further}.save(none.list))
		check("behind the log that this agent dropped", none, here, false)
		check("as far as the log that this agent dropped", none, further, true)
		testaid.NoError(t, none.list.SetVoters(awa.VoterSet{Index: 3}))
		check("at an agent that lost its vote", none, further, false)
		stop(t, a)
		check("while Raft is stopped", a, further, false)
	})
}

// The transport refuses requests if the agent must not vote or can't write, and passes all others to Raft.
func TestVoteGuard_refuse(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.agents[0]
		c.mustEdit("x")
		term, last := a.Last()
		entries := []*raft.Log{{Index: last + 1}}
		b, _, _ := logEnd(a.list)
		for name, test := range map[string]struct {
			command any
			full    bool
			refused string // part of the error; "no" for a refusal without an error
		}{
			"a heartbeat on a full disk":   {command: &raft.AppendEntriesRequest{}, full: true},
			"entries on a full disk":       {command: &raft.AppendEntriesRequest{Entries: entries}, full: true, refused: "full"},
			"entries":                      {command: &raft.AppendEntriesRequest{Entries: entries}},
			"a snapshot on a full disk":    {command: &raft.InstallSnapshotRequest{}, full: true, refused: "full"},
			"a snapshot":                   {command: &raft.InstallSnapshotRequest{}},
			"a vote, candidate behind":     {command: &raft.RequestVoteRequest{}, refused: "no"},
			"a vote":                       {command: &raft.RequestVoteRequest{LastLogTerm: term, LastLogIndex: last}},
			"a pre-vote, candidate behind": {command: &raft.RequestPreVoteRequest{}, refused: "no"},
			"a pre-vote":                   {command: &raft.RequestPreVoteRequest{LastLogTerm: term, LastLogIndex: last}},
			"a leadership transfer":        {command: &raft.TimeoutNowRequest{}},
		} {
			a.Disk.probe()
			if test.full {
				a.Disk.Failed(syscall.ENOSPC)
			}
			answer := make(chan raft.RPCResponse, 1)
			refused := a.run.Load().transport.refuse(raft.RPC{Command: test.command, RespChan: answer})
			if refused != (test.refused != "") || refused != (len(answer) == 1) {
				t.Errorf("%s: refused %v, with %d answers", name, refused, len(answer))
				continue
			}
			if !refused {
				continue
			}
			err := (<-answer).Error
			wrongText := err != nil && !strings.Contains(err.Error(), test.refused)
			if (err == nil) != (test.refused == "no") || wrongText {
				t.Errorf("%s: the answer is %v", name, err)
			}
		}
		a.Disk.probe()

		for prev, begins := range map[place]bool{
			b.At:                        true, // the leader resends the log from its first entry
			{b.At.Term, b.At.Index + 1}: false,
			{term, last}:                false,
		} {
			req := &raft.AppendEntriesRequest{Entries: entries, PrevLogTerm: prev.Term, PrevLogEntry: prev.Index}
			refused := a.run.Load().transport.refuse(raft.RPC{Command: req})
			if refused || (req.PrevLogEntry == 0 && req.PrevLogTerm == 0) != begins {
				t.Errorf("entries after %v are compared with those after %d", prev, req.PrevLogEntry)
			}
		}
	})
}

// A leader learns of its successor from a heartbeat just as an edit arrives. It must not append the edit with the
// successor's term.
func TestVoteGuard_Heartbeat(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.tickUntil("all vote", c.votersAre(0, 1, 2))
		a, next := c.agents[0], c.agents[1]
		term, last := a.Last()
		beat := &raft.AppendEntriesRequest{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(next.uid), Addr: []byte(next.uid), Term: term + 1}
		err := next.run.Load().transport.AppendEntries(raft.ServerID(a.uid), raft.ServerAddress(a.uid), beat,
			new(raft.AppendEntriesResponse))
		if err != nil {
			t.Error(err)
		}
		if err := a.run.Load().Apply([]byte("{}"), 0).Error(); !errors.Is(err, raft.ErrNotLeader) {
			t.Errorf("the edit: %v", err)
		}
		if _, now := a.Last(); now != last {
			t.Errorf("the log has grown from entry %d to %d", last, now)
		}
	})
}

// Enlisting an agent with a much higher term deposes the leader once, not once per term.
func TestTransport_laterTerm(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, began := c.agents[2], time.Now()
		testaid.NoError(t, a.Restart(func() error { return a.list.SetStable(termKey, bigEndian(100)) }))
		c.tickUntil("all vote", c.votersAre(0, 1, 2))
		if time.Since(began) > 20*time.Second {
			t.Errorf("that took %v", time.Since(began))
		}
	})
}
