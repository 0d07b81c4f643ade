package consensus

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"are-we-alive/pkg/awa"
)

// This package's keys in the stable store, which it shares with raft.
const (
	// retiredKey stores the confirmed voter set that made this agent drop its log, in JSON, or "{}".
	retiredKey = "awa.retired"
	// floorKey stores the end of the dropped log: term and index, 8 bytes each, big-endian.
	floorKey = "awa.floor"
	// droppingKey stores the byte 1 while the log and snapshots are being dropped. After a crash the
	// drop must be completed, because a snapshot without the log could make this agent lead alone.
	droppingKey = "awa.dropping"
	// adoptingKey stores the Adoption in progress, in JSON, or "{}". It ensures that a crash never
	// leaves a list with the votes of another history.
	adoptingKey = "awa.adopting"
	// rebootstrapKey stores the snapshotHead of the log to rebuild, in JSON, or "{}".
	rebootstrapKey = "awa.rebootstrap"
)

// none is the value of a key with no pending operation.
const none = "{}"

// load reads a value that is kept in JSON. It returns the zero value if there is none.
func load[T any](disk Log, key string) (v T, err error) {
	text, ok, err := disk.Stable(key)
	if err == nil && ok {
		err = json.Unmarshal(text, &v)
	}
	if err != nil {
		return v, fmt.Errorf("read %s: %w", key, err)
	}
	return v, nil
}

// keep writes a value in JSON.
func keep(disk Log, key string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return disk.SetStable(key, text)
}

// retired returns the voter set stored under retiredKey. Its index is 0 if there is none.
func retired(disk Log) (awa.VoterSet, error) { return load[awa.VoterSet](disk, retiredKey) }

// floor returns the end of the log that this agent last dropped.
func floor(disk Log) (place, error) {
	b, ok, err := disk.Stable(floorKey)
	if err != nil || !ok || len(b) != 16 {
		return place{}, err
	}
	return place{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
}

// setFloor records the end of the log before it is dropped.
func (c *Consensus) setFloor() error {
	end, err := c.logEnd()
	if err != nil || end.index == 0 {
		return err
	}
	return c.list.SetStable(floorKey, append(bigEndian(end.term), bigEndian(end.index)...))
}

// logEnd returns where the log on the disk ends, the zero place if it is empty.
func (c *Consensus) logEnd() (place, error) {
	_, last, err := c.list.LogBounds()
	if err != nil {
		return place{}, err
	}
	l, _, err := c.entry(last)
	return place{l.Term, l.Index}, err
}
