package store

import (
	"encoding/json"
	"fmt"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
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
	m, d := s.meta, s.list.Draft()
	outcomes := make([]awa.Outcome, len(entries))
	for i, e := range entries {
		if e.Index <= m.Index {
			continue
		}
		m.Index, m.Term = e.Index, e.Term
		var err error
		if outcomes[i], err = s.decide(d, e); err != nil {
			return nil, err
		}
	}
	m.State = d.State()
	return outcomes, s.commit(d, m)
}

// decide adds the edit's change, if any, to the draft. The error reports disk failures; a refusal is
// in the outcome.
func (s *Store) decide(d *awa.Draft, e awa.Entry) (awa.Outcome, error) {
	edit, err := e.Parse()
	if err != nil {
		return awa.Outcome{Err: err}, nil
	}
	if id, ok := d.Repeated(e.Edit.Key); ok {
		o, err := s.outcome(d, id)
		if err == nil && !edit.Made(o.Change) {
			o = awa.Outcome{Err: awa.Faultf(awa.ErrKeyReused, "the Idempotency-Key %s was used for change %d, so "+
				"nothing was changed: use a new key for each change", e.Edit.Key, id)}
		}
		return o, err
	}
	c, n, err := d.DecideParsed(edit, e.Index, e.Term)
	return awa.Outcome{Change: c, Node: n, Err: err}, nil
}

func (s *Store) outcome(d *awa.Draft, id uint64) (awa.Outcome, error) {
	c, err := s.change(d, id)
	if err != nil {
		return awa.Outcome{}, err
	}
	n, _, _, err := c.Node()
	return awa.Outcome{Change: c, Node: n}, err
}

// change returns a change of the draft or of the list under it.
func (s *Store) change(d *awa.Draft, id uint64) (awa.Change, error) {
	if changes := d.Changes(); len(changes) > 0 && id >= changes[0].ID {
		return changes[id-changes[0].ID], nil
	}
	held, err := s.held(id-1, 1)
	if err != nil {
		return awa.Change{}, err
	}
	return held[0], nil
}

// held returns between one and most changes after since. The list must have at least one.
func (s *Store) held(since uint64, most int) ([]awa.Change, error) {
	changes, err := s.Changes(since, most)
	if err != nil {
		return nil, err
	}
	if len(changes) == 0 {
		return nil, s.wrap("read", damage("change %d is missing", since+1))
	}
	return changes, nil
}

// Apply adds changes that were decided elsewhere, in one transaction. It skips changes that the list
// already has, and returns a Fault with awa.ErrDamaged if they differ. It returns awa.ErrGap if a
// change does not follow the current state, or is new while Raft writes the list; the error of
// awa.Draft.Apply for an invalid change; and awa.ErrNotJoined for an empty file. After an error,
// nothing was applied.
func (s *Store) Apply(changes []awa.Change) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	d := s.list.Draft()
	if s.meta.Cluster == "" {
		return s.notJoined()
	}
	if err := s.apply(d, changes); err != nil {
		return err
	}
	if s.meta.Index > 0 && len(d.Changes()) > 0 {
		return awa.Faultf(awa.ErrGap, "a voter gets change %d by Raft", d.Changes()[0].ID)
	}
	return s.commit(d, s.meta)
}

// apply adds changes to a draft.
func (s *Store) apply(d *awa.Draft, changes []awa.Change) error {
	for _, c := range changes {
		if c.ID != 0 && c.ID <= d.State() {
			held, err := s.change(d, c.ID)
			if err != nil {
				return err
			}
			if !held.Same(c) {
				return awa.Faultf(awa.ErrDamaged, "the lists differ: change %d is %s %s here and %s %s there: empty one "+
					"agent and let it join again", c.ID, held.Action, held.Data, c.Action, c.Data)
			}
			continue
		}
		if err := d.Apply(c); err != nil {
			return fmt.Errorf("apply change %d: %w", c.ID, err)
		}
	}
	return nil
}

// Init writes a cluster's list to an empty file: no changes for a bootstrap, or the changes from id 1
// for a join or restore. It fails if the file already has a cluster, and otherwise like Apply.
func (s *Store) Init(set awa.ChangeSet) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	m, d := s.meta, s.list.Draft()
	switch {
	case m.Cluster != "":
		return awa.Faultf(awa.ErrOtherCluster, "%s already has the node list of cluster %s: move it away first", s.path,
			m.Cluster)
	case set.Cluster == "" || set.History == awa.History{}:
		return awa.Faultf(awa.ErrBadInput, "a node list needs the id of its cluster and a history")
	}
	m.Cluster, m.History, m.Fork, m.Epoch = set.Cluster, set.History, set.Fork, set.History.Epoch
	if err := s.apply(d, set.Changes); err != nil {
		return err
	}
	return s.save(d, m)
}

// commit writes a draft and its meta. A draft without changes is not written, because the applied
// index alone is not worth a transaction.
func (s *Store) commit(d *awa.Draft, m awa.Meta) error {
	if len(d.Changes()) == 0 {
		s.publish(d, m, s.digest)
		return nil
	}
	return s.save(d, m)
}

func (s *Store) save(d *awa.Draft, m awa.Meta) error {
	high, digest := s.high, awa.Digest{}
	err := s.update(func(tx *bolt.Tx) (err error) {
		if digest, err = putChanges(tx, m.Cluster, d.State(), d.Changes(), &high); err != nil {
			return err
		}
		if err := putTouched(tx, d); err != nil {
			return err
		}
		return putMeta(tx, m, d.Head(), high)
	})
	if err == nil {
		s.high = high
		s.publish(d, m, digest)
	}
	return err
}

// putChanges writes the changes that end at state, advances high to their highest Raft position, and
// returns the digest at state. The preceding change must already be stored.
func putChanges(tx *bolt.Tx, cluster string, state uint64, changes []awa.Change, high *place) (awa.Digest, error) {
	digest, err := digestAt(tx, cluster, state-uint64(len(changes)))
	if err != nil {
		return digest, err
	}
	for _, c := range changes {
		*high = high.max(c.Index, c.Term)
	}
	return putAfter(tx, digest, changes)
}

// putAfter appends changes to the list with the given digest and returns the new digest.
func putAfter(tx *bolt.Tx, digest awa.Digest, changes []awa.Change) (awa.Digest, error) {
	b := in(tx, bucketChanges)
	b.FillPercent = appendFill
	for _, c := range changes {
		digest = digest.Next(c)
		value, err := encodeChange(c, digest)
		if err != nil {
			return digest, err
		}
		if err := b.Put(idKey(c.ID), value); err != nil {
			return digest, err
		}
	}
	return digest, nil
}

// putTouched writes the nodes that a draft touches.
func putTouched(tx *bolt.Tx, d *awa.Draft) error {
	return d.Touched(func(id uint64, n *awa.Node) error {
		if n == nil {
			return in(tx, bucketNodes).Delete(idKey(id))
		}
		return putNode(tx, *n)
	})
}

func putNode(tx *bolt.Tx, n awa.Node) error {
	value, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return in(tx, bucketNodes).Put(idKey(n.ID), value)
}

func (s *Store) notJoined() error {
	return awa.Faultf(awa.ErrNotJoined, "%s has no node list yet: create a cluster or join one first", s.path)
}
