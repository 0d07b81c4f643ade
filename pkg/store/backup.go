package store

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

// backupFormat is the version of the backup format: one JSON object with all changes in order.
const backupFormat = 1

type backupFile struct {
	Format  int         `json:"format"`
	Cluster string      `json:"cluster"`
	History awa.History `json:"history"`
	State   uint64      `json:"state"`
	// Digest is the list's digest. Files from older releases have none.
	Digest string `json:"digest,omitempty"`
	// Why and After are set only by SetAside: the reason, and the list position that the changes follow.
	Why     string         `json:"why,omitempty"`
	After   *awa.Position  `json:"after,omitempty"`
	Changes []backupChange `json:"changes"`
}

type backupChange struct {
	ID     uint64     `json:"id"`
	Action awa.Action `json:"action"`
	Data   string     `json:"data"`
	Index  uint64     `json:"index,omitempty"`
	Term   uint64     `json:"term,omitempty"`
	Key    string     `json:"key,omitempty"`
}

// CreateBackup writes a whole list to a new file that only its owner can read. The file appears only
// when it is complete and on disk. An existing file is left unchanged and is an error. of identifies
// the list and its state. next returns the next batch of changes, at least one, and is called until
// that state is reached. Only one batch is in memory at a time.
func CreateBackup(path string, of awa.ChangeSet, next func() ([]awa.Change, error)) error {
	return createFile(path, headOf(of), next)
}

// StreamBackup is like CreateBackup, but writes to an io.Writer. After an error the output is
// truncated, and ReadBackup refuses it.
func StreamBackup(to io.Writer, of awa.ChangeSet, next func() ([]awa.Change, error)) error {
	if err := writeChanges(to, headOf(of), next); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

// headOf returns the fields of a full backup, without the changes.
func headOf(of awa.ChangeSet) backupFile {
	return backupFile{Format: backupFormat, Cluster: of.Cluster, History: of.History, State: of.State,
		Digest: of.Digest.String(), Changes: []backupChange{}}
}

// SetAside saves the changes after a state, which are about to be dropped, to a new file next to
// awa.db. It uses the backup format and returns the path. why is one sentence.
func (s *Store) SetAside(after uint64, why string, now time.Time) (path string, err error) {
	m := s.Meta()
	to := s.Position()
	from, _, err := s.DigestAt(after)
	if err != nil {
		return "", err
	}
	head := backupFile{
		Format: backupFormat, Cluster: m.Cluster, History: m.History, State: to.State, Digest: to.Digest.String(),
		Why: why, After: &awa.Position{State: after, Digest: from}, Changes: []backupChange{},
	}
	name := "set-aside-" + now.UTC().Format("20060102T150405.000Z") + ".json"
	path = filepath.Join(filepath.Dir(s.path), name)
	at := after
	return path, createFile(path, head, func() ([]awa.Change, error) {
		changes, err := s.Changes(at, pageSize)
		at += uint64(len(changes))
		return changes, err
	})
}

// HasSetAside describes the newest file that SetAside wrote and what to do with it. The text is meant
// to follow the agent's name. It returns "" if no such file exists.
func (s *Store) HasSetAside() string {
	all, _ := filepath.Glob(filepath.Join(filepath.Dir(s.path), "set-aside-*.json")) // the pattern is valid
	if len(all) == 0 {
		return ""
	}
	path := all[len(all)-1] // Glob sorts, and the names contain the time
	known := s.aside.Load()
	if known == nil || known.path != path {
		known = &asideFile{path, s.describeAside(path)}
		s.aside.Store(known)
	}
	return known.text
}

// asideFile caches the text of HasSetAside for a file, which never changes.
type asideFile struct{ path, text string }

// describeAside reads a file written by SetAside and returns the text for HasSetAside.
func (s *Store) describeAside(path string) string {
	what := "changes that only it had"
	if saved, err := ReadSaved(path); err == nil {
		names := map[uint64]string{}
		for _, n := range s.Nodes() { // a Delete change may have no name
			names[n.ID] = n.Name
		}
		var of []string
		for _, c := range saved.Changes {
			n, _, _, err := c.Node()
			if err != nil {
				continue
			}
			if n.Name != "" {
				names[n.ID] = n.Name
			}
			if name := cmp.Or(names[n.ID], fmt.Sprint("node ", n.ID)); !slices.Contains(of, name) {
				of = append(of, name)
			}
		}
		const most = 3
		if more := len(of) - most; more > 0 {
			of = append(of[:most], fmt.Sprintf("%d more", more))
		}
		what = fmt.Sprintf("%d changes that only it had (of %s)", len(saved.Changes), awa.Series(of, "and"))
		if len(saved.Changes) == 1 {
			what = "a change that only it had (of " + of[0] + ")"
		}
	}
	return fmt.Sprintf("saved %s: sudo awa-agent changes --file %s shows how to repeat them. Then run sudo rm %[2]s", what,
		path)
}

// createFile writes a backup. next returns its changes, those after head.After.
func createFile(path string, head backupFile, next func() ([]awa.Change, error)) (err error) {
	// Keep the directory open, so that a concurrent change of its path has no effect.
	folder, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	defer folder.Close()
	name, temp := filepath.Base(path), ".awa-backup-"+awa.NewUID()
	tmp, err := folder.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("write backup: %w", inFolder(err, path))
	}
	defer folder.Remove(temp) // after Link, the file keeps its final name
	err = writeChanges(tmp, head, next)
	if err == nil {
		err = tmp.Sync()
	}
	if err = errors.Join(err, tmp.Close()); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	// A link, unlike a rename, never replaces a file.
	err = folder.Link(temp, name)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
		err = renameNew(folder, temp, name)
	}
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists already: name a new file, nothing was changed", path)
	} else if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return syncFolder(folder.Open("."))
}

// renameNew renames a file without replacing an existing file. It is for file systems without hard
// links, such as on a USB stick.
func renameNew(folder *os.Root, from, to string) error {
	f, err := folder.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err = errors.Join(f.Close(), folder.Rename(from, to)); err != nil {
		folder.Remove(to)
	}
	return err
}

// inFolder puts the full path into an os.Root error, which has only the base name.
func inFolder(err error, path string) error {
	if e, ok := err.(*fs.PathError); ok {
		return &fs.PathError{Op: "open", Path: path, Err: e.Err}
	}
	return err
}

// writeChanges writes the JSON of a backup, as json.MarshalIndent would.
func writeChanges(to io.Writer, of backupFile, next func() ([]awa.Change, error)) error {
	head, err := json.MarshalIndent(of, "", " ")
	if err != nil {
		return err
	}
	head, _ = bytes.CutSuffix(head, []byte("]\n}"))
	w := bufio.NewWriter(to) // keeps its first error for Flush
	w.Write(head)
	size := len(head)
	first := uint64(0)
	if of.After != nil {
		first = of.After.State
	}
	for last := first; last < of.State; {
		changes, err := next()
		if err != nil {
			return err
		}
		if len(changes) == 0 {
			return fmt.Errorf("change %d of %d is missing", last+1, of.State)
		}
		for _, c := range changes {
			if c.ID != last+1 {
				return fmt.Errorf("change %d is missing: change %d came", last+1, c.ID)
			}
			b, err := json.MarshalIndent(backupChange{c.ID, c.Action, c.Data, c.Index, c.Term, c.Key}, "  ", " ")
			if err != nil {
				return err
			}
			if last > first {
				w.WriteByte(',')
			}
			w.WriteString("\n  ")
			w.Write(b)
			if size += len(b) + 4; size >= maxBackup {
				return fmt.Errorf("it would be larger than %d GiB, which restore doesn't read", int64(maxBackup)>>30)
			}
			if last = c.ID; last == of.State {
				break
			}
		}
	}
	if of.State > first {
		w.WriteString("\n ")
	}
	w.WriteString("]\n}\n")
	return w.Flush()
}
