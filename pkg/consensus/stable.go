package consensus

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"are-we-alive/pkg/awa"
)

// The stable values of this package, beside those of raft.
const (
	// retiredKey holds the voters without this agent, in JSON, as a majority named
	// them; "{}" when it never lost its vote.
	retiredKey = "awa.retired"
	// floorKey holds where the log ended that was dropped: term and index, 8 bytes
	// each, big-endian.
	floorKey = "awa.floor"
	// droppingKey holds the byte 1 while the log and the snapshots are being dropped.
	// After a crash in between the rest must go too: a snapshot without the log could
	// make this agent lead alone.
	droppingKey = "awa.dropping"
	// adoptingKey holds the Adoption that is under way, in JSON, and "{}" otherwise,
	// so that no list is ever left with the votes of another history.
	adoptingKey = "awa.adopting"
	// rebootstrapKey holds the snapshotHead of the log that is to be created again, in
	// JSON, and "{}" otherwise.
	rebootstrapKey = "awa.rebootstrap"
)

// none is the value of a key for which there is nothing to complete.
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

// retired returns the configuration that took this agent's vote, as it was proven; its
// index is 0 when none did.
func retired(disk Log) (awa.VoterSet, error) { return load[awa.VoterSet](disk, retiredKey) }

// floor returns where the log ended that this agent dropped last.
func floor(disk Log) (place, error) {
	b, ok, err := disk.Stable(floorKey)
	if err != nil || !ok || len(b) != 16 {
		return place{}, err
	}
	return place{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
}

// setFloor remembers where the log ends that is to be dropped.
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
