package store

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"
)

// appendFill is the page fill factor for append-only buckets. bbolt's default of 50% would leave half
// the file empty.
const appendFill = 0.9

// idKey returns the key of an id or index: 8 bytes, big-endian, so that bbolt keeps them in order.
func idKey(id uint64) []byte { return binary.BigEndian.AppendUint64(nil, id) }

// idOf reverses idKey. It returns 0 for any other key, including nil.
func idOf(key []byte) uint64 {
	if len(key) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(key)
}

// bucketOf returns a bucket, or nil if it does not exist. Open has checked that allBuckets exist.
func bucketOf(tx *bolt.Tx, bucket string) *bolt.Bucket { return tx.Bucket([]byte(bucket)) }

// entries returns the keys and values of b in order, starting at the key from. b and from may be nil.
func entries(b *bolt.Bucket, from []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		if b == nil {
			return
		}
		c := b.Cursor()
		for k, v := c.Seek(from); k != nil; k, v = c.Next() {
			if !yield(k, v) {
				return
			}
		}
	}
}

// lastID returns the highest id in b, or 0 if b is empty.
func lastID(b *bolt.Bucket) uint64 {
	key, _ := b.Cursor().Last()
	return idOf(key)
}

// putAll writes values by key. It sorts the keys, because bbolt is slow with another order.
func putAll(b *bolt.Bucket, values map[string][]byte) error {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if err := b.Put([]byte(key), values[key]); err != nil {
			return err
		}
	}
	return nil
}

// deleteIDs deletes the ids from first to last, both included.
func deleteIDs(b *bolt.Bucket, first, last uint64) error {
	var keys [][]byte // a bbolt cursor may skip entries once it has deleted one
	for key := range entries(b, idKey(first)) {
		if idOf(key) > last {
			break
		}
		keys = append(keys, slices.Clone(key))
	}
	for _, key := range keys {
		if err := b.Delete(key); err != nil {
			return err
		}
	}
	return nil
}

// resetBucket returns a new, empty bucket, replacing any existing bucket of that name.
func resetBucket(tx *bolt.Tx, bucket string) (*bolt.Bucket, error) {
	if bucketOf(tx, bucket) != nil {
		if err := tx.DeleteBucket([]byte(bucket)); err != nil {
			return nil, err
		}
	}
	return tx.CreateBucket([]byte(bucket))
}

// getValue returns the value that putValue wrote, or nil.
func (s *Store) getValue(bucket, key string) (value []byte, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		if b := bucketOf(tx, bucket); b != nil {
			value = slices.Clone(b.Get([]byte(key)))
		}
		return nil
	})
	return value, err
}

// putValue writes a value to a bucket that may not exist yet.
func (s *Store) putValue(bucket, key string, value []byte) error {
	return s.update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(bucket))
		if err != nil {
			return err
		}
		return b.Put([]byte(key), value)
	})
}
