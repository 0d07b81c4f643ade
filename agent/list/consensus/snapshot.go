package consensus

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// No snapshot is stored. Raft's snapshot is the base, and its content is the list as it is when a
// leader sends it.

// snapshotHead is the first line of a snapshot that agents send each other. One line per change follows.
type snapshotHead struct {
	Version int         `json:"version"` // 1
	Cluster string      `json:"cluster"`
	History awa.History `json:"history"`
	State   uint64      `json:"state"`
	Digest  awa.Digest  `json:"digest"`
	// Index and Term are the last entry applied to the list, which may be after the base. d12ac39 sends
	// neither of them, and no digest.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// VotersSince belongs to the snapshot's configuration; see base.
	// Compat: a leader without VoterSet.Since doesn't send it.
	VotersSince uint64 `json:"voters_since,omitempty"`
}

// List implements raft.SnapshotStore.
func (m *fsm) List() ([]*raft.SnapshotMeta, error) {
	b, err := load[base](m.list, baseKey)
	if err != nil || b.At.Index == 0 {
		return nil, err
	}
	return []*raft.SnapshotMeta{b.snapshot()}, nil
}

// snapshot describes the base to raft.
func (b base) snapshot() *raft.SnapshotMeta {
	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: "base", Index: b.At.Index, Term: b.At.Term,
		Configuration: raft.Configuration{Servers: b.Servers}, ConfigurationIndex: b.ServersIndex,
	}
}

// Open implements raft.SnapshotStore. Raft also opens what it has just received, which has no id.
func (m *fsm) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	b, err := load[base](m.list, baseKey)
	if err != nil || b.At.Index == 0 {
		return nil, nil, fmt.Errorf("there is no snapshot (%v)", err)
	}
	var content bytes.Buffer
	if id != "" {
		err = writeSnapshot(&content, m.list, b, nil)
	}
	meta := b.snapshot()
	meta.Size = int64(content.Len())
	return meta, io.NopCloser(&content), err
}

// writeSnapshot writes the list as far as Raft has applied it, and then the changes more, which must continue it.
func writeSnapshot(to *bytes.Buffer, list List, b base, more []awa.Change) error {
	m := list.Meta()
	digest, _, err := list.DigestAt(m.State)
	if err != nil {
		return err
	}
	head := snapshotHead{Version: 1, Cluster: m.Cluster, History: m.History, State: m.State, Digest: digest,
		Index: m.Index, Term: m.Term, VotersSince: b.voters().Mark().Since}
	for _, c := range more {
		if c.ID != head.State+1 {
			return fmt.Errorf("change %d does not follow change %d", c.ID, head.State)
		}
		head.State = c.ID
		head.Digest = head.Digest.Next(c)
	}
	e := json.NewEncoder(to) // numbers and strings can't fail
	e.Encode(head)
	err = EachChange(list, m.State, func(c awa.Change) { e.Encode(c) })
	for _, c := range more {
		e.Encode(c)
	}
	return err
}

// EachChange calls f with the list's changes up to state, in their order. It ends early if the list is
// cut meanwhile.
func EachChange(list List, state uint64, f func(awa.Change)) error {
	for at := uint64(0); at < state; {
		changes, err := list.Changes(at, int(min(4096, state-at)))
		if len(changes) == 0 {
			return err
		}
		for _, c := range changes {
			f(c)
		}
		at += uint64(len(changes))
	}
	return nil
}

// Create implements raft.SnapshotStore.
func (m *fsm) Create(_ raft.SnapshotVersion, index, term uint64, config raft.Configuration, configIndex uint64,
	_ raft.Transport) (raft.SnapshotSink, error) {
	return &sink{fsm: m, next: base{At: place{term, index}, Servers: config.Servers, ServersIndex: configIndex}}, nil
}

// sink takes a leader's snapshot. It stays empty when this agent only compacts its own log.
type sink struct {
	bytes.Buffer
	fsm  *fsm
	next base
}

func (*sink) ID() string    { return "" }
func (*sink) Cancel() error { return nil }

// Close writes the list and then the base, which must never be ahead of the list. Raft only logs an
// error and tries again, so the Disk is told too.
func (s *sink) Close() (err error) {
	m := s.fsm
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return errBroken
	}
	if s.Len() > 0 {
		err = s.restore()
	}
	if err == nil {
		err = m.advance(s.next)
	}
	m.disk.Failed(err)
	return err
}

// restore replaces the list with the received snapshot, unless Raft has already applied later entries.
func (s *sink) restore() error {
	list := s.fsm.list
	at := s.next.At
	m := list.Meta()
	d := json.NewDecoder(s)
	var head snapshotHead
	if err := d.Decode(&head); err != nil {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	if head.Version != 1 || head.Cluster != m.Cluster || head.History != m.History {
		return fmt.Errorf("the snapshot (version %d, cluster %s, history %s) is not of this list (cluster %s, history %s)",
			head.Version, head.Cluster, head.History, m.Cluster, m.History)
	}
	s.next.VotersSince = cmp.Or(head.VotersSince, s.next.ServersIndex)
	if head.Index > at.Index {
		at = place{head.Term, head.Index}
	}
	if at.Index <= m.Index {
		return nil
	}
	var t awa.Translator
	var changes []awa.Change
	for id := uint64(1); id <= head.State; id++ {
		var c awa.Change
		if err := d.Decode(&c); err != nil {
			return fmt.Errorf("read change %d of the snapshot: %w", id, err)
		}
		if head.Digest == (awa.Digest{}) {
			c = t.Translate(c)
		}
		changes = append(changes, c)
	}
	return list.Restore(changes, at.Index, at.Term)
}
