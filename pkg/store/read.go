package store

import (
	"bytes"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// PageBytes is the approximate limit on the bytes that Page returns. The last change may exceed the
// limit; it has at most about 2 * awa.MaxData bytes.
const PageBytes = 4 << 10

// changeBytes is the size of a change without its strings: the numbers and the digest.
const changeBytes = 32

// releaseAfter is how many bytes of changes are read before the mapped memory is released. Short
// changes take up to three times as much space in the file.
const releaseAfter = 2 << 20

// Changes returns up to limit changes with an id above since, in order. A limit of 0 means no limit.
func (s *Store) Changes(since uint64, limit int) ([]awa.Change, error) {
	return s.read(since, func(read, _ int) bool { return limit <= 0 || read < limit })
}

// Page returns the first changes with an id above since, in order, up to limit changes or about
// PageBytes. The result is empty only if there are none or limit is 0. The read transaction ends
// before Page returns, so a slow consumer blocks no writes.
func (s *Store) Page(since uint64, limit int) ([]awa.Change, error) {
	return s.read(since, func(read, size int) bool { return read < limit && size < PageBytes })
}

// read returns changes for as long as more, called with the count and size so far, returns true. It
// verifies each digest, and returns a Fault with awa.ErrDamaged if the disk has altered a change since
// Open.
func (s *Store) read(since uint64, more func(read, size int) bool) ([]awa.Change, error) {
	var changes []awa.Change
	if since+1 == 0 {
		return nil, nil
	}
	var at awa.Digest
	size := 0
	err := s.view(func(tx *bolt.Tx) error {
		c := in(tx, bucketChanges).Cursor()
		for k, v := c.Seek(idKey(since + 1)); k != nil && more(len(changes), size); k, v = c.Next() {
			id, err := parseIDKey(k)
			if err != nil {
				return err
			}
			if len(changes) == 0 {
				if at, err = digestAt(tx, clusterOf(tx), id-1); err != nil {
					return err
				}
			}
			change, digest, err := decodeChange(id, v)
			if err != nil {
				return err
			}
			if at = at.Next(change); digest != at {
				return damage("change %d is not what was written: its digest differs", id)
			}
			changes = append(changes, change)
			size += sizeOf(change)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if s.reads.Add(int64(size)) > releaseAfter {
		s.reads.Store(0)
		s.release()
	}
	return changes, nil
}

// sizeOf returns about how many bytes a change takes.
func sizeOf(c awa.Change) int { return len(c.Data) + len(c.Key) + len(c.Asked) + changeBytes }

// DigestAt returns the list's digest at a state, and whether the list has reached that state.
func (s *Store) DigestAt(state uint64) (d awa.Digest, held bool, err error) {
	if now := s.Position(); state == now.State {
		return now.Digest, true, nil
	}
	err = s.view(func(tx *bolt.Tx) (err error) {
		if last, _ := in(tx, bucketChanges).Cursor().Last(); state > 0 && bytes.Compare(last, idKey(state)) < 0 {
			return nil
		}
		d, err = digestAt(tx, clusterOf(tx), state)
		held = err == nil
		return err
	})
	return d, held, err
}

// NodeSet returns a consistent in-memory view of the nodes, cluster, history and state. As with Nodes,
// the caller must not modify it.
func (s *Store) NodeSet() awa.NodeSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes == nil {
		s.nodes = s.list.Nodes()
	}
	return awa.NodeSet{Cluster: s.meta.Cluster, History: s.meta.History, State: s.list.State(), Nodes: s.nodes}
}
