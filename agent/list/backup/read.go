package backup

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"syscall"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
	"are-we-alive/pkg/files/bom"
)

// maxValue is the maximum size of one change in a backup. Its data has at most awa.MaxData
// bytes, and JSON may escape each byte as six.
const maxValue = 256 << 10

// Read is like ReadFrom, but reads the file at path.
func Read(path string) (awa.ChangeSet, error) {
	f, _, err := files.Open(path, math.MaxInt64)
	if err != nil {
		return awa.ChangeSet{}, fmt.Errorf("read backup: %w", err)
	}
	defer f.Close()
	return ReadFrom(f, path)
}

// ReadFrom reads the output of Create or Stream, one change at a time. path is used
// in messages. It returns awa.ErrFormat for an unknown format, and awa.ErrDamaged if the changes don't
// form a valid list.
func ReadFrom(from io.Reader, path string) (awa.ChangeSet, error) {
	list := awa.NewList().Draft()
	var mismatch error // why the changes are not the list that the head describes
	head, err := readChanges(from, func(c awa.Change) error {
		if err := list.Apply(c); err != nil {
			mismatch = fmt.Errorf("change %d: %w", c.ID, err)
		}
		return mismatch
	})
	set := awa.ChangeSet{Cluster: head.Cluster, History: head.History, State: head.State, Changes: list.Changes(),
		Digest: awa.DigestOf(head.Cluster, list.Changes())}
	unparsable := err != nil && mismatch == nil
	switch {
	case head.Format != 0 && head.Format != format:
		return awa.ChangeSet{}, awa.Faultf(awa.ErrFormat, "%s is a backup of format %d, and this program knows format "+
			"%d: use a newer awa-agent", path, head.Format, format)
	case isSystem(err):
		return awa.ChangeSet{}, fmt.Errorf("read backup: %w", err)
	case errors.Is(err, bom.ErrUnmarkedUTF16):
		return awa.ChangeSet{}, awa.Faultf(awa.ErrDamaged, "can't read %s: %v", path, err)
	case head.Format == 0 || unparsable:
		return awa.ChangeSet{}, awa.Faultf(awa.ErrDamaged, "%s is not a backup of a node list, or is damaged: "+
			"nothing was changed", path)
	case head.After != nil:
		return awa.ChangeSet{}, awa.Faultf(awa.ErrBadInput, "%s is not a backup: it has changes that an agent saved: "+
			"see awa-agent changes --file %[1]s", path)
	}
	if mismatch == nil {
		mismatch = checkHead(head, set, list.State())
	}
	if mismatch != nil {
		return awa.ChangeSet{}, awa.Faultf(awa.ErrDamaged, "%s is a damaged backup (%v): nothing was changed",
			path, mismatch)
	}
	return set, nil
}

// checkHead returns an error unless head describes set, whose changes end at state.
func checkHead(head fileHead, set awa.ChangeSet, state uint64) error {
	switch {
	case head.Digest != "" && head.Digest != set.Digest.String():
		return fmt.Errorf("its digest is %s, but its changes have %s", head.Digest, set.Digest)
	case state != set.State || set.Cluster == "" || set.History == awa.History{}:
		return fmt.Errorf("it should have %d changes, but has %d", set.State, len(set.Changes))
	}
	return nil
}

var errNoBackup = errors.New("not a backup")

// readChanges parses a backup and calls add for each change. It buffers one value at a time and stops
// at the first error, so that other kinds of file are refused early. Even then, it returns the part of
// the head that it has read.
func readChanges(from io.Reader, add func(awa.Change) error) (head fileHead, err error) {
	text, err := plainText(from)
	if err != nil {
		return head, err
	}
	limit := &io.LimitedReader{R: text, N: maxValue}
	values := json.NewDecoder(limit)
	// each calls f for each element of the object or array that begins with open.
	each := func(open json.Delim, f func() error) error {
		token, err := values.Token()
		if token != open {
			return errors.Join(err, errNoBackup)
		}
		for values.More() {
			if err := f(); err != nil {
				return err
			}
			limit.N = maxValue
		}
		_, err = values.Token()
		return err
	}
	change := func() error {
		var c fileChange
		if err := values.Decode(&c); err != nil {
			return err
		}
		return add(awa.Change{ID: c.ID, Action: c.Action, Data: c.Data, Index: c.Index, Term: c.Term, Key: c.Key})
	}
	fields := map[json.Token]any{
		"format": &head.Format, "cluster": &head.Cluster, "history": &head.History, "state": &head.State,
		"digest": &head.Digest, "why": &head.Why, "after": &head.After,
	}
	err = each('{', func() error {
		key, err := values.Token()
		switch {
		case err != nil:
			return err
		case key == "changes":
			return each('[', change)
		}
		return values.Decode(cmp.Or[any](fields[key], &json.RawMessage{})) // later releases may add keys
	})
	if err != nil {
		return head, err
	}
	if _, err := values.Token(); err != io.EOF {
		return head, errors.Join(err, errNoBackup)
	}
	return head, nil
}

// plainText undoes common conversions of a backup: gzip, and the UTF-16 or byte order mark that
// Windows editors and shells produce.
func plainText(from io.Reader) (io.Reader, error) {
	r := bufio.NewReader(from)
	start, _ := r.Peek(2) // the next read has the same error
	if string(start) == "\x1f\x8b" {
		return gzip.NewReader(r)
	}
	return bom.Decode(r)
}

// isSystem reports whether err comes from the operating system rather than from a file's content.
func isSystem(err error) bool { return errors.As(err, new(syscall.Errno)) }
