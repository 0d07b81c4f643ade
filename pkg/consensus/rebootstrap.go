package consensus

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// Raft's log is rebuilt from the list when only the list is intact: after recover, and on a sole voter
// whose log or snapshot is lost or older than other agents' lists.

// Recover makes this agent the sole voter of a new history, which keeps the list and records the fork.
// The agent must be stopped. epoch must be higher than every known epoch of this cluster. Set doubtful
// if other voters may still be running (see awa.History.Doubtful).
func Recover(list List, dir string, epoch uint64, doubtful bool) (awa.History, error) {
	m := list.Meta()
	if m.Cluster == "" {
		return awa.History{}, awa.NotJoined("")
	}
	h := awa.NewHistory(awa.History{Epoch: max(epoch, m.Epoch+1) - 1})
	if doubtful {
		h = h.Doubtful(time.Now())
	}
	return h, Rebootstrap(list, dir, h)
}

// Recover is like the function Recover, but for a running agent. If the list changes concurrently, it
// does nothing and returns false.
func (c *Consensus) Recover() (done bool, err error) {
	var h awa.History
	err = c.restart(func() error {
		h, err = Recover(c.list, c.cfg.Dir, 0, false)
		return err
	})
	return h == c.list.Meta().History, err
}

// Rebootstrap rebuilds Raft's log from the whole list, with this agent as the sole voter. h may be a
// new history.
func Rebootstrap(list List, dir string, h awa.History) error {
	if err := TakeIn(list, dir); err != nil {
		return err
	}
	m := list.Meta()
	next, err := nextPlace(list)
	if err != nil {
		return err
	}
	next = next.behind(awa.Change{Index: m.Index, Term: m.Term})
	next.index = max(next.index, m.Voters.Index+1) // newer than any voter set that other agents know
	for at := uint64(0); at < list.State(); {
		changes, err := list.Changes(at, page)
		if err != nil {
			return err
		}
		for _, c := range changes {
			at, next = c.ID, next.behind(c)
		}
	}
	at := list.Position()
	err = keep(list, rebootstrapKey, snapshotHead{
		Version: snapshotPosition, Cluster: m.Cluster, History: h, State: at.State, Digest: at.Digest,
		Index: next.index, Term: next.term,
	})
	if err != nil {
		return err
	}
	return finishRebootstrap(list, dir)
}

// TakeIn applies the entries of Raft's log that the list lacks: an edit acknowledged just before a
// crash is only in the log. Raft must be stopped, and this agent must be or become the sole voter. If
// the list lacks nothing, TakeIn writes nothing, so that an agent can start on a full disk.
func TakeIn(list List, dir string) error {
	restoreNewest(list, dir)
	var entries []awa.Entry
	for index := list.Meta().Index + 1; ; index++ {
		var l raft.Log
		if err := (raftLog{disk: list}).GetLog(index, &l); errors.Is(err, raft.ErrLogNotFound) {
			break
		} else if err != nil {
			return err
		}
		if e, ok := decodeEntry(&l); ok && l.Type == raft.LogCommand {
			entries = append(entries, e)
		}
	}
	if len(entries) == 0 {
		return nil
	}
	_, err := list.Decide(entries)
	return err
}

// restoreNewest restores the newest snapshot, as Raft does at start, because the list's applied index
// on disk may be older than the snapshot. An unreadable snapshot is left to repair.
func restoreNewest(list List, dir string) {
	snaps, err := openSnapshots(list, dir)
	if err != nil || snaps.place().index <= list.Meta().Index {
		return
	}
	newest, _ := snaps.latest() // after an error, Open fails too
	if _, from, err := snaps.Open(newest.ID); err == nil {
		m := &fsm{list: list, voters: func(awa.VoterSet) {}, opened: snaps.last.Load}
		m.Restore(from)
	}
}

// finishRebootstrap completes the rebuild that Rebootstrap recorded, if any.
func finishRebootstrap(list List, dir string) error {
	head, err := load[snapshotHead](list, rebootstrapKey)
	if err != nil || head.Version == 0 {
		return err
	}
	if m := list.Meta(); m.History != head.History {
		fork := awa.Position{State: head.State, Digest: head.Digest}
		err := list.Rebase(head.State, head.State, m.Cluster, head.History, fork)
		if errors.Is(err, awa.ErrConflict) { // the list has changed since Rebootstrap
			return list.SetStable(rebootstrapKey, []byte(none))
		}
		if err != nil {
			return err
		}
	}
	if err := Forget(list, dir); err != nil {
		return err
	}
	if err := bootstrapLog(list, dir, head); err != nil {
		return err
	}
	// The dropped log no longer matters, because the new log covers the whole list.
	if err := errors.Join(list.SetStable(floorKey, make([]byte, 16)), list.SetStable(retiredKey, []byte(none))); err != nil {
		return err
	}
	return list.SetStable(rebootstrapKey, []byte(none))
}

// repair checks that Raft can start from the data on disk. If it can't, a sole voter rebuilds the log
// from its list. Any other agent drops the remains, and the leader resends everything.
func (c *Consensus) repair() error {
	snaps, err := openSnapshots(c.list, c.cfg.Dir)
	if err != nil {
		return err
	}
	if err := snaps.tidyFolder(c.cfg.Dir); err != nil {
		return err
	}
	why, err := c.whyUnusable(snaps)
	if err != nil || why == "" {
		return err
	}
	list := c.list
	m := list.Meta()
	if len(m.Voters.UIDs) == 1 && m.Voters.UIDs[0] == c.uid {
		c.log.Error("Raft's log or snapshot is damaged or missing: rebuilding it",
			"folder", c.cfg.Dir, "why", why, "state", list.State())
		return Rebootstrap(list, c.cfg.Dir, m.History)
	}
	c.log.Error("Raft's log or snapshot is damaged or missing: the leader resends it",
		"folder", c.cfg.Dir, "why", why)
	if err := c.setFloor(); err != nil {
		return err
	}
	if err := list.SetStable(retiredKey, []byte(none)); err != nil {
		return err
	}
	return c.dropNow()
}

// whyUnusable returns why Raft can't start from the data on disk, or "" if it can.
func (c *Consensus) whyUnusable(snaps *snapshotStore) (why string, err error) {
	newest, broken, err := snaps.newest(c.cfg.Dir)
	if err != nil {
		return "", err
	}
	first, last, err := c.list.LogBounds()
	if err != nil {
		return "", err
	}
	voters := c.list.Meta().Voters.UIDs
	switch {
	case broken != "":
		return broken, nil
	case newest == 0 && first > 1:
		return fmt.Sprintf("there is no snapshot, and the log begins with entry %d", first), nil
	case newest == 0 && last == 0 && len(voters) == 1 && voters[0] == c.uid:
		return "there is neither a snapshot nor a log", nil
	case first > newest+1:
		return fmt.Sprintf("the snapshot ends with entry %d, and the log begins with entry %d", newest, first), nil
	}
	return "", nil
}
