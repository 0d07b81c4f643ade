package store

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"are-we-alive/pkg/awa"
)

const (
	// maxBackup is the maximum size of a backup in bytes, about ten million changes.
	maxBackup = 4 << 30
	// maxBackupValue is the maximum size of one change in a backup. Its data has at most awa.MaxData
	// bytes, and JSON may escape each byte as six.
	maxBackupValue = 256 << 10
	// maxBackupKeys limits the top-level keys of a backup. Later releases may add unknown keys.
	maxBackupKeys = 100
)

// ReadBackup is like ReadBackupFrom, but reads the file at path.
func ReadBackup(path string) (awa.ChangeSet, error) {
	f, _, err := awa.OpenFile(path, maxBackup)
	if err != nil {
		return awa.ChangeSet{}, fmt.Errorf("read backup: %w", err)
	}
	defer f.Close()
	return ReadBackupFrom(f, path)
}

// ReadBackupFrom reads the output of CreateBackup or StreamBackup, one change at a time. path is used
// in messages. It returns awa.ErrFormat for an unknown format, and awa.ErrDamaged if the changes don't
// form a valid list.
func ReadBackupFrom(from io.Reader, path string) (awa.ChangeSet, error) {
	r := newBackupReader(io.LimitReader(plainText(from), maxBackup))
	file, err := r.read()
	if file.Format != 0 && file.Format != backupFormat {
		return awa.ChangeSet{}, awa.Faultf(awa.ErrFormat, "%s is a backup of format %d, and this program knows format "+
			"%d: use a newer awa-agent", path, file.Format, backupFormat)
	}
	if isSystem(err) {
		return awa.ChangeSet{}, fmt.Errorf("read backup: %w", err)
	}
	if err != nil || file.Format == 0 {
		return awa.ChangeSet{}, awa.Faultf(awa.ErrDamaged, "%s is not a backup of a node list, or is damaged: "+
			"nothing was changed", path)
	}
	if file.After != nil {
		return awa.ChangeSet{}, awa.Faultf(awa.ErrBadInput, "%s is not a backup: it has changes that an agent saved: "+
			"see awa-agent changes --file %[1]s", path)
	}
	set := awa.ChangeSet{Cluster: file.Cluster, History: file.History, State: file.State, Changes: r.list.Changes()}
	if err = r.wrong; err == nil {
		set.Digest = awa.DigestOf(set.Cluster, set.Changes)
		if file.Digest != "" && file.Digest != set.Digest.String() {
			err = fmt.Errorf("its digest is %s, but its changes have %s", file.Digest, set.Digest)
		}
	}
	if err == nil && (r.list.State() != set.State || set.Cluster == "" || set.History == awa.History{}) {
		err = fmt.Errorf("it should have %d changes, but has %d", set.State, len(set.Changes))
	}
	if err != nil {
		return awa.ChangeSet{}, awa.Faultf(awa.ErrDamaged, "%s is a damaged backup (%v): nothing was changed", path, err)
	}
	return set, nil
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
	f, _, err := awa.OpenFile(path, maxBackup)
	if err != nil {
		return Saved{}, fmt.Errorf("read saved changes: %w", err)
	}
	defer f.Close()
	r := newBackupReader(io.LimitReader(plainText(f), maxBackup))
	r.aside = true
	file, err := r.read()
	switch {
	case isSystem(err):
		return Saved{}, fmt.Errorf("read saved changes: %w", err)
	case err == nil && file.Format == backupFormat && file.After == nil:
		return Saved{}, awa.Faultf(awa.ErrBadInput, "%s is a backup of a whole list: awa-agent restore reads it", path)
	case err != nil || r.wrong != nil || file.Format != backupFormat:
		return Saved{}, awa.Faultf(awa.ErrDamaged, "%s does not have changes that an agent saved, or is damaged", path)
	}
	return Saved{file.Cluster, file.After.State, file.Why, r.changes}, nil
}

// plainText undoes common conversions of a backup: gzip, and the UTF-16 or byte order mark that
// Windows editors and shells produce.
func plainText(from io.Reader) io.Reader {
	r := bufio.NewReader(from)
	start, _ := r.Peek(2) // the next read has the same error
	text := unicode.BOMOverride(transform.Nop)
	switch string(start) {
	case "\x1f\x8b":
		if unpacked, err := gzip.NewReader(r); err == nil {
			return unpacked
		}
	case "{\x00":
		text = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder()
	case "\x00{":
		text = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder()
	}
	return transform.NewReader(r, text)
}

// backupReader parses a backup and buffers only one value at a time. It stops at the first invalid
// change, so that other kinds of file are refused early.
type backupReader struct {
	values *json.Decoder
	meter  *meter
	list   *awa.Draft // the list built from the changes
	wrong  error      // why the last change read is invalid

	aside   bool         // the file was written by SetAside
	changes []awa.Change // the changes, if aside is set
}

func newBackupReader(from io.Reader) *backupReader {
	m := &meter{from: from, left: maxBackupValue}
	return &backupReader{values: json.NewDecoder(m), meter: m, list: awa.NewList().Draft()}
}

var errNoBackup = errors.New("not a backup")

// read reads to the end of the file, or until it is clear that the file can't be restored. It returns
// the fields read so far, without the changes, even after an error.
func (r *backupReader) read() (file backupFile, err error) {
	if err := r.delim('{'); err != nil {
		return file, err
	}
	fields := map[json.Token]any{
		"format": &file.Format, "cluster": &file.Cluster, "history": &file.History, "state": &file.State,
		"digest": &file.Digest, "why": &file.Why, "after": &file.After,
	}
	for keys := 1; r.values.More(); keys++ {
		key, err := r.values.Token()
		if err != nil {
			return file, err
		}
		if keys > maxBackupKeys {
			return file, errNoBackup
		}
		if key == "changes" {
			err = r.readChanges()
		} else {
			err = r.value(cmp.Or[any](fields[key], &json.RawMessage{}))
		}
		if err != nil || r.wrong != nil || file.After != nil && !r.aside {
			return file, err
		}
	}
	if err := r.delim('}'); err != nil {
		return file, err
	}
	if _, err := r.values.Token(); err != io.EOF {
		return file, errors.Join(err, errNoBackup)
	}
	return file, nil
}

func (r *backupReader) readChanges() error {
	if err := r.delim('['); err != nil {
		return err
	}
	for r.values.More() {
		var c backupChange
		if err := r.value(&c); err != nil {
			return err
		}
		change := awa.Change{ID: c.ID, Action: c.Action, Data: c.Data, Index: c.Index, Term: c.Term, Key: c.Key}
		if r.aside {
			_, _, _, r.wrong = change.Node()
			r.changes = append(r.changes, change)
		} else {
			r.wrong = r.list.Apply(change)
		}
		if r.wrong != nil {
			r.wrong = fmt.Errorf("change %d: %w", c.ID, r.wrong)
			return nil
		}
	}
	return r.delim(']')
}

// value decodes one value and resets the size limit for the next.
func (r *backupReader) value(to any) error {
	err := r.values.Decode(to)
	r.meter.left = maxBackupValue
	return err
}

// delim reads the JSON delimiter want.
func (r *backupReader) delim(want json.Delim) error {
	if token, err := r.values.Token(); err != nil || token != want {
		return errors.Join(err, errNoBackup)
	}
	r.meter.left = maxBackupValue
	return nil
}

// meter passes on at most left bytes.
type meter struct {
	from io.Reader
	left int
}

// Read implements io.Reader.
func (m *meter) Read(p []byte) (int, error) {
	if m.left == 0 {
		return 0, errNoBackup
	}
	n, err := m.from.Read(p[:min(len(p), m.left)])
	m.left -= n
	return n, err
}
