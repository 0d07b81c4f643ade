package store

import (
	"fmt"

	"are-we-alive/pkg/awa"
)

// Decide applies entries of the voters' log to the list, in order, and returns each outcome. An entry
// up to the applied index is a replay: it changes nothing and has the zero outcome. If an edit has the
// key of one of the last awa.KeyWindow changes, it gets that change's outcome if it is the same edit,
// and awa.ErrKeyReused otherwise. An error means that nothing was done, because the disk failed or the
// file has no list yet (awa.ErrNotJoined).
func (s *Store) Decide(entries []awa.Entry) ([]awa.Outcome, error) {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	if s.meta.Cluster == "" {
		return nil, s.notJoined()
	}
	m := s.meta
	d := s.list.Draft()
	outcomes := make([]awa.Outcome, len(entries))
	for i, e := range entries {
		if e.Index <= m.Index {
			continue
		}
		m.Index, m.Term = e.Index, e.Term
		outcome, err := s.decide(d, e)
		if err != nil {
			return nil, err
		}
		outcomes[i] = outcome
	}
	m.State = d.State()
	if len(d.Changes()) == 0 { // the applied index alone is not worth a transaction
		s.mu.Lock()
		defer s.mu.Unlock()
		s.meta = m
		return outcomes, nil
	}
	return outcomes, s.commit(s.list, d, m)
}

// decide adds the edit's change, if any, to the draft. The error reports disk failures; a refusal is
// in the outcome.
func (s *Store) decide(d *awa.Draft, e awa.Entry) (awa.Outcome, error) {
	edit, err := e.Parse()
	if err != nil {
		return awa.Outcome{Err: err}, nil
	}
	id, repeated := d.Repeated(e.Edit.Key)
	if !repeated {
		c, n, err := d.DecideParsed(edit, e.Index, e.Term)
		return awa.Outcome{Change: c, Node: n, Err: err}, nil
	}
	c, err := s.change(d, id)
	if err != nil {
		return awa.Outcome{}, err
	}
	if !edit.Made(c) {
		return awa.Outcome{Err: awa.Faultf(awa.ErrKeyReused, "the Idempotency-Key %s was used for change %d, so "+
			"nothing was changed: use a new key for each change", e.Edit.Key, id)}, nil
	}
	n, _, _, err := c.Node()
	return awa.Outcome{Change: c, Node: n}, err
}

// change returns a change of the draft or of the list under it.
func (s *Store) change(d *awa.Draft, id uint64) (awa.Change, error) {
	if changes := d.Changes(); len(changes) > 0 && id >= changes[0].ID {
		return changes[id-changes[0].ID], nil
	}
	stored, err := s.changesBetween(id-1, id)
	if err != nil {
		return awa.Change{}, err
	}
	return stored[0], nil
}

// changesBetween returns the changes after since, up to a state that the list has reached.
func (s *Store) changesBetween(since, state uint64) ([]awa.Change, error) {
	changes, err := s.read(since, func(read, _ int) bool { return since+uint64(read) < state })
	last := since + uint64(len(changes))
	if err == nil && last < state {
		return nil, s.wrap("read", damage("change %d is missing", last+1))
	}
	return changes, err
}

// Apply adds changes that were decided elsewhere, in one transaction. It skips changes that the list
// already has, and returns a Fault with awa.ErrDamaged if they differ. It returns awa.ErrGap if a
// change does not follow the current state, or is new while Raft writes the list; the error of
// awa.Draft.Apply for an invalid change; and awa.ErrNotJoined for an empty file. After an error,
// nothing was applied.
func (s *Store) Apply(changes []awa.Change) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	if s.meta.Cluster == "" {
		return s.notJoined()
	}
	d := s.list.Draft()
	for _, c := range changes {
		if c.ID == 0 || c.ID > d.State() {
			if err := d.Apply(c); err != nil {
				return fmt.Errorf("apply change %d: %w", c.ID, err)
			}
			continue
		}
		stored, err := s.change(d, c.ID)
		if err != nil {
			return err
		}
		if !stored.Same(c) {
			return awa.Faultf(awa.ErrDamaged, "the lists differ: change %d is %s %s here and %s %s there: empty one "+
				"agent and let it join again", c.ID, stored.Action, stored.Data, c.Action, c.Data)
		}
	}
	switch {
	case len(d.Changes()) == 0:
		return nil
	case s.meta.Index > 0:
		return awa.Faultf(awa.ErrGap, "a voter gets change %d by Raft", d.Changes()[0].ID)
	}
	return s.commit(s.list, d, s.meta)
}

func (s *Store) notJoined() error {
	return awa.Faultf(awa.ErrNotJoined, "%s has no node list yet: create a cluster or join one first", s.path)
}
