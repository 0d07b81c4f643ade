package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
)

// A disk that takes no writes ends nothing: this agent continues as a follower that
// can't follow. It answers pings and says what is wrong, takes no entry of Raft's
// log, grants no vote and doesn't lead, until there is room again.

// Disk knows whether the data directory takes writes. Its methods are safe for concurrent
// use.
type Disk struct {
	room    func() error         // nil when it does
	writing func() time.Duration // for how long the write under way has lasted
	log     *slog.Logger
	stop    chan struct{} // closed by Close
	once    sync.Once

	mu    sync.Mutex
	code  awa.HealthCode // "" while all is well
	err   error
	stuck chan struct{} // closed while all is not
}

// diskPause is how long a write that failed waits before it is tried again.
const diskPause = 250 * time.Millisecond

// hangsAfter is how long a write lasts on a disk that hangs. A snapshot of the machine may hold one up for some
// seconds.
const hangsAfter = 20 * time.Second

// newDisk makes a Disk; room tries to write, and writing returns for how long the write under way has lasted.
func newDisk(room func() error, writing func() time.Duration, log *slog.Logger) *Disk {
	return &Disk{room: room, writing: writing, log: log, stop: make(chan struct{}), stuck: make(chan struct{})}
}

// Close ends all waits of Retry: the agent stops.
func (d *Disk) Close() { d.once.Do(func() { close(d.stop) }) }

// diskCode returns the health code of an error of a write, or "" for one that
// waiting doesn't help.
func diskCode(err error) awa.HealthCode {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return awa.DiskFull
	case errors.Is(err, syscall.EROFS):
		return awa.DiskReadOnly
	}
	return ""
}

// Failed notes an error of a write, and reports whether it may pass. A nil disk
// notes nothing.
func (d *Disk) Failed(err error) bool {
	code := diskCode(err)
	if code == "" || d == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.code == "" {
		close(d.stuck)
		d.log.Error("the disk takes no writes: the node list can't be updated", "health",
			string(code), "error", err)
	}
	d.code, d.err = code, err
	return true
}

// Condition returns what is wrong, or the zero Condition.
func (d *Disk) Condition() awa.Condition {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch lasted := d.writing(); {
	case d.code == awa.DiskFull:
		return awa.Condition{Code: d.code, Text: fmt.Sprintf("the disk is full, so the agent misses changes: free "+
			"disk space (%v)", d.err)}
	case d.code == awa.DiskReadOnly:
		return awa.Condition{Code: d.code, Text: fmt.Sprintf("the disk takes no writes, so the agent misses changes: "+
			"check the disk and its mounts (%v)", d.err)}
	case lasted > hangsAfter: // which it may end at any time, so nothing has to be tried again
		return awa.Condition{Code: awa.DiskReadOnly, Text: fmt.Sprintf("the disk hangs, so the agent misses changes: "+
			"check the disk and its mounts (a write has lasted %v)", lasted.Round(time.Second))}
	}
	return awa.Condition{}
}

// Stuck returns a channel that is closed while the disk takes no writes.
func (d *Disk) Stuck() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stuck
}

// probe tries to write after a failure, and reports whether that has just become
// possible.
func (d *Disk) probe() (again bool) {
	d.mu.Lock()
	failed := d.code != ""
	d.mu.Unlock()
	if !failed || d.room() != nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.code, d.err, d.stuck = "", nil, make(chan struct{})
	d.log.Info("the disk takes writes again")
	return true
}

// ErrEnding is what Retry returns when the agent stops before the disk takes
// writes.
var ErrEnding = errors.New("the agent stops, and its disk takes no writes")

// Retry calls write until it succeeds, or fails for another reason than a disk that
// takes no writes. So nothing that Raft has decided, and no vote, is ignored.
func (d *Disk) Retry(write func() error) error {
	for {
		err := write()
		if err == nil || !d.Failed(err) {
			return err
		}
		select {
		case <-time.After(diskPause):
		case <-d.stop:
			return ErrEnding
		}
	}
}
