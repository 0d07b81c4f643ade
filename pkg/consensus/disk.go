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

// An unwritable disk is not fatal. Until writes succeed again, the agent answers pings and reports the
// problem, but accepts no log entries, grants no votes and does not lead.

// Disk tracks whether the data directory is writable. Its methods are safe for concurrent use.
type Disk struct {
	room    func() error         // makes a test write
	writing func() time.Duration // how long the current write has been running
	log     *slog.Logger
	stop    chan struct{} // closed by Close
	once    sync.Once

	mu    sync.Mutex
	code  awa.HealthCode // "" while the disk is writable
	err   error
	stuck chan struct{} // closed while the disk is unwritable
}

// diskPause is the delay before a failed write is retried.
const diskPause = 250 * time.Millisecond

// hangsAfter is how long a write must take for the disk to count as hung. A VM snapshot can delay a
// write for several seconds.
const hangsAfter = 20 * time.Second

func newDisk(room func() error, writing func() time.Duration, log *slog.Logger) *Disk {
	return &Disk{room: room, writing: writing, log: log, stop: make(chan struct{}), stuck: make(chan struct{})}
}

// Close makes Retry stop waiting. Call it when the agent stops.
func (d *Disk) Close() { d.once.Do(func() { close(d.stop) }) }

// diskCode returns the health code for a write error, or "" if retrying won't help.
func diskCode(err error) awa.HealthCode {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return awa.DiskFull
	case errors.Is(err, syscall.EROFS):
		return awa.DiskReadOnly
	}
	return ""
}

// Failed records a write error and reports whether it may be temporary. A nil Disk records nothing and
// returns false.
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

// Condition returns the current disk problem, or the zero Condition.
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
	case lasted > hangsAfter: // the write may still finish, so there is nothing to retry
		return awa.Condition{Code: awa.DiskReadOnly, Text: fmt.Sprintf("the disk hangs, so the agent misses changes: "+
			"check the disk and its mounts (a write has lasted %v)", lasted.Round(time.Second))}
	}
	return awa.Condition{}
}

// Stuck returns a channel that is closed while the disk is unwritable.
func (d *Disk) Stuck() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stuck
}

// probe makes a test write after a failure, and reports whether the disk has just recovered.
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

// ErrEnding is returned by Retry if the agent stops while the disk is unwritable.
var ErrEnding = errors.New("the agent stops, and its disk takes no writes")

// Retry calls write until it succeeds or fails for a reason other than a full or read-only disk, so
// that no committed entry or vote is lost.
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
