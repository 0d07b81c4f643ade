package store

import (
	"bytes"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// upgrade converts a formatPlain file to format: it translates each change and adds its digest, and
// adds checksums to Raft's entries and values. It is safe to repeat after a crash, because rewriting a
// change has the same result. The checksums can't be told apart from the values, so they are written
// last, in one transaction with the version.
func (s *Store) upgrade() error {
	var t awa.Translator
	s.digest = awa.FirstDigest(s.meta.Cluster)
	for at, more := uint64(0), true; more; {
		err := s.update(func(tx *bolt.Tx) error {
			changes, err := readPlain(tx, at)
			if err != nil {
				return err
			}
			for i, c := range changes {
				changes[i] = t.Translate(c)
			}
			at += uint64(len(changes))
			if s.digest, err = putAfter(tx, s.digest, changes); err != nil {
				return err
			}
			if more = at < s.list.State(); more {
				return nil
			}
			for _, bucket := range []string{bucketLog, bucketStable} {
				if err := putSums(tx, bucket); err != nil {
					return err
				}
			}
			return putMeta(tx, s.meta, s.list.Head(), s.high)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readPlain reads up to pageSize changes after state from a formatPlain file.
func readPlain(tx *bolt.Tx, state uint64) ([]awa.Change, error) {
	var changes []awa.Change
	for id := state + 1; id <= state+pageSize; id++ {
		value := in(tx, bucketChanges).Get(idKey(id))
		if value == nil {
			break
		}
		c, _, err := decodeChange(id, value)
		if err != nil {
			return nil, err
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// putSums prefixes each value in a bucket with its checksum.
func putSums(tx *bolt.Tx, bucket string) error {
	b := in(tx, bucket)
	b.FillPercent = appendFill
	var all [][2][]byte // copies, because Put invalidates bbolt's slices
	err := b.ForEach(func(key, value []byte) error {
		all = append(all, [2][]byte{bytes.Clone(key), bytes.Clone(value)})
		return nil
	})
	for i := 0; err == nil && i < len(all); i++ {
		err = b.Put(all[i][0], withSum(all[i][0], all[i][1]))
	}
	return err
}
