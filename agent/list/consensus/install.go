package consensus

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"
)

// Raft deletes its whole log for any snapshot that arrives (see IsMonotonic), but still remembers where that log ended.
// Packet loss can delay a snapshot until this agent has later entries. Raft would then delete entries that the leader
// has counted, append after the gap, and panic when it applies them.

// errLogReplaced is the answer to entries until Maintain has restarted Raft.
var errLogReplaced = errors.New("a snapshot has replaced a longer log: Raft restarts in a moment")

// receiveSnapshot hands Raft a snapshot, unless this agent has its entries already.
func (t *transport) receiveSnapshot(call raft.RPC, req *raft.InstallSnapshotRequest) {
	t.awaitIdle()
	r := t.c.run.Load()
	isFromLeader := r != nil && req.Term >= r.CurrentTerm() // Raft rejects the others
	if !isFromLeader || !hasEntriesOf(t.c.list, req) {
		t.install(call)
		return
	}
	_, err := io.Copy(io.Discard, call.Reader)
	call.Respond(&raft.InstallSnapshotResponse{RPCHeader: header, Term: req.Term, Success: err == nil}, err)
}

// hasEntriesOf reports whether the log on disk matches the sender's up to the end of its snapshot. Two logs that have the
// same term at one index are equal up to there (Raft, section 5.3).
func hasEntriesOf(disk Log, req *raft.InstallSnapshotRequest) bool {
	last := place{req.LastLogTerm, req.LastLogIndex}
	b, end, err := logEnd(disk)
	if err != nil || end.Index < last.Index {
		return false
	}
	if end.Term == req.Term || b.At == last {
		return true
	}
	entry, ok, _ := readEntry(disk, last.Index)
	return ok && entry.Term == last.Term
}

// install hands Raft a snapshot, and returns when Raft is done with it.
func (t *transport) install(call raft.RPC) {
	t.deliver(call)
	t.awaitIdle()
	if r := t.c.run.Load(); r != nil {
		isReplaced, _ := t.c.remembersDeletedEntries(r) // Maintain reports the error
		t.isLogReplaced.Store(isReplaced)
	}
}

// awaitIdle returns when Raft has handled all earlier calls. It sends an empty request, which waits its turn.
func (t *transport) awaitIdle() { t.inject(&raft.AppendEntriesRequest{RPCHeader: header}) }

// remembersDeletedEntries reports whether Raft's view of its log is longer than the log on disk. That happens after a
// failed append, and after a snapshot has replaced a longer log. Only a restart corrects it.
func (c *Consensus) remembersDeletedEntries(r *run) (bool, error) {
	remembered := r.LastIndex() // read first, because the disk is otherwise never behind it
	_, end, err := logEnd(c.list)
	return err == nil && remembered > end.Index, err
}
