package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// An unwritable disk is not fatal. Until writes succeed again, the agent answers pings and reports the
// problem, but accepts no log entries, grants no votes and does not lead.
//
// A write that hangs can block Raft's main loop and the caller of Maintain, so neither can be relied on to
// give up the leadership. Instead the agent's Raft streams fail (see streamLayer), and the other voters
// elect a leader as if it had stopped. They also fail if Config.DiskFault says that no write can succeed,
// because a handover would have to store the new term.

// Disk tracks whether the data directory is writable. Its methods are safe for concurrent use.
type Disk struct {
	room    func() error         // makes a test write
	writing func() time.Duration // how long the current write has been running
	log     *slog.Logger
	stop    chan struct{} // closed by Close
	once    sync.Once
	fatal   chan error    // capacity 1: the first reason why the agent must stop
	retries atomic.Uint64 // how many writes Retry has had to repeat

	mu   sync.Mutex
	code awa.HealthCode // "" while the disk is writable
	err  error
}

// diskPause is the delay before a failed write is retried.
const diskPause = 250 * time.Millisecond

// hangsAfter is how long a write must take for the disk to count as hung. A VM snapshot can delay a
// write for several seconds.
const hangsAfter = 20 * time.Second

func newDisk(room func() error, writing func() time.Duration, log *slog.Logger) *Disk {
	return &Disk{room: room, writing: writing, log: log, stop: make(chan struct{}), fatal: make(chan error, 1)}
}

// Close makes Retry stop waiting. Call it when the agent stops.
func (d *Disk) Close() { d.once.Do(func() { close(d.stop) }) }

// diskCode returns the health code for an error of the disk, or "" if retrying won't help.
func diskCode(err error) awa.HealthCode {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return awa.DiskFull
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.EIO):
		return awa.DiskReadOnly
	}
	return ""
}

// Failed records a write error and reports whether it may be temporary.
func (d *Disk) Failed(err error) bool {
	code := diskCode(err)
	if code == "" {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.code == "" {
		d.log.Error("can't write to the disk: the node list can't be updated", "health",
			string(code), "error", err)
	}
	d.code, d.err = code, err
	return true
}

// Condition returns the current disk problem, or the zero Condition. The caller fills in its Agent.
func (d *Disk) Condition() awa.Condition {
	d.mu.Lock()
	defer d.mu.Unlock()
	lasted := d.writing()
	switch {
	case d.code == awa.DiskFull:
		return awa.NewCondition(d.code, "", fmt.Sprintf("the disk is full, so the agent misses changes (%v)", d.err),
			"free disk space")
	case d.code == awa.DiskReadOnly:
		return unwritable(fmt.Sprintf("the disk is not writable, so the agent misses changes (%v)", d.err))
	case lasted > hangsAfter: // the write may still finish, so there is nothing to retry
		return unwritable(fmt.Sprintf("the disk hangs, so the agent misses changes (a write has taken %v)",
			words.Duration(lasted.Round(time.Second))))
	}
	return awa.Condition{}
}

func unwritable(detail string) awa.Condition {
	return awa.NewCondition(awa.DiskReadOnly, "", detail, "check the disk and its mounts")
}

// hangs reports whether the current write has taken so long that the disk counts as hung. It never blocks.
func (d *Disk) hangs() bool { return d.writing() > hangsAfter }

// awaitWrite waits until no slow write is running. It returns ErrEnding if the agent stops first.
func (d *Disk) awaitWrite() error {
	for d.writing() > diskPause {
		if err := d.pause(); err != nil {
			return err
		}
	}
	return nil
}

// stopWithin is the timeout for stopping Raft. It is extended while a write is blocked.
const stopWithin = 10 * time.Second

// awaitRaft calls ended, which waits for Raft to stop. It returns errSlow after stopWithin in which the disk was not to
// blame, and ErrEnding if the agent stops first.
func (d *Disk) awaitRaft(ended func() error) error {
	done := make(chan error, 1)
	go func() { done <- ended() }()
	for {
		retries := d.retries.Load()
		select {
		case err := <-done:
			return err
		case <-d.stop:
			return ErrEnding
		case <-time.After(stopWithin):
		}
		if d.retries.Load() == retries && d.writing() == 0 {
			return errSlow
		}
	}
}

// pause waits for diskPause. It returns ErrEnding if the agent stops first.
func (d *Disk) pause() error {
	select {
	case <-time.After(diskPause):
		return nil
	case <-d.stop:
		return ErrEnding
	}
}

// probe makes a test write after a failure, and reports whether the disk has just recovered.
func (d *Disk) probe() (recovered bool) {
	d.mu.Lock()
	failed := d.code != ""
	d.mu.Unlock()
	if !failed || d.room() != nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.code, d.err = "", nil
	d.log.Info("the disk is writable again")
	return true
}

// ErrEnding is returned by Retry if the agent stops while the disk is unwritable.
var ErrEnding = errors.New("can't write to the disk while stopping")

// Retry calls write until it succeeds or fails for a reason other than a full, read-only or failed disk, so
// that no committed entry or vote is lost.
func (d *Disk) Retry(write func() error) error {
	for {
		err := write()
		if err == nil || !d.Failed(err) {
			return err
		}
		d.retries.Add(1)
		if err := d.pause(); err != nil {
			return err
		}
	}
}

// mustWrite is like Retry, for a write that the agent can't continue without. Fatal returns its error too.
func (d *Disk) mustWrite(what string, write func() error) error {
	err := d.Retry(write)
	if err != nil && !errors.Is(err, ErrEnding) {
		select {
		case d.fatal <- fmt.Errorf("%s: %w", what, err):
		default: // an earlier error is already waiting
		}
	}
	return err
}

// Fatal waits for an error after which the agent must stop. It returns nil if ctx ends first.
func (d *Disk) Fatal(ctx context.Context) error {
	select {
	case err := <-d.fatal:
		return err
	case <-ctx.Done():
		return nil
	}
}
