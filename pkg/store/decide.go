package store

import (
	"encoding/json"
	"fmt"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// Decide brings entries of the voters' log into the list, in their order, and
// returns the outcome of each. An
// entry up to the applied index is a replay and changes nothing: nobody waits
// for its outcome, which is the zero one. An edit with the key of one of the
// last awa.KeyWindow changes has the outcome of that one if it is the same
// edit, and otherwise is refused with awa.ErrKeyReused. An error means that the disk failed,
// or that the file has no list yet (awa.ErrNotJoined): nothing was done.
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

// decide adds the change that comes of an edit to the draft, if any does. An
// error is the disk's; a refusal is in the outcome.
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

// held returns at least one and at most so many of the changes after a state, which the list holds.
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

// Apply adds changes that were decided elsewhere, in one transaction. It writes only while this agent has no part
// in Raft, which else brings them. Those
// that are held already are skipped, after a look at whether they are the
// same; if not, the error is a Fault with awa.ErrDamaged. A change that does
// not follow the state returns awa.ErrGap, one that can't belong to this list
// the error of awa.Draft.Apply, an empty file awa.ErrNotJoined. After any
// error nothing was applied.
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

// Init makes an empty file hold the list of a cluster: none yet at a
// bootstrap, or all changes from the first at a join or a restore. It fails
// when the file has a cluster already, and as Apply does.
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

// commit writes a draft and the meta that goes with it. A draft without
// changes needs no transaction: the applied index alone is not worth one.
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

// putChanges writes the changes that lead to a state, if any, moves high to the highest
// place of theirs, and returns the digest of the list at that state. The change before
// them must be there.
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

// putAfter writes changes that follow the digest of a list, and returns that of the list with them.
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
