package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// Each list has one writer. On a voter it is Raft: Meta.Index is the last log entry applied, and
// Decide continues from there. On other agents Meta.Index is 0, and Apply writes the changes that they
// fetch. Restore and SetPlace switch between the two writers.

// Init writes a cluster's list to an empty file: no changes for a bootstrap, or the changes from id 1
// for a join or restore. It fails if the file already has a cluster, and otherwise like Apply.
func (s *Store) Init(set awa.ChangeSet) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	m := s.meta
	switch {
	case m.Cluster != "":
		return awa.Faultf(awa.ErrOtherCluster, "%s already has the node list of cluster %s: move it away first", s.path,
			m.Cluster)
	case set.Cluster == "" || set.History == awa.History{}:
		return awa.Faultf(awa.ErrBadInput, "a node list needs the id of its cluster and a history")
	}
	m.Cluster = set.Cluster
	m.History = set.History
	m.Fork = set.Fork
	m.Epoch = set.History.Epoch
	return s.rewrite(set.Changes, m)
}

// SetPlace stores the last applied Raft position and the voters. 0, 0 means that this agent has no log.
func (s *Store) SetPlace(index, term uint64, voters awa.VoterSet) error {
	return s.setMeta(func(m *awa.Meta) bool {
		mustWrite := index > 0 || m.Index > 0 || m.Voters.Index != voters.Index
		m.Index, m.Term = index, term
		m.Voters = voters
		m.State = 0
		if index > 0 {
			m.State = s.list.State()
		}
		return mustWrite
	})
}

// Restore atomically replaces the list with a snapshot taken at index and term, and saves the changes that
// this drops to a file. If the list already continues the snapshot with later changes from other agents,
// it is kept, so that it never moves backward. After an error the list is unchanged.
func (s *Store) Restore(changes []awa.Change, index, term uint64) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	if s.meta.Cluster == "" {
		return s.notJoined()
	}
	m := s.meta
	m.Index, m.Term = index, term
	m.State = uint64(len(changes))
	if state := s.list.State(); state > m.State {
		stored, err := s.changesBetween(0, state)
		damaged := errors.Is(err, awa.ErrDamaged) // the snapshot repairs a damaged list
		if err != nil && !damaged {
			return err
		}
		if !damaged && continuesSnapshot(stored, changes, index) {
			last := stored[state-1]
			m.Index, m.Term = last.Index, last.Term
			m.State = state
			return s.commit(s.list, s.list.Draft(), m)
		}
	}
	return s.replace(changes, m, "the leader sent a node list that lacks these changes")
}

// continuesSnapshot reports whether list starts with the changes of a snapshot taken at index, and ends after that
// index. list must be longer than snapshot.
func continuesSnapshot(list, snapshot []awa.Change, index uint64) bool {
	last := list[len(list)-1]
	return last.Index > index && slices.EqualFunc(list[:len(snapshot)], snapshot, awa.Change.Same)
}

// Rebase drops all changes after state, which the list must have reached, and saves them to a file with
// the reason why. It assigns the rest to the cluster, history, fork and voters of to. state need not be
// the fork. Raft then no longer writes the list. The cluster can change only at state 0. Rebase returns
// awa.ErrConflict unless the list is at from, so that it drops no change that the caller has not seen.
func (s *Store) Rebase(from, state uint64, to awa.Meta, why string) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	m := s.meta
	keepsOtherClustersChanges := to.Cluster != m.Cluster && state != 0
	targetIncomplete := to.Cluster == "" || to.History == awa.History{}
	switch {
	case m.Cluster == "":
		return s.notJoined()
	case from != s.list.State():
		return awa.Faultf(awa.ErrConflict, "the list is at change %d, and not at change %d any "+
			"more: nothing was dropped", s.list.State(), from)
	case state > s.list.State(), keepsOtherClustersChanges, targetIncomplete:
		return awa.Faultf(awa.ErrBadInput, "the list of cluster %s at change %d can't switch to cluster %s and "+
			"history %s at change %d", m.Cluster, s.list.State(), to.Cluster, to.History, state)
	}
	if to.Cluster != m.Cluster {
		m.Epoch = 0
	}
	m.Epoch = max(m.Epoch, to.History.Epoch)
	m.Cluster = to.Cluster
	m.History = to.History
	m.Fork = to.Fork
	m.Voters = to.Voters
	m.Index, m.Term, m.State = 0, 0, 0 // Raft no longer writes the list
	kept, err := s.changesBetween(0, state)
	if err != nil {
		return err
	}
	return s.replace(kept, m, why)
}

// SetEpoch stores epoch if it is the highest seen so far.
func (s *Store) SetEpoch(epoch uint64) error {
	return s.setMeta(func(m *awa.Meta) bool {
		higher := epoch > m.Epoch
		m.Epoch = epoch
		return higher
	})
}

// SetVoters stores v, which must be committed, as far as it is newer than the stored set.
func (s *Store) SetVoters(v awa.VoterSet) error {
	v.UIDs = slices.Clone(v.UIDs)
	return s.setMeta(func(m *awa.Meta) bool {
		before := m.Voters
		m.Voters = before.Merge(v)
		return m.Voters.Mark() != before.Mark() || m.Voters.Index != before.Index
	})
}

// setMeta calls f with a copy of the meta, and writes the copy if f returns true.
func (s *Store) setMeta(f func(m *awa.Meta) bool) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	m := s.meta
	changed := f(&m)
	if !changed {
		return nil
	}
	return s.commit(s.list, s.list.Draft(), m)
}

// cut drops the changes after a state without saving them, because Raft makes them again. The caller holds deciding.
func (s *Store) cut(state uint64, m awa.Meta) error {
	kept, err := s.changesBetween(0, state)
	if err != nil {
		return err
	}
	return s.rewrite(kept, m)
}

// rewrite makes changes, from id 1, the file's list. If that may lose a change, use replace. The caller holds deciding.
func (s *Store) rewrite(changes []awa.Change, m awa.Meta) error {
	list := awa.NewList()
	d := list.Draft()
	for _, c := range changes {
		if err := d.Apply(c); err != nil {
			return fmt.Errorf("apply change %d: %w", c.ID, err)
		}
	}
	return s.commit(list, d, m)
}

// commit writes a draft and m in one transaction, and then publishes them. list is the list under d:
// either s.list, or an empty list that replaces it. The caller holds deciding.
func (s *Store) commit(list *awa.List, d *awa.Draft, m awa.Meta) error {
	replaces := list != s.list
	digest := s.digest
	high := s.high
	for _, c := range d.Changes() {
		high = high.max(c.Index, c.Term)
	}
	err := s.update(func(tx *bolt.Tx) (err error) {
		if replaces {
			digest = awa.FirstDigest(m.Cluster)
			if err := deleteIDs(bucketOf(tx, bucketChanges), d.State()+1, math.MaxUint64); err != nil {
				return err
			}
			if _, err := resetBucket(tx, bucketNodes); err != nil {
				return err
			}
		}
		digest, err = putChanges(tx, digest, d.Changes())
		if err != nil {
			return err
		}
		if err := putNodes(bucketOf(tx, bucketNodes), d); err != nil {
			return err
		}
		return putMeta(tx, m, d.Head(), high)
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if replaces || d.TouchesAgents() {
		s.agents = nil
	}
	d.Commit()
	s.list = list
	s.meta = m
	s.digest = digest
	s.high = high
	if replaces || len(d.Changes()) > 0 {
		s.nodes = nil
		s.wake()
	}
	return nil
}

// putNodes writes the nodes that a draft touches.
func putNodes(b *bolt.Bucket, d *awa.Draft) error {
	return d.Touched(func(id uint64, n *awa.Node) error {
		if n == nil {
			return b.Delete(idKey(id))
		}
		value, err := json.Marshal(n)
		if err != nil {
			return err
		}
		return b.Put(idKey(id), value)
	})
}
