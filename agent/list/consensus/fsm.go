package consensus

import (
	"io"
	"sync"

	"github.com/goccy/go-json"
	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// fsm makes the list Raft's state machine, and its store of snapshots (see snapshot.go). The list
// records its applied index, so a replay after a crash only adds missing changes.
type fsm struct {
	list List
	disk *Disk
	// announce gets a request after each batch. It may be nil.
	announce announcements

	mu     sync.Mutex // held while the list or the base is written
	broken bool       // a write failed, so nothing later may be applied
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

// decodeEntry reads an entry of Raft's log. One that can't be read has the zero Edit, which the list refuses.
func decodeEntry(l *raft.Log) awa.Entry {
	var c command
	if json.Unmarshal(l.Data, &c) != nil {
		c = command{}
	}
	edit := awa.Edit{Action: c.Action, Data: []byte(c.Data), Key: c.Key, ID: c.ID, IfChanged: c.IfChanged}
	return awa.Entry{Index: l.Index, Term: l.Term, Edit: edit}
}

// errBroken is returned for edits after the disk has failed.
var errBroken = awa.Faultf(awa.ErrUnknownOutcome, "the agent's disk failed, and the change may have been made: "+
	"repeat it at another agent with the same Idempotency-Key")

// Apply implements raft.FSM.
func (m *fsm) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. The answers are awa.Outcome. A configuration moves the base,
// so that a snapshot never names voters that this agent knows to be replaced.
func (m *fsm) ApplyBatch(logs []*raft.Log) []any {
	var entries []awa.Entry
	var configurations []base
	for _, l := range logs {
		if l.Type == raft.LogConfiguration {
			servers := raft.DecodeConfiguration(l.Data).Servers
			next := base{At: place{l.Term, l.Index}, Servers: servers, ServersIndex: l.Index}
			configurations = append(configurations, next)
		} else {
			entries = append(entries, decodeEntry(l))
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var outcomes []awa.Outcome
	m.writeUnlessBroken("write the node list", func() (err error) {
		outcomes, err = m.list.Decide(entries)
		return err
	})
	for _, next := range configurations {
		m.writeUnlessBroken("keep the voters on disk", func() error { return m.advance(next) })
	}
	m.announce.request()
	answers := make([]any, len(logs))
	for i, l := range logs {
		if m.broken {
			answers[i] = awa.Outcome{Err: errBroken}
		} else if l.Type != raft.LogConfiguration {
			answers[i] = outcomes[0]
			outcomes = outcomes[1:]
		}
	}
	return answers
}

// writeUnlessBroken calls write unless an earlier write has failed, and records a failure. The caller holds mu.
func (m *fsm) writeUnlessBroken(what string, write func() error) {
	if m.broken {
		return
	}
	if err := m.disk.mustWrite(what, write); err != nil {
		m.broken = true
	}
}

// advance moves the base forward to the place and configuration of next, and stores its voters. The
// list must have applied that place. The caller holds mu.
func (m *fsm) advance(next base) error {
	b, err := load[base](m.list, baseKey)
	if err != nil {
		return err
	}
	if next.At.Index <= b.At.Index {
		return m.list.SetVoters(b.voters())
	}
	if next.VotersSince == 0 {
		next.VotersSince = b.voters().Then(next.ServersIndex, next.voters().UIDs).Since
	}
	next.History = b.History
	next.Dropped = b.Dropped
	if err := next.save(m.list); err != nil {
		return err
	}
	return m.list.SetVoters(next.voters())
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

// Snapshot implements raft.FSM. There is nothing to write, because the list is on disk.
func (m *fsm) Snapshot() (raft.FSMSnapshot, error) { return emptySnapshot{}, nil }

// Restore implements raft.FSM. There is nothing to read, because sink.Close has written the list.
func (m *fsm) Restore(io.ReadCloser) error { return nil }

type emptySnapshot struct{}

func (emptySnapshot) Persist(raft.SnapshotSink) error { return nil }
func (emptySnapshot) Release()                        {}
