package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// voteGuard wraps Raft's transport and adds rules for votes. Raft relies on an agent's log to reject a
// candidate that lacks entries. A former voter has dropped its log, so raft would let it vote for any
// candidate, and a few such votes could elect an agent with an outdated voter set. Therefore an agent
// that knows it was removed grants no votes. Also, no agent votes for a candidate that lacks an entry
// that the agent has applied or dropped.
//
// A disk may have been rolled back or restored from a copy while the agent was stopped. Its log is
// then too short, and its vote could elect a candidate that lacks committed entries. So from its start
// until it has caught up, an agent asks the other voters before it votes, and rejects a candidate that
// is behind any voter that answers.
type voteGuard struct {
	*raft.NetworkTransport
	list     List
	furthest func(candidate string) place // latest log end among the other voters that answer
	raft     atomic.Pointer[raft.Raft]    // nil until Raft is created
	level    atomic.Bool                  // this agent's log has caught up with the other voters
	full     func() awa.Condition         // why the disk is unwritable, or the zero Condition
	snapshot func() place                 // end of the newest snapshot
	out      chan raft.RPC

	end  sync.Once
	done chan struct{}
	over sync.WaitGroup
}

// start makes the channels and starts forwarding RPCs. The other fields must be set.
func (g *voteGuard) start() *voteGuard {
	g.out, g.done = make(chan raft.RPC), make(chan struct{})
	g.over.Go(g.run)
	return g
}

// retryPause is how long a leader waits before it resends entries to a voter after a failure.
const retryPause = 300 * time.Millisecond

// AppendEntries implements raft.Transport. It retries failures for as long as this agent leads. Raft's
// own backoff grows to 10 s, and a returning voter would have a stale list for that long. Heartbeats
// are not retried.
func (g *voteGuard) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	heartbeat := req.PrevLogEntry == 0 && req.LeaderCommitIndex == 0 && len(req.Entries) == 0
	for {
		err := g.NetworkTransport.AppendEntries(id, target, req, resp)
		if err == nil || heartbeat || !g.leadsStill(id, req.Term) {
			return err
		}
		select {
		case <-time.After(retryPause):
		case <-g.done:
			return err
		}
		*resp = raft.AppendEntriesResponse{}
	}
}

// leadsStill reports whether this agent still leads in term and id is still in the configuration.
func (g *voteGuard) leadsStill(id raft.ServerID, term uint64) bool {
	r := g.raft.Load()
	if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term {
		return false
	}
	all, err := servers(r)
	return err == nil && slices.ContainsFunc(all, func(s raft.Server) bool { return s.ID == id })
}

// SetHeartbeatHandler implements raft.Transport. Raft handles heartbeats outside its main loop. A
// heartbeat that deposes this agent must go through the loop. Otherwise the loop could give an entry
// the next leader's term, and two logs would have different entries at the same place
// (https://github.com/hashicorp/raft/issues/695).
func (g *voteGuard) SetHeartbeatHandler(handle func(raft.RPC)) {
	g.NetworkTransport.SetHeartbeatHandler(func(call raft.RPC) {
		c, r := call.Command.(*raft.AppendEntriesRequest), g.raft.Load()
		if r != nil && r.State() == raft.Follower && r.CurrentTerm() == c.Term {
			handle(call)
			return
		}
		select {
		case g.out <- call:
		case <-g.done:
		}
	})
}

// Consumer implements raft.Transport.
func (g *voteGuard) Consumer() <-chan raft.RPC { return g.out }

// Close implements raft.WithClose.
func (g *voteGuard) Close() error {
	g.end.Do(func() { close(g.done) })
	g.over.Wait()
	return g.NetworkTransport.Close()
}

// run forwards incoming RPCs to Raft, except those that refuse answers.
func (g *voteGuard) run() {
	for {
		select {
		case <-g.done:
			return
		case call := <-g.NetworkTransport.Consumer():
			if g.refuse(call) {
				continue
			}
			select {
			case g.out <- call:
			case <-g.done:
				return
			}
		}
	}
}

// refuse rejects an RPC that Raft must not see, and reports whether it did.
func (g *voteGuard) refuse(call raft.RPC) bool {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	switch c := call.Command.(type) {
	case *raft.AppendEntriesRequest:
		return g.refuseEntries(call, c, header)
	case *raft.InstallSnapshotRequest:
		why := g.full()
		if why.Code != "" {
			call.Respond(&raft.InstallSnapshotResponse{RPCHeader: header}, errors.New(why.Text))
		}
		return why.Code != ""
	case *raft.RequestVoteRequest:
		if g.mayVote(string(c.ID), c.LastLogTerm, c.LastLogIndex) {
			return false
		}
		call.Respond(&raft.RequestVoteResponse{RPCHeader: header}, nil)
	case *raft.RequestPreVoteRequest:
		if g.mayVote(string(c.ID), c.LastLogTerm, c.LastLogIndex) {
			return false
		}
		call.Respond(&raft.RequestPreVoteResponse{RPCHeader: header}, nil)
	default:
		return false
	}
	return true
}

// refuseEntries rejects entries that can't be written. Raft's own answer would make the leader walk
// back through its log and then send its snapshot repeatedly. Raft would also reject the entries right
// after this agent's snapshot, because it looks for the previous entry only in its log. That entry is
// known to match, so refuseEntries turns the comparison off.
func (g *voteGuard) refuseEntries(call raft.RPC, c *raft.AppendEntriesRequest, header raft.RPCHeader) bool {
	if len(c.Entries) == 0 {
		return false
	}
	why := g.full().Text
	if c.PrevLogEntry == 0 && g.list.Meta().Index == 0 { // only a leader of the first release has such a log
		why = "a new voter needs a snapshot, not the log from the first entry on: upgrade the leader"
	}
	if why != "" {
		call.Respond(&raft.AppendEntriesResponse{RPCHeader: header}, errors.New(why))
		return true
	}
	r := g.raft.Load()
	again := r != nil && c.PrevLogEntry < r.LastIndex() // the leader has gone back
	if again && g.snapshot() == (place{c.PrevLogTerm, c.PrevLogEntry}) {
		c.PrevLogEntry, c.PrevLogTerm = 0, 0
	}
	return false
}

// mayVote reports whether this agent may vote for a candidate whose log ends at term and index.
func (g *voteGuard) mayVote(uid string, term, index uint64) bool {
	r := g.raft.Load()
	if r == nil {
		return false
	}
	config, err := servers(r)
	if err != nil {
		return false
	}
	if len(config) == 0 {
		// An agent that was made a voter before it received the log may vote. Otherwise a cluster that
		// needs its vote could never elect a leader.
		if v, err := retired(g.list); err != nil || v.Index > 0 && !slices.Contains(v.UIDs, g.list.Meta().UID) {
			return false
		}
	}
	m := g.list.Meta()
	dropped, err := floor(g.list)
	if err != nil {
		return false
	}
	candidate := place{term, index}
	if (place{m.Term, m.Index}).after(candidate) || dropped.after(candidate) {
		return false
	}
	return g.level.Load() || !g.furthest(uid).after(candidate)
}

// furthest asks the other voters where their logs end and returns the latest place. An agent without a
// configuration may have lost it, so it asks the voters that the candidate names.
func (c *Consensus) furthest(candidate string) place {
	r := c.running()
	if r == nil {
		return place{}
	}
	config, err := servers(r)
	if err != nil {
		return place{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), furthestWithin)
	defer cancel()
	voters := c.otherVoters(config)
	if len(config) == 0 {
		for _, self := range c.cfg.Peers.Ask(ctx, true, candidate) {
			if self.Voters != nil {
				voters = self.Voters.UIDs
			}
		}
	}
	var most place
	for _, self := range c.cfg.Peers.Ask(ctx, true, voters...) {
		// Ignore releases that don't send the term.
		if p := (place{self.LogTerm, self.LogIndex}); p.term > 0 && p.after(most) {
			most = p
		}
	}
	return most
}

// furthestWithin limits how long furthest takes. It must be far below the election timeout.
const furthestWithin = 300 * time.Millisecond
