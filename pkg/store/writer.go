package store

import (
	"errors"
	"fmt"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// Each list has one writer. On a voter it is Raft: Meta.Index is the last log entry applied, and
// Decide continues from there. On other agents Meta.Index is 0, and Apply writes the changes that they
// fetch. Restore and SetPlace switch between the two writers.

// pageSize is how many changes are read at a time.
const pageSize = 1024

// SetPlace stores the last applied Raft position and the voters. 0, 0 means that this agent has no log.
func (s *Store) SetPlace(index, term uint64, voters awa.VoterSet) error {
	return s.setMeta(func(m *awa.Meta) bool {
		had := m.Index > 0 || m.Voters.Index != voters.Index
		m.Index, m.Term, m.State, m.Voters = index, term, 0, voters
		if index > 0 {
			m.State = s.list.State()
		}
		return had || index > 0
	})
}

// Restore atomically replaces the list with a snapshot taken at index and term. If the list already
// continues the snapshot with later changes from other agents, it is kept, so that it never moves
// backward. After an error the list is unchanged.
func (s *Store) Restore(changes []awa.Change, index, term uint64) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	if s.meta.Cluster == "" {
		return s.notJoined()
	}
	list := awa.NewList()
	d := list.Draft()
	for _, c := range changes {
		if err := d.Apply(c); err != nil {
			return fmt.Errorf("apply change %d: %w", c.ID, err)
		}
	}
	m := s.meta
	if last, err := s.beyond(changes); err != nil {
		return err
	} else if last.Index > index {
		m.Index, m.Term, m.State = last.Index, last.Term, last.ID
		return s.saveMeta(m)
	}
	m.Index, m.Term, m.State = index, term, d.State()
	return s.replace(list, d, m)
}

// beyond returns the list's last change if changes is a proper prefix of the list, and otherwise the
// zero Change.
func (s *Store) beyond(changes []awa.Change) (awa.Change, error) {
	d := s.list.Draft()
	if d.State() <= uint64(len(changes)) {
		return awa.Change{}, nil
	}
	if err := s.apply(d, changes); errors.Is(err, awa.ErrDamaged) {
		return awa.Change{}, nil // the lists differ
	} else if err != nil {
		return awa.Change{}, err
	}
	return s.change(d, d.State())
}

// Rebase drops all changes after state, which the list must have reached, and assigns the rest to
// the cluster, history, fork and voters of to. state need not be the fork. Raft then no longer writes
// the list. The cluster can change only at state 0. Rebase returns awa.ErrConflict unless the list is
// at from, so that it drops no change that the caller has not seen.
func (s *Store) Rebase(from, state uint64, to awa.Meta) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	m, cluster, h := s.meta, to.Cluster, to.History
	switch {
	case m.Cluster == "":
		return s.notJoined()
	case from != s.list.State():
		return awa.Faultf(awa.ErrConflict, "the list is at change %d, and not at change %d any "+
			"more: nothing was dropped", s.list.State(), from)
	case state > s.list.State() || cluster != m.Cluster && state != 0 || cluster == "" || h == awa.History{}:
		return awa.Faultf(awa.ErrBadInput, "the list of cluster %s at change %d can't switch to cluster %s and "+
			"history %s at change %d", m.Cluster, s.list.State(), cluster, h, state)
	}
	if cluster != m.Cluster {
		m.Epoch = 0
	}
	m.Cluster, m.History, m.Fork, m.Epoch = cluster, h, to.Fork, max(m.Epoch, h.Epoch)
	m.Index, m.Term, m.State, m.Voters = 0, 0, 0, to.Voters
	return s.cut(state, m)
}

// cut drops all changes after a state. The caller holds deciding.
func (s *Store) cut(state uint64, m awa.Meta) error {
	list := awa.NewList()
	for list.State() < state {
		changes, err := s.held(list.State(), int(min(pageSize, state-list.State())))
		if err != nil {
			return err
		}
		d := list.Draft()
		for _, c := range changes {
			if err := d.Apply(c); err != nil {
				return err
			}
		}
		d.Commit()
	}
	return s.replace(list, list.Draft(), m)
}

// replace makes list, plus its draft d, the file's list, and drops the stored changes after list. The
// caller holds deciding.
func (s *Store) replace(list *awa.List, d *awa.Draft, m awa.Meta) error {
	high, digest := s.high, awa.Digest{}
	err := s.update(func(tx *bolt.Tx) (err error) {
		changes := in(tx, bucketChanges)
		for id := list.State() + 1; id <= s.list.State(); id++ {
			if err := changes.Delete(idKey(id)); err != nil {
				return err
			}
		}
		if digest, err = putChanges(tx, m.Cluster, d.State(), d.Changes(), &high); err != nil {
			return err
		}
		if _, err := emptied(tx, bucketNodes); err != nil {
			return err
		}
		for _, n := range list.Nodes() {
			if err := putNode(tx, n); err != nil {
				return err
			}
		}
		if err := putTouched(tx, d); err != nil {
			return err
		}
		return putMeta(tx, m, d.Head(), high)
	})
	if err != nil {
		return err
	}
	d.Commit()
	s.high = high
	s.mu.Lock()
	defer s.mu.Unlock()
	s.meta, s.list, s.digest, s.nodes = m, list, digest, nil
	if !s.closed {
		close(s.moved)
		s.moved = make(chan struct{})
	}
	return nil
}

// SetEpoch stores epoch if it is the highest seen so far.
func (s *Store) SetEpoch(epoch uint64) error {
	return s.setMeta(func(m *awa.Meta) bool {
		higher := epoch > m.Epoch
		m.Epoch = max(m.Epoch, epoch)
		return higher
	})
}
