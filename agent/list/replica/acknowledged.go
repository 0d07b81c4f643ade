package replica

import (
	"fmt"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// The voters can confirm an edit long before this agent's list gets it. A client that reads the list here afterwards
// must see its edit, or learn that the list is old.

// Acknowledged describes the edits that this process has acknowledged to clients.
type Acknowledged struct {
	// Edits counts the acknowledged edits. A response that was prepared while the count was lower may lack one of them.
	Edits uint64
	// State is the id of the newest acknowledged edit. Unless Missing is set, the local node list already has that
	// edit.
	State uint64
	// Missing is an awa.OldList condition while the local list lacks an acknowledged edit, and otherwise zero.
	Missing awa.Condition
}

// acknowledgements tracks the edits that this process has acknowledged to clients.
type acknowledgements struct {
	mu      sync.Mutex
	edits   uint64
	newest  uint64      // the highest id of an acknowledged edit
	missing missingEdit // the acknowledged edit with the highest id that the list lacks; zero if there is none
}

// missingEdit is an acknowledged edit that the list does not have yet.
type missingEdit struct {
	id      uint64
	key     string
	cluster string
	history awa.History
	// at is when the latest edit that the list lacked was acknowledged.
	at time.Time
	// caughtUpSince is the time since which this agent has had all of the leader's changes. It is zero until this agent
	// has caught up.
	caughtUpSince time.Time
}

// Acknowledged returns the edits that a read of this agent's list must include. Call it before the read, so that an
// edit that arrives in between is part of the read.
func (r *Replica) Acknowledged() Acknowledged {
	acks := &r.acks
	acks.mu.Lock()
	defer acks.mu.Unlock()
	if acks.missing.id > 0 && !r.isStillPending(&acks.missing) {
		acks.missing = missingEdit{}
	}
	if acks.missing.id == 0 {
		acks.newest = min(acks.newest, r.list.State()) // the list may have been replaced by a shorter one
		return Acknowledged{Edits: acks.edits, State: acks.newest}
	}
	name := r.ownName()
	detail := fmt.Sprintf("the node list of %s lacks change %d, which %[1]s has confirmed", name, acks.missing.id)
	missing := awa.NewCondition(awa.OldList, name, detail, "ask another agent, or check the log of "+name)
	return Acknowledged{Edits: acks.edits, State: acks.newest, Missing: missing}
}

// acknowledge records an edit whose success is about to be reported to a client.
func (r *Replica) acknowledge(id uint64, key string) {
	m := r.list.Meta()
	arrived := r.hasChange(id, key)
	acks := &r.acks
	acks.mu.Lock()
	defer acks.mu.Unlock()
	acks.edits++
	acks.newest = max(acks.newest, id)
	if arrived {
		return
	}
	awaited := acks.missing
	if id >= awaited.id || !r.isOwnHistory(awaited.cluster, awaited.history) {
		awaited = missingEdit{id: id, key: key, cluster: m.Cluster, history: m.History}
	}
	awaited.at = time.Now()
	awaited.caughtUpSince = time.Time{}
	acks.missing = awaited
}

// hasChange reports whether the list has the change with the given id and idempotency key. The key matters because a
// diverged list has a different change with the same id.
func (r *Replica) hasChange(id uint64, key string) bool {
	changes, err := r.list.Changes(id-1, 1)
	return err == nil && len(changes) == 1 && changes[0].Key == key
}

// isStillPending reports whether the local list lacks an acknowledged edit that may still arrive. The edit can't arrive
// if this agent has switched to another history, or if the voters have lost the edit. A new or deposed leader can lack
// the edit for a moment, so it counts as lost only after the leader has had nothing new for Timing.EditTimeout.
func (r *Replica) isStillPending(edit *missingEdit) bool {
	if !r.isOwnHistory(edit.cluster, edit.history) || r.hasChange(edit.id, edit.key) {
		return false
	}
	caughtUp, at := r.isCaughtUp()
	switch {
	case !caughtUp, !at.After(edit.at):
		edit.caughtUpSince = time.Time{}
	case edit.caughtUpSince.IsZero():
		edit.caughtUpSince = at
	case at.Sub(edit.caughtUpSince) >= r.cfg.Timing.EditTimeout:
		return false
	}
	return true
}

// isCaughtUp reports whether this agent has all of the leader's changes. at is when this agent last learned how far the
// leader's list goes.
func (r *Replica) isCaughtUp() (caughtUp bool, at time.Time) {
	if r.IsLeader() {
		return true, time.Now()
	}
	theirs := r.peer(r.Leader()).list
	isKnown := r.isOwnHistory(theirs.cluster, theirs.history)
	caughtUp = isKnown && theirs.State <= r.list.State() && r.compareLists(theirs) == ""
	return caughtUp, theirs.at
}
