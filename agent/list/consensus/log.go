package consensus

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/hashicorp/raft"
)

// raftLog adapts a Log to raft.LogStore and raft.StableStore.
type raftLog struct {
	list Log
	disk *Disk // only writes need it
}

// The keys that raft uses in the stable store.
const (
	termKey     = "CurrentTerm"
	voteTermKey = "LastVoteTerm" // the term of the last vote
	voteKey     = "LastVoteCand" // the candidate that got the last vote
)

// errNotFound must have exactly this text, because raft compares it (api.go).
var errNotFound = errors.New("not found")

// FirstIndex implements raft.LogStore.
func (l raftLog) FirstIndex() (uint64, error) {
	first, _, err := l.list.LogBounds()
	return first, err
}

// LastIndex implements raft.LogStore.
func (l raftLog) LastIndex() (uint64, error) {
	_, last, err := l.list.LogBounds()
	return last, err
}

// GetLog implements raft.LogStore.
func (l raftLog) GetLog(index uint64, to *raft.Log) error {
	entry, ok, err := readEntry(l.list, index)
	*to = entry
	if !ok {
		return cmp.Or(err, raft.ErrLogNotFound)
	}
	return nil
}

// readEntry returns an entry of the log. ok is false if there is none at index.
func readEntry(list Log, index uint64) (l raft.Log, ok bool, err error) {
	b, ok, err := list.LogEntry(index)
	if ok {
		err = decodeLog(index, b, &l)
	}
	return l, ok && err == nil, err
}

// StoreLog implements raft.LogStore.
func (l raftLog) StoreLog(one *raft.Log) error { return l.StoreLogs([]*raft.Log{one}) }

// StoreLogs implements raft.LogStore; raft hands in consecutive entries, at least one.
func (l raftLog) StoreLogs(logs []*raft.Log) error {
	entries := make([][]byte, len(logs))
	for i, one := range logs {
		entries[i] = encodeLog(one)
	}
	err := l.list.AppendLog(logs[0].Index, entries)
	l.disk.Failed(err) // raft retries the entries
	return err
}

// IsMonotonic implements raft.MonotonicLogStore, so that raft deletes the log when the leader sends a
// snapshot. The log's tail may be uncommitted, and this agent would replicate it if it became leader.
func (l raftLog) IsMonotonic() bool { return true }

// DeleteRange implements raft.LogStore.
func (l raftLog) DeleteRange(min, max uint64) error { return l.list.DeleteLog(min, max) }

// A log entry on disk, version 1: term, time of appending in Unix
// nanoseconds (both 8 bytes big-endian), type (1 byte), length of the
// extensions (4 bytes), extensions, data.
const logHead = 8 + 8 + 1 + 4

func encodeLog(l *raft.Log) []byte {
	b := make([]byte, 0, logHead+len(l.Extensions)+len(l.Data))
	b = binary.BigEndian.AppendUint64(b, l.Term)
	b = binary.BigEndian.AppendUint64(b, uint64(l.AppendedAt.UnixNano()))
	b = append(b, byte(l.Type))
	b = binary.BigEndian.AppendUint32(b, uint32(len(l.Extensions)))
	b = append(b, l.Extensions...)
	return append(b, l.Data...)
}

func decodeLog(index uint64, b []byte, to *raft.Log) error {
	if len(b) < logHead {
		return fmt.Errorf("entry %d of the voters' log has only %d bytes", index, len(b))
	}
	n := int64(binary.BigEndian.Uint32(b[17:])) // an int of 32 bits would overflow
	if int64(len(b)) < logHead+n {
		return fmt.Errorf("entry %d of the voters' log is cut short", index)
	}
	*to = raft.Log{
		Index: index, Term: binary.BigEndian.Uint64(b),
		AppendedAt: time.Unix(0, int64(binary.BigEndian.Uint64(b[8:]))),
		Type:       raft.LogType(b[16]),
		Extensions: b[logHead : logHead+n],
		Data:       b[logHead+n:],
	}
	return nil
}

// Set implements raft.StableStore.
func (l raftLog) Set(key, value []byte) error {
	err := l.disk.mustWrite("keep the vote on disk", func() error { return l.list.SetStable(string(key), value) })
	if err != nil {
		// raft panics if it can't save its term or vote, and continuing would make elections unsafe.
		// So end this raft goroutine; the agent stops.
		runtime.Goexit()
	}
	return nil
}

// Get implements raft.StableStore.
func (l raftLog) Get(key []byte) ([]byte, error) {
	value, ok, err := l.list.Stable(string(key))
	if err == nil && !ok {
		return nil, errNotFound
	}
	return value, err
}

// SetUint64 implements raft.StableStore.
func (l raftLog) SetUint64(key []byte, value uint64) error {
	return l.Set(key, bigEndian(value))
}

// GetUint64 implements raft.StableStore.
func (l raftLog) GetUint64(key []byte) (uint64, error) {
	value, err := l.Get(key)
	if err == nil && len(value) != 8 {
		err = fmt.Errorf("the value of %s has %d bytes: 8 were expected", key, len(value))
	}
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

func bigEndian(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
