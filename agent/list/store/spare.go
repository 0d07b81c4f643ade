package store

// spareBytes is how much disk space the file claims beyond the pages that it uses. The alarm about a full disk needs new
// pages, and an administrator must still be able to silence it. This is enough for dozens of changes.
const spareBytes = 512 << 10

// keepSpare claims spare disk space when half of it is used up. If the disk has none, the next write tries again. The
// caller holds writing.
func (s *Store) keepSpare() {
	tx, err := s.begin(false)
	if err != nil {
		return
	}
	used := tx.Size()
	tx.Rollback()
	if s.allocated-used >= spareBytes/2 {
		return
	}
	if err := allocate(s.path, used+spareBytes); err == nil {
		s.allocated = used + spareBytes
	}
}
