package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/goccy/go-json"
	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// baseKey stores the base in JSON, in the stable store, which this package shares with raft.
const baseKey = "awa.base"

// base is what Raft's log continues from. The list is on the same disk, so the base takes the place of
// a snapshot file.
type base struct {
	History awa.History `json:"history"`
	// At is an entry that the list has applied. It is zero on a dormant agent.
	At place `json:"at"`
	// Servers is the configuration at At, and ServersIndex is the entry that made it.
	Servers      []raft.Server `json:"servers"`
	ServersIndex uint64        `json:"servers_index"`
	// VotersSince is the entry at which the voters among Servers last changed.
	// It is 0 in a file from before VoterSet.Since.
	VotersSince uint64 `json:"voters_since,omitempty"`
	// Dropped is the end of the log that this agent last dropped.
	Dropped place `json:"dropped"`
}

// voters returns the voters at the base.
func (b base) voters() awa.VoterSet {
	v := voterSet(b.ServersIndex, b.Servers)
	v.Since = b.VotersSince
	return v
}

// place is a position in Raft's log. The log that ends at the later place may have more committed
// entries (Raft, section 5.4.1).
type place struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

func (p place) after(q place) bool {
	if p.Term != q.Term {
		return p.Term > q.Term
	}
	return p.Index > q.Index
}

// load reads a stable value in JSON. It returns the zero value if there is none.
func load[T any](disk Log, key string) (v T, err error) {
	text, ok, err := disk.Stable(key)
	if err == nil && ok {
		err = json.Unmarshal(text, &v)
	}
	return v, err
}

func (b base) save(disk Log) error {
	text, err := json.Marshal(b)
	if err != nil {
		return err
	}
	return disk.SetStable(baseKey, text)
}

// logEnd returns the base, and the last entry of the log or, without a later one, the base's place.
func logEnd(disk Log) (b base, end place, err error) {
	b, err = load[base](disk, baseKey)
	_, last, boundsErr := disk.LogBounds()
	err = errors.Join(err, boundsErr)
	if err != nil || last <= b.At.Index {
		return b, b.At, err
	}
	l, _, err := readEntry(disk, last)
	return b, place{l.Term, l.Index}, err
}

// newestServers returns the newest configuration in the log after a base, or else the base's, and its index.
func newestServers(list Log, b base) (servers []raft.Server, index uint64, err error) {
	_, last, err := list.LogBounds()
	if err != nil {
		return b.Servers, b.ServersIndex, err
	}
	for i := last; i > b.At.Index; i-- {
		l, _, err := readEntry(list, i)
		if err != nil {
			return b.Servers, b.ServersIndex, err
		}
		if l.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(l.Data).Servers, i, nil
		}
	}
	return b.Servers, b.ServersIndex, nil
}

// prepare makes Raft's data on disk fit the list. If Raft does not write the list, the log is dropped.
// A sole voter then starts a new one, and any other agent waits for a leader's snapshot.
func prepare(list List, log *slog.Logger) error {
	m := list.Meta()
	b, end, err := logEnd(list)
	if err != nil {
		return err
	}
	raftWritesList := m.Index > 0
	if raftWritesList && b.At.Index > 0 && b.History == m.History {
		return continueLog(list, b)
	}
	if raftWritesList && end.Index > 0 {
		log.Error("Raft's log can't be continued and is dropped; the node list stays", "state", list.State())
	}
	if err := Leave(list); err != nil {
		return err
	}
	next := base{History: m.History, Dropped: b.Dropped}
	if end.after(b.Dropped) {
		next.Dropped = end
	}
	historyChanged := b.History != m.History && b.History != (awa.History{})
	if historyChanged { // places and terms of two histories can't be compared
		next.Dropped = place{}
		if err := list.DeleteLog(0, math.MaxUint64); err != nil {
			return err
		}
		if err := list.SetStable(termKey, bigEndian(0)); err != nil {
			return err
		}
		if err := list.SetStable(voteTermKey, bigEndian(0)); err != nil {
			return err
		}
	}
	if err := next.save(list); err != nil {
		return err
	}
	if err := list.DeleteLog(0, math.MaxUint64); err != nil {
		return err
	}
	if !m.OnlyVoter() {
		return nil
	}
	return startLog(list, next)
}

// continueLog deletes stale entries from a log that continues from b, and stores the voters of b.
func continueLog(list List, b base) error {
	_, hasBaseEntry, err := list.LogEntry(b.At.Index)
	if err != nil {
		return err
	}
	lastStale := uint64(1) // clusters founded in format 1 have an entry 1; without it, new voters get a snapshot
	if !hasBaseEntry {
		lastStale = b.At.Index // a crash after a snapshot left the log that it replaced
	}
	if err := list.DeleteLog(1, lastStale); err != nil {
		return err
	}
	return list.SetVoters(b.voters())
}

// startLog makes this agent the sole voter of an empty log, whose entries come after all that the list
// or other agents may know.
func startLog(list List, b base) error {
	m := list.Meta()
	term, err := raftLog{list: list}.GetUint64([]byte(termKey))
	if err != nil && !errors.Is(err, errNotFound) {
		return err
	}
	last := place{max(term, b.Dropped.Term), max(m.Voters.Index, b.Dropped.Index)}
	newest := func(c awa.Change) { last = place{max(last.Term, c.Term), max(last.Index, c.Index)} }
	if err := EachChange(list, list.State(), newest); err != nil {
		return err
	}
	b.At = place{last.Term + 1, last.Index + 1}
	b.Servers = []raft.Server{{ID: raft.ServerID(m.UID), Address: raft.ServerAddress(m.UID)}}
	b.ServersIndex = b.At.Index
	b.VotersSince = m.Voters.Mark().Since
	if err := list.SetStable(termKey, bigEndian(b.At.Term)); err != nil {
		return err
	}
	if err := b.save(list); err != nil {
		return err
	}
	return list.SetPlace(b.At.Index, b.At.Term, b.voters())
}

// Leave ends Raft's writing of the list, so that the next Start drops the log. Raft must be stopped.
func Leave(list List) error {
	m := list.Meta()
	if m.OnlyVoter() {
		if err := applyPending(list); err != nil {
			return err
		}
	}
	return list.SetPlace(0, 0, m.Voters)
}

// applyPending applies the entries of Raft's log that the list lacks: an edit acknowledged just before a
// crash is only in the log. Raft must be stopped, and this agent must be or become the sole voter. If
// the list lacks nothing, applyPending writes nothing, so that an agent can start on a full disk.
func applyPending(list List) error {
	b, end, err := logEnd(list)
	applied := list.Meta().Index
	if err != nil || applied == 0 {
		return err
	}
	var entries []awa.Entry
	for index := max(applied, b.At.Index) + 1; index <= end.Index; index++ {
		l, ok, err := readEntry(list, index)
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		if l.Type == raft.LogCommand {
			entries = append(entries, decodeEntry(&l))
		}
	}
	_, err = list.Decide(entries)
	return err
}

// Bootstrap creates a cluster with an empty list and this agent as the sole voter. The data directory
// must not have a list.
func Bootstrap(list List) error {
	return BootstrapFrom(list, awa.ChangeSet{Cluster: awa.NewUID(), History: awa.NewHistory(awa.History{})})
}

// BootstrapFrom writes a list to an empty data directory and makes this agent the sole voter. It
// writes the list last, so that after a power failure the directory still counts as empty.
func BootstrapFrom(list List, set awa.ChangeSet) error {
	m := list.Meta()
	if m.Cluster != "" {
		return fmt.Errorf("the data directory already has the node list of cluster %s", m.Cluster)
	}
	if err := list.SetPlace(0, 0, soleVoterSet(m)); err != nil {
		return err
	}
	return list.Init(set)
}

// Recover makes this agent the sole voter of a new history, which keeps the list and records the fork.
// Raft must be stopped. epoch must be higher than every known epoch of this cluster. The history is
// doubtful, because other voters may still be running. If the list changes concurrently, Recover does
// nothing and returns awa.ErrConflict.
func Recover(list List, epoch uint64) (awa.History, error) {
	h := historyAfter(max(epoch-1, list.Meta().Epoch)).Doubtful(time.Now())
	return h, beginHistory(list, h)
}

// ReplaceVoters is like Recover, for an agent that has found out by itself that the voters lost are gone for good.
func ReplaceVoters(list List, lost awa.VoterSet) (awa.History, error) {
	m := list.Meta()
	h := historyAfter(m.Epoch).Replacing(m.History, lost.Mark())
	return h, beginHistory(list, h)
}

func historyAfter(epoch uint64) awa.History { return awa.NewHistory(awa.History{Epoch: epoch}) }

// beginHistory makes this agent the sole voter of the history h, which continues its list.
func beginHistory(list List, h awa.History) error {
	if err := applyPending(list); err != nil {
		return err
	}
	m := list.Meta()
	m.History = h
	m.Fork = list.Position()
	m.Voters = soleVoterSet(m)
	return list.Rebase(m.Fork.State, m.Fork.State, m, "a new history began")
}

// soleVoterSet returns a voter set that has only this agent, and is newer than the voters that it knows.
func soleVoterSet(m awa.Meta) awa.VoterSet {
	return awa.VoterSet{Index: m.Voters.Index + 1, UIDs: []string{m.UID}}
}
