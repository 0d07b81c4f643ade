package store

import (
	"cmp"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// SetAside saves the changes after a state, which are about to be dropped, to a new file next to
// awa.db. It uses the backup format and returns the path. why is one sentence.
func (s *Store) SetAside(after uint64, why string, now time.Time) (path string, err error) {
	m, to := s.Meta(), s.Position()
	from, _, err := s.DigestAt(after)
	if err != nil {
		return "", err
	}
	head := headOf(awa.ChangeSet{Cluster: m.Cluster, History: m.History, State: to.State, Digest: to.Digest})
	head.Why, head.After = why, &awa.Position{State: after, Digest: from}
	path = filepath.Join(filepath.Dir(s.path), "set-aside-"+now.UTC().Format("20060102T150405.000Z")+".json")
	return path, createBackup(path, head, func() ([]awa.Change, error) { return s.held(after, to.State) })
}

// Saved is the content of a file written by SetAside.
type Saved struct {
	Cluster string
	After   uint64 // the state of the list that the changes follow
	Why     string
	Changes []awa.Change
}

// ReadSaved reads a file written by SetAside.
func ReadSaved(path string) (Saved, error) {
	f, _, err := awa.OpenFile(path, math.MaxInt64)
	if err != nil {
		return Saved{}, fmt.Errorf("read saved changes: %w", err)
	}
	defer f.Close()
	var changes []awa.Change
	head, err := readChanges(f, func(c awa.Change) error {
		changes = append(changes, c)
		_, _, _, err := c.Node()
		return err
	})
	switch {
	case isSystem(err):
		return Saved{}, fmt.Errorf("read saved changes: %w", err)
	case err != nil || head.Format != backupFormat:
		return Saved{}, awa.Faultf(awa.ErrDamaged, "%s does not have changes that an agent saved, or is damaged", path)
	case head.After == nil:
		return Saved{}, awa.Faultf(awa.ErrBadInput, "%s is a backup of a whole list: awa-agent restore reads it", path)
	}
	return Saved{head.Cluster, head.After.State, head.Why, changes}, nil
}

// asideFile caches the text of HasSetAside for a file, which never changes.
type asideFile struct{ path, text string }

// HasSetAside describes the newest file that SetAside wrote and what to do with it. The text is meant
// to follow the agent's name. It returns "" if no such file exists.
func (s *Store) HasSetAside() string {
	folder := filepath.Dir(s.path)
	all, _ := fs.Glob(os.DirFS(folder), "set-aside-*.json") // the pattern is valid
	if len(all) == 0 {
		return ""
	}
	path := filepath.Join(folder, all[len(all)-1]) // Glob sorts, and the names contain the time
	known := s.aside.Load()
	if known == nil || known.path != path {
		saved, _ := ReadSaved(path) // the command reports why it can't be read
		known = &asideFile{path, fmt.Sprintf("saved %s: sudo awa-agent changes --file %s shows how to repeat them. "+
			"Then run sudo rm %[2]s", describe(saved.Changes, s.Nodes()), path)}
		s.aside.Store(known)
	}
	return known.text
}

// describe returns the number of saved changes and the names of their nodes.
func describe(changes []awa.Change, listed []awa.Node) string {
	names := map[uint64]string{}
	for _, n := range listed { // a Delete change has no name
		names[n.ID] = n.Name
	}
	var of []string
	for _, c := range changes {
		n, _, _, _ := c.Node() // ReadSaved has checked it
		names[n.ID] = cmp.Or(n.Name, names[n.ID], fmt.Sprint("node ", n.ID))
		if !slices.Contains(of, names[n.ID]) {
			of = append(of, names[n.ID])
		}
	}
	const most = 3
	if more := len(of) - most; more > 0 {
		of = append(of[:most], fmt.Sprintf("%d more", more))
	}
	switch len(changes) {
	case 0:
		return "changes that only it had"
	case 1:
		return "a change that only it had (of " + of[0] + ")"
	}
	return fmt.Sprintf("%d changes that only it had (of %s)", len(changes), awa.Series(of, "and"))
}
