package consensus

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// snapshotHead is the first line of a snapshot. In version 1, which agents send each other, one line
// per change follows. In version 2, which agents store, nothing follows, because the list is on the
// same disk.
type snapshotHead struct {
	Version int         `json:"version"`
	Cluster string      `json:"cluster"`
	History awa.History `json:"history"`
	State   uint64      `json:"state"`
	Digest  awa.Digest  `json:"digest"`
	// Index and Term are the last Raft entry applied to the list. They may be ahead of Raft's snapshot metadata.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
}

// The versions of a snapshot.
const (
	snapshotWhole    = 1
	snapshotPosition = 2
)

// snapshot is the list up to a state. Changes are immutable, so it records only the list's position.
type snapshot struct{ head snapshotHead }

// headOf returns the snapshot head for a list that Raft writes.
func headOf(list List) (snapshotHead, error) {
	m := list.Meta()
	digest, held, err := list.DigestAt(m.State)
	if err == nil && !held {
		err = fmt.Errorf("the list lacks change %d", m.State)
	}
	return snapshotHead{
		Version: snapshotPosition, Cluster: m.Cluster, History: m.History, State: m.State, Digest: digest,
		Index: m.Index, Term: m.Term,
	}, err
}

// Persist implements raft.FSMSnapshot.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s.head); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (s *snapshot) Release() {}

// page is how many changes are read, sent or applied at a time.
const page = 4096

// writeWhole writes the list as a version 1 snapshot.
func writeWhole(to io.Writer, list List, head snapshotHead) error {
	head.Version = snapshotWhole
	w := bufio.NewWriter(to)
	e := json.NewEncoder(w)
	if err := e.Encode(head); err != nil {
		return err
	}
	for at := uint64(0); at < head.State; {
		changes, err := list.Changes(at, int(min(page, head.State-at)))
		if err == nil && len(changes) == 0 {
			err = fmt.Errorf("the list lacks change %d of the snapshot", at+1)
		}
		if err != nil {
			return err
		}
		for _, c := range changes {
			if err := e.Encode(c); err != nil {
				return err
			}
		}
		at += uint64(len(changes))
	}
	return w.Flush()
}

// snapshotStore is Raft's snapshot directory. It remembers the last snapshot opened, because Raft does
// not pass the metadata to the state machine.
type snapshotStore struct {
	*raft.FileSnapshotStore
	list  List
	disk  *Disk
	last  atomic.Pointer[raft.SnapshotMeta]
	leads func() bool
}

// openSnapshots opens Raft's snapshot directory, which retains one snapshot. The store's own log is
// discarded, because Raft and repair log its failures.
func openSnapshots(list List, dir string) (*snapshotStore, error) {
	files, err := raft.NewFileSnapshotStore(dir, 1, io.Discard)
	if err != nil {
		return nil, fmt.Errorf("open the directory of snapshots %s: %w", dir, err)
	}
	return &snapshotStore{FileSnapshotStore: files, list: list, leads: func() bool { return false }}, nil
}

// latest describes the newest snapshot. It returns the zero value if there is none.
func (s *snapshotStore) latest() (raft.SnapshotMeta, error) {
	all, err := s.List()
	if len(all) == 0 {
		return raft.SnapshotMeta{}, err
	}
	return *all[0], nil
}

// place returns where the newest snapshot ends in Raft's log.
func (s *snapshotStore) place() place {
	newest, _ := s.latest() // treat an error as no snapshot
	return place{newest.Term, newest.Index}
}

// Create implements raft.SnapshotStore. It reports write errors to the Disk, because Raft only logs
// them and retries later.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		s.disk.Failed(err)
		return nil, err
	}
	return notingSink{sink, s.disk}, nil
}

// notingSink reports failed writes to the Disk.
type notingSink struct {
	raft.SnapshotSink
	disk *Disk
}

// Write implements io.Writer.
func (s notingSink) Write(b []byte) (int, error) {
	n, err := s.SnapshotSink.Write(b)
	s.disk.Failed(err)
	return n, err
}

// Close implements io.Closer.
func (s notingSink) Close() error {
	err := s.SnapshotSink.Close()
	s.disk.Failed(err)
	return err
}

// Open implements raft.SnapshotStore. A leader opens a snapshot only to send it, so it gets the
// current list instead. The receiver's list may be newer than the stored snapshot and must not move
// backward.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, from, err := s.FileSnapshotStore.Open(id)
	if err != nil {
		return nil, nil, err
	}
	s.last.Store(meta)
	if !s.leads() {
		return meta, from, nil
	}
	head, err := headOf(s.list)
	if err := errors.Join(err, from.Close()); err != nil {
		return nil, nil, err
	}
	// The receiver needs the size in advance.
	var size counter
	if err := writeWhole(&size, s.list, head); err != nil {
		return nil, nil, err
	}
	whole := *meta
	whole.Size = int64(size)
	reader, writer := io.Pipe()
	go func() { writer.CloseWithError(writeWhole(writer, s.list, head)) }() // ends when the reader is closed
	return &whole, reader, nil
}

// counter counts what is written to it.
type counter int64

// Write implements io.Writer.
func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// tidyFolder removes unfinished snapshots left by a crash, and all but the newest snapshot.
func (s *snapshotStore) tidyFolder(dir string) error {
	all, err := filepath.Glob(filepath.Join(dir, "snapshots", "*.tmp"))
	if err != nil {
		return err
	}
	for _, left := range all {
		if err := os.RemoveAll(left); err != nil {
			return err
		}
	}
	return s.ReapSnapshots()
}

// newest returns the index of the newest snapshot, or 0 if there is none. If a snapshot is unusable,
// broken says why.
func (s *snapshotStore) newest(dir string) (index uint64, broken string, err error) {
	all, err := s.List()
	if err != nil {
		return 0, "", fmt.Errorf("read the directory of snapshots: %w", err)
	}
	folders, err := os.ReadDir(filepath.Join(dir, "snapshots"))
	if err != nil {
		return 0, "", err
	}
	if len(folders) > len(all) { // List skips snapshots with unreadable metadata
		broken = "a snapshot's description can't be read"
	}
	for _, meta := range all {
		if err := s.check(meta.ID); err != nil {
			broken = fmt.Sprintf("snapshot %s: %v", meta.ID, err)
			continue
		}
		index = max(index, meta.Index)
	}
	return index, broken, nil
}

// check returns an error if a snapshot can't be restored on this agent.
func (s *snapshotStore) check(id string) error {
	_, from, err := s.FileSnapshotStore.Open(id) // verifies the checksum
	if err != nil {
		return err
	}
	defer from.Close()
	var head snapshotHead
	if err := json.NewDecoder(from).Decode(&head); err != nil || head.Version != snapshotPosition {
		return err
	}
	digest, held, err := s.list.DigestAt(head.State)
	switch {
	case err != nil:
		return err
	case !held || digest != head.Digest:
		return fmt.Errorf("it is of a list with the digest %s at change %d, and awa.db has an older or different list",
			head.Digest, head.State)
	case s.list.Meta().Index == 0 && s.list.State() > head.State:
		return fmt.Errorf("it is of the list at change %d, which others have brought to change %d since", head.State,
			s.list.State())
	}
	return nil
}
