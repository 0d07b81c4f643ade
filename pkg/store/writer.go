package store

import (
	"errors"
	"fmt"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// Each list has one writer. On a voter that is its own Raft: Meta.Index is the place in Raft's log up to which the
// list has come, and Decide continues from there. On every other agent Meta.Index is 0, and Apply writes what the
// others send. Restore and SetPlace hand the list over from one to the other.

// pageSize is how many changes are read at a time.
const pageSize = 1024

// SetPlace writes up to which place in Raft's log the list has come: Decide keeps it in memory alone where no edit
// was made. 0 and 0 say that this agent has no log.
func (s *Store) SetPlace(index, term uint64) error {
	return s.setMeta(func(m *awa.Meta) bool {
		had := m.Index > 0
		m.Index, m.Term, m.State = index, term, 0
		if index > 0 {
			m.State = s.list.State()
		}
		return had || index > 0
	})
}

// Restore makes the list that of a snapshot, all at once. The snapshot is of a place in Raft's log. What others have sent
// that was decided after it stays, so that nobody sees the list go back. After an error the list is as it was.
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

// beyond returns the last change of the list if the list continues from the given changes, the zero Change if not.
func (s *Store) beyond(changes []awa.Change) (awa.Change, error) {
	d := s.list.Draft()
	if d.State() <= uint64(len(changes)) {
		return awa.Change{}, nil
	}
	if err := s.apply(d, changes); errors.Is(err, awa.ErrDamaged) {
		return awa.Change{}, nil // another list
	} else if err != nil {
		return awa.Change{}, err
	}
	return s.change(d, d.State())
}

// Rebase drops all changes after a state, which must be held, and makes what is
// left the list of a history of a cluster, at whose fork it may be or not. This agent
// has no part in that cluster's Raft then. The cluster can only be another one at state 0. It
// fails with awa.ErrConflict unless the list is at the state from, so that
// nothing is dropped that the caller does not know.
func (s *Store) Rebase(from, state uint64, cluster string, h awa.History, fork awa.Position) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	m := s.meta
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
	m.Cluster, m.History, m.Fork, m.Epoch = cluster, h, fork, max(m.Epoch, h.Epoch)
	m.Index, m.Term, m.State, m.Voters = 0, 0, 0, awa.VoterSet{}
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

// replace makes a list with its draft the one of the file: what the file holds after that list is dropped. The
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

// SetEpoch remembers the epoch of a history that was met, if it is the highest.
func (s *Store) SetEpoch(epoch uint64) error {
	return s.setMeta(func(m *awa.Meta) bool {
		higher := epoch > m.Epoch
		m.Epoch = max(m.Epoch, epoch)
		return higher
	})
}
