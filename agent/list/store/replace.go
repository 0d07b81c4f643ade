package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
)

// replace is like rewrite, but first saves the changes that this drops to a file beside the database, with the reason why.
// If they can't be saved, it changes nothing. The caller holds deciding.
func (s *Store) replace(kept uint64, changes []awa.Change, m awa.Meta, why string) error {
	path, err := s.saveDropped(kept, changes, why)
	if err != nil {
		return fmt.Errorf("save the conflicting changes: %w", err)
	}
	err = s.rewrite(kept, changes, m)
	if err != nil && path != "" && !s.isUncertain() { // the list still has the changes, and a retry saves them again
		return errors.Join(err, os.Remove(path))
	}
	return err
}

// saveDropped saves the list's changes after kept, from the first one that differs from next. It returns "" if there is
// nothing to save.
func (s *Store) saveDropped(kept uint64, next []awa.Change, why string) (path string, err error) {
	old, err := s.changesBetween(kept, s.list.State())
	if errors.Is(err, awa.ErrDamaged) { // it can't be read, and next repairs it
		return "", nil
	}
	if err != nil {
		return "", err
	}
	common := awa.Position{State: kept}
	if common.Digest, _, err = s.DigestAt(kept); err != nil {
		return "", err
	}
	for i := range min(len(old), len(next)) {
		if !old[i].Same(next[i]) {
			break
		}
		common = awa.Position{State: old[i].ID, Digest: common.Digest.Next(old[i])}
	}
	dropped := old[common.State-kept:]
	if !slices.ContainsFunc(dropped, s.isWorthSaving) {
		return "", nil
	}
	set := awa.ChangeSet{
		Cluster: s.meta.Cluster, History: s.meta.History, State: s.list.State(), Digest: s.digest, Changes: dropped,
	}
	return backup.SetAside(filepath.Dir(s.path), set, common, why, time.Now())
}

// isWorthSaving reports whether a change is anything but the registration of an agent that is alone on its list. Such
// an agent registers again.
func (s *Store) isWorthSaving(c awa.Change) bool {
	n, by, _, err := c.Node()
	isOwnRegistration := err == nil && n.UID == s.meta.UID && strings.HasPrefix(by, "agent ")
	hasHadOneNode := s.list.Head().NextID <= 2
	return !isOwnRegistration || !hasHadOneNode
}

// isUncertain reports whether the last write failed and may still be on disk.
func (s *Store) isUncertain() bool {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.failed != nil
}
