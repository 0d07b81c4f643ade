package store

import bolt "go.etcd.io/bbolt"

// LogBounds returns the first and the last index of the voters' log; 0 and 0
// when it is empty.
func (s *Store) LogBounds() (first, last uint64, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		key, _ := bucketOf(tx, bucketLog).Cursor().First()
		first = idOf(key)
		last = lastID(bucketOf(tx, bucketLog))
		return nil
	})
	return first, last, err
}

// LogEntry returns a log entry, and whether there is one.
func (s *Store) LogEntry(index uint64) ([]byte, bool, error) {
	return s.getVerified(bucketLog, idKey(index))
}

// AppendLog writes entries with the indexes first, first+1, …, in one
// transaction. It replaces those that are there.
func (s *Store) AppendLog(first uint64, entries [][]byte) error {
	return s.update(func(tx *bolt.Tx) error {
		b := bucketOf(tx, bucketLog)
		b.FillPercent = appendFill
		for i, e := range entries {
			key := idKey(first + uint64(i))
			if err := b.Put(key, withSum(key, e)); err != nil {
				return err
			}
		}
		return nil
	})
}

// DeleteLog removes the log entries from index min to index max, both
// included. Indexes without an entry don't matter.
func (s *Store) DeleteLog(min, max uint64) error {
	return s.update(func(tx *bolt.Tx) error { return deleteIDs(bucketOf(tx, bucketLog), min, max) })
}

// Stable returns a value that was set, and whether there is one.
func (s *Store) Stable(key string) ([]byte, bool, error) {
	return s.getVerified(bucketStable, []byte(key))
}

// SetStable sets a value. The key must not be empty.
func (s *Store) SetStable(key string, value []byte) error {
	return s.putValue(bucketStable, key, withSum([]byte(key), value))
}

// getVerified returns a copy of a value after verifying and removing its checksum.
func (s *Store) getVerified(bucket string, key []byte) ([]byte, bool, error) {
	stored, err := s.getValue(bucket, string(key))
	if stored == nil {
		return nil, false, err
	}
	value, err := withoutSum(bucket, key, stored)
	return value, err == nil, s.wrap("read", err)
}
