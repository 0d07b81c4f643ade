package consensus

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/goccy/go-json"
	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// fsm makes the list Raft's state machine. The list records its applied index in memory and on disk,
// so a replay after a crash only adds missing changes.
type fsm struct {
	list   List
	disk   *Disk
	fail   func(error)               // stops the agent
	voters func(awa.VoterSet)        // called with each committed configuration
	opened func() *raft.SnapshotMeta // the snapshot that was opened last
	broken atomic.Bool               // the disk failed: nothing may be applied any more
}

// command is an entry of Raft's log, in JSON. Version 1.
type command struct {
	Action    awa.Action      `json:"action"`
	Data      json.RawMessage `json:"data"`
	Key       string          `json:"key,omitempty"`
	ID        uint64          `json:"id,omitempty"`
	IfChanged uint64          `json:"if_changed,omitempty"`
}

func encodeCommand(e awa.Edit) ([]byte, error) {
	return json.Marshal(command{e.Action, json.RawMessage(e.Data), e.Key, e.ID, e.IfChanged})
}

// decodeEntry reads an entry of Raft's log; ok is false when it is not an edit.
func decodeEntry(l *raft.Log) (e awa.Entry, ok bool) {
	var c command
	if json.Unmarshal(l.Data, &c) != nil {
		return awa.Entry{}, false
	}
	edit := awa.Edit{Action: c.Action, Data: []byte(c.Data), Key: c.Key, ID: c.ID, IfChanged: c.IfChanged}
	return awa.Entry{Index: l.Index, Term: l.Term, Edit: edit}, true
}

// errBroken is returned for edits after the disk has failed.
var errBroken = awa.Faultf(awa.ErrUnknownOutcome, "the agent's disk failed, and the change may have been made: "+
	"repeat it at another agent with the same Idempotency-Key")

// Apply implements raft.FSM.
func (m *fsm) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. The answers are awa.Outcome.
func (m *fsm) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	var entries []awa.Entry
	var at []int
	for i, l := range logs {
		if l.Type == raft.LogConfiguration {
			m.StoreConfiguration(l.Index, raft.DecodeConfiguration(l.Data))
			continue
		}
		e, ok := decodeEntry(l)
		if !ok {
			answers[i] = awa.Outcome{Err: awa.Faultf(awa.ErrBadInput, "entry %d of the voters' log is not a change", l.Index)}
			continue
		}
		entries = append(entries, e)
		at = append(at, i)
	}
	if len(entries) == 0 {
		return answers
	}
	var outcomes []awa.Outcome
	err := error(errBroken)
	if !m.broken.Load() {
		err = m.disk.Retry(func() (err error) {
			outcomes, err = m.list.Decide(entries)
			return err
		})
		if err != nil {
			m.broken.Store(true)
		}
		if err != nil && !errors.Is(err, ErrEnding) {
			m.fail(fmt.Errorf("write the node list: %w", err))
		}
	}
	for j, i := range at {
		if err != nil {
			answers[i] = awa.Outcome{Err: errBroken}
		} else {
			answers[i] = outcomes[j]
		}
	}
	return answers
}

// StoreConfiguration implements raft.ConfigurationStore. It saves the committed voters.
func (m *fsm) StoreConfiguration(index uint64, c raft.Configuration) {
	m.voters(voterSet(index, c.Servers))
}

func voterSet(index uint64, all []raft.Server) awa.VoterSet {
	v := awa.VoterSet{Index: index}
	for _, s := range all {
		if s.Suffrage == raft.Voter {
			v.UIDs = append(v.UIDs, string(s.ID))
		}
	}
	return v
}

// Snapshot implements raft.FSM. It saves the applied index first, because Raft drops the earlier
// entries and entries that changed nothing did not update the index on disk.
func (m *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if m.broken.Load() {
		return nil, errBroken
	}
	meta := m.list.Meta()
	if err := m.list.SetPlace(meta.Index, meta.Term); err != nil {
		m.disk.Failed(err)
		return nil, err // raft tries again
	}
	head, err := headOf(m.list)
	return &snapshot{head}, err
}

// Restore implements raft.FSM. It replaces the list with the snapshot, unless Raft has already applied
// later entries.
func (m *fsm) Restore(from io.ReadCloser) error {
	defer from.Close()
	d := json.NewDecoder(bufio.NewReader(from))
	var head snapshotHead
	if err := d.Decode(&head); err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	meta := m.list.Meta()
	if head.Version != snapshotWhole && head.Version != snapshotPosition || head.Cluster != meta.Cluster ||
		head.History != meta.History {
		return fmt.Errorf("the snapshot (version %d, cluster %s, history %s) is not of this list (cluster %s, history %s)",
			head.Version, head.Cluster, head.History, meta.Cluster, meta.History)
	}
	file := m.opened()   // raft passes neither the configuration nor the snapshot's place
	if head.Index == 0 { // written by an older release
		head.Index, head.Term = file.Index, file.Term
	}
	if head.Index > meta.Index {
		if err := m.restore(head, d); err != nil {
			return err
		}
	}
	m.StoreConfiguration(file.ConfigurationIndex, file.Configuration)
	return nil
}

// restore loads the list from a whole snapshot. For a position snapshot the list is already on disk,
// so it only sets the applied index.
func (m *fsm) restore(head snapshotHead, d *json.Decoder) error {
	write := func() error { return m.list.SetPlace(head.Index, head.Term) }
	if head.Version == snapshotWhole {
		changes, err := readWhole(head, d)
		if err != nil {
			return err
		}
		write = func() error { return m.list.Restore(changes, head.Index, head.Term) }
	} else if at := m.list.Position(); at != (awa.Position{State: head.State, Digest: head.Digest}) {
		return fmt.Errorf("the snapshot is of a list with the digest %s at change %d, and this list has come to change %d",
			head.Digest, head.State, at.State)
	}
	if err := m.disk.Retry(write); err != nil {
		return fmt.Errorf("apply the snapshot: %w", err)
	}
	return nil
}

// readWhole reads the changes that follow the head of a snapshot.
func readWhole(head snapshotHead, d *json.Decoder) ([]awa.Change, error) {
	var t awa.Translator
	changes := make([]awa.Change, 0, min(head.State, page))
	for i := uint64(1); i <= head.State; i++ {
		var c awa.Change
		if err := d.Decode(&c); err != nil {
			return nil, fmt.Errorf("read change %d of the snapshot: %w", i, err)
		}
		if c.ID != i {
			return nil, fmt.Errorf("change %d of the snapshot says that it is change %d", i, c.ID)
		}
		if head.Digest == (awa.Digest{}) { // written by a release without digests
			c = t.Translate(c)
		}
		changes = append(changes, c)
	}
	return changes, nil
}
