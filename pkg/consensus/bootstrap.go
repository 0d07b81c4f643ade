package consensus

import (
	"errors"
	"fmt"
	"os"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// Bootstrap creates a cluster with an empty list and this agent as the sole voter. The data directory
// must not have a list.
func Bootstrap(list List, dir string) error {
	return BootstrapFrom(list, dir, awa.ChangeSet{Cluster: awa.NewUID(), History: awa.NewHistory(awa.History{})})
}

// BootstrapFrom writes a list to an empty data directory and makes this agent the sole voter. It
// writes the list last, so that after a power failure the directory still counts as empty.
func BootstrapFrom(list List, dir string, set awa.ChangeSet) error {
	if m := list.Meta(); m.Cluster != "" {
		return fmt.Errorf("the data directory already has the node list of cluster %s", m.Cluster)
	}
	next, err := nextPlace(list)
	if err != nil {
		return err
	}
	if err := Forget(list, dir); err != nil {
		return err
	}
	for _, c := range set.Changes {
		next = next.behind(c)
	}
	head := snapshotHead{
		Version: snapshotPosition, Cluster: set.Cluster, History: set.History, State: uint64(len(set.Changes)),
		Digest: awa.DigestOf(set.Cluster, set.Changes), Index: next.index, Term: next.term,
	}
	err = bootstrapLog(list, dir, head)
	if err == nil {
		err = list.Init(set)
	}
	if err != nil {
		return errors.Join(err, Forget(list, dir))
	}
	return nil
}

// nextPlace returns a place after the last entry of Raft's log, in a new term.
func nextPlace(list List) (place, error) {
	term, err := raftLog{disk: list}.GetUint64([]byte("CurrentTerm"))
	if err != nil && !errors.Is(err, errNotFound) {
		return place{}, err
	}
	_, last, err := list.LogBounds()
	return place{term + 1, last + 1}, err
}

// behind returns p, advanced if necessary so that its term and index are higher than c's.
func (p place) behind(c awa.Change) place {
	return place{max(p.term, c.Term+1), max(p.index, c.Index+1)}
}

// bootstrapLog creates Raft's log with a snapshot, and this agent as the only voter.
// There must be no log.
func bootstrapLog(list List, dir string, head snapshotHead) error {
	uid := list.Meta().UID
	config := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(uid), Address: raft.ServerAddress(uid)}}}
	snaps, err := openSnapshots(list, dir)
	if err != nil {
		return err
	}
	_, trans := raft.NewInmemTransport("")
	sink, err := snaps.Create(raft.SnapshotVersionMax, head.Index, head.Term, config, head.Index, trans)
	if err != nil {
		return fmt.Errorf("write the first snapshot: %w", err)
	}
	if err := (&snapshot{head}).Persist(sink); err != nil {
		return fmt.Errorf("write the first snapshot: %w", err)
	}
	return list.SetStable("CurrentTerm", bigEndian(head.Term))
}

// Forget drops Raft's log and snapshots. Raft must be stopped. Join calls it so that the remains of an
// interrupted bootstrap can't make the agent lead the list that it joins.
func Forget(list List, dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return list.ClearLog()
}
