package store

import (
	"maps"
	"net/netip"

	bolt "go.etcd.io/bbolt"
)

// bucketAddresses maps each host name to the address at which it last answered. It is created on first use.
const bucketAddresses = "addresses"

// Addresses returns the addresses that SaveAddresses stored, by name. It skips unreadable entries,
// because the agent can start without them.
func (s *Store) Addresses() (map[string]string, error) {
	all := map[string]string{}
	err := s.view(func(tx *bolt.Tx) error {
		for name, addr := range entries(bucketOf(tx, bucketAddresses), nil) {
			if _, err := netip.ParseAddr(string(addr)); err == nil {
				all[string(name)] = string(addr)
			}
		}
		return nil
	})
	return all, err
}

// SaveAddresses replaces the stored addresses. It writes only if they differ.
func (s *Store) SaveAddresses(all map[string]string) error {
	stored, err := s.Addresses()
	if err != nil || maps.Equal(stored, all) {
		return err
	}
	return s.update(func(tx *bolt.Tx) error {
		b, err := resetBucket(tx, bucketAddresses)
		if err != nil {
			return err
		}
		values := map[string][]byte{}
		for name, addr := range all {
			values[name] = []byte(addr)
		}
		return putAll(b, values)
	})
}
