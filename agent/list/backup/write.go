// Package backup reads and writes files of changes: backups of a whole node list, and the changes that an
// agent sets aside before it drops them. Both have one format. This package is for the agent only.
package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

// format is the version of the backup format: one JSON object with all changes in order.
const format = 1

// fileHead has the keys of a backup that precede "changes", an array of fileChange.
type fileHead struct {
	Format  int         `json:"format"`
	Cluster string      `json:"cluster"`
	History awa.History `json:"history"`
	State   uint64      `json:"state"`
	// Digest is the list's digest. A backup of data in format 1 has none.
	Digest string `json:"digest,omitempty"`
	// Why and After are set only by SetAside: the reason, and the list position that the changes follow.
	Why   string        `json:"why,omitempty"`
	After *awa.Position `json:"after,omitempty"`
}

type fileChange struct {
	ID     uint64     `json:"id"`
	Action awa.Action `json:"action"`
	Data   string     `json:"data"`
	Index  uint64     `json:"index,omitempty"`
	Term   uint64     `json:"term,omitempty"`
	Key    string     `json:"key,omitempty"`
}

// Create writes a whole list to a new file that only its owner can read. The file appears only
// when it is complete and on disk. An existing file is left unchanged and is an error. set identifies
// the list and its state. next returns the next batch of changes, at least one, and is called until
// that state is reached. Only one batch is in memory at a time.
func Create(path string, set awa.ChangeSet, next func() ([]awa.Change, error)) error {
	return create(path, headOf(set), next)
}

func create(path string, head fileHead, next func() ([]awa.Change, error)) error {
	err := files.Write(path, files.Exclusive, func(f *os.File) error { return writeChanges(f, head, next) })
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists: name a new file, nothing was changed", path)
	}
	if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

// Stream is like Create, but writes to an io.Writer. After an error the output is
// truncated, and Read refuses it.
func Stream(to io.Writer, set awa.ChangeSet, next func() ([]awa.Change, error)) error {
	if err := writeChanges(to, headOf(set), next); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

// headOf returns the fields of a full backup, without the changes.
func headOf(set awa.ChangeSet) fileHead {
	return fileHead{Format: format, Cluster: set.Cluster, History: set.History, State: set.State,
		Digest: set.Digest.String()}
}

// writeChanges writes the JSON of a backup, as json.MarshalIndent would. next returns its changes,
// those after head.After.
func writeChanges(to io.Writer, head fileHead, next func() ([]awa.Change, error)) error {
	b, err := json.MarshalIndent(head, "", " ")
	if err != nil {
		return err
	}
	w := bufio.NewWriter(to) // keeps its first error for Flush
	fmt.Fprintf(w, "%s,\n \"changes\": [", bytes.TrimSuffix(b, []byte("\n}")))
	first := cmp.Or(head.After, &awa.Position{}).State
	var comma, end string // both stay empty until a change is written
	var batch []awa.Change
	for id := first + 1; id <= head.State; id++ {
		if len(batch) == 0 {
			batch, err = next()
			if err != nil {
				return err
			}
		}
		if len(batch) == 0 || batch[0].ID != id {
			return fmt.Errorf("change %d of %d is missing", id, head.State)
		}
		c := batch[0]
		b, err = json.MarshalIndent(fileChange{c.ID, c.Action, c.Data, c.Index, c.Term, c.Key}, "  ", " ")
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "%s\n  %s", comma, b)
		batch = batch[1:]
		comma = ","
		end = "\n "
	}
	fmt.Fprintf(w, "%s]\n}\n", end)
	return w.Flush()
}
