//go:build !linux

package store

// release does nothing on systems other than Linux.
func (s *Store) release() {}
