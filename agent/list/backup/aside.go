package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
	"are-we-alive/pkg/files/bom"
	"are-we-alive/pkg/words"
)

// The parts of the name of a file that SetAside writes.
const (
	savedPrefix = "set-aside-"
	savedTime   = "20060102T150405.000Z"
	savedSuffix = ".json"
)

// SetAside saves the changes of a list that follow a position, and are about to be dropped, to a new
// file in dir. It returns the path. why is one sentence.
func SetAside(dir string, set awa.ChangeSet, after awa.Position, why string, now time.Time) (path string, err error) {
	head := headOf(set)
	head.Why = why
	head.After = &after
	path = freePath(dir, now)
	return path, create(path, head, func() ([]awa.Change, error) { return set.Changes, nil })
}

// freePath returns the path for the first millisecond from now on that has no file. A fast disk saves several files
// within one.
func freePath(dir string, now time.Time) string {
	for at := now; ; at = at.Add(time.Millisecond) {
		path := filepath.Join(dir, savedPrefix+at.UTC().Format(savedTime)+savedSuffix)
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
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
	f, _, err := files.Open(path, math.MaxInt64)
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
	case errors.Is(err, bom.ErrUnmarkedUTF16):
		return Saved{}, awa.Faultf(awa.ErrDamaged, "can't read %s: %v", path, err)
	case err != nil || head.Format != format:
		return Saved{}, awa.Faultf(awa.ErrDamaged, "%s does not have changes that an agent saved, or is damaged", path)
	case head.After == nil:
		return Saved{}, awa.Faultf(awa.ErrBadInput, "%s is a backup of a whole list: awa-agent restore reads it", path)
	}
	return Saved{head.Cluster, head.After.State, head.Why, changes}, nil
}

// SavedFile is a file that SetAside wrote, and the time at which it did so.
type SavedFile struct {
	Path string
	At   time.Time
}

// SavedFiles returns the files that SetAside wrote in dir, the oldest first. The time comes from the name, so copying a
// file doesn't change it. For a file that was renamed, it is the modification time.
func SavedFiles(dir string) (all []SavedFile) {
	names, _ := fs.Glob(os.DirFS(dir), savedPrefix+"*"+savedSuffix) // the pattern is valid
	for _, name := range names {
		path := filepath.Join(dir, name)
		at, err := time.Parse(savedTime, name[len(savedPrefix):len(name)-len(savedSuffix)])
		if err != nil {
			info, err := os.Lstat(path)
			if err != nil { // it was just removed
				continue
			}
			at = info.ModTime()
		}
		all = append(all, SavedFile{Path: path, At: at})
	}
	slices.SortStableFunc(all, func(a, b SavedFile) int { return a.At.Compare(b.At) })
	return all
}

// Describe returns the number of changes in a file of SetAside and the names of their nodes. A file that
// can't be read gets a generic description.
func Describe(path string, listed []awa.Node) string {
	saved, _ := ReadSaved(path)
	changes := saved.Changes
	names := map[uint64]string{}
	for _, n := range listed { // a Delete change has no name
		names[n.ID] = n.Name
	}
	var changed []string
	for _, c := range changes {
		n, _, _, _ := c.Node() // ReadSaved has checked it
		names[n.ID] = cmp.Or(n.Name, names[n.ID], fmt.Sprint("node ", n.ID))
		if !slices.Contains(changed, names[n.ID]) {
			changed = append(changed, names[n.ID])
		}
	}
	switch len(changes) {
	case 0:
		return "changes that only it had"
	case 1:
		return "a change that only it had (of " + changed[0] + ")"
	}
	return fmt.Sprintf("%d changes that only it had (of %s)", len(changes), words.Some(changed))
}
