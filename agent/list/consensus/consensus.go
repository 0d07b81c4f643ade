package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"

	"are-we-alive/agent/list/backoff"
)

// Consensus is this agent's part in Raft. Its methods are safe for concurrent use, except that Start,
// Stop, Restart, Hold and Maintain must not run concurrently with each other.
type Consensus struct {
	// Disk tracks whether writes succeed.
	Disk *Disk
	// Metronome times the heartbeats. Periodic jobs that follow it need no wake-up of their own on a leader.
	Metronome backoff.Metronome

	cfg  Config
	list List
	uid  string
	log  *slog.Logger

	run       atomic.Pointer[run] // nil while stopped
	held      atomic.Bool         // Start does nothing, because another agent has the same uid
	proposals singleflight.Group  // edits in flight, by term and content
}

// run is Raft from one Start to the next Stop.
type run struct {
	*raft.Raft
	transport  *transport
	streams    *streamLayer
	entries    raft.LogStore // the log, with its newest entries in memory
	loops      sync.WaitGroup
	started    time.Time
	caughtUp   atomic.Bool // this agent's log has caught up with the other voters
	askedAt    time.Time   // when retireIfRemoved last asked the other voters
	upToDateAt time.Time   // when followNewerVoters last found the log up to date

	// appending is held while an edit is handed to Raft, and throughout Extend.
	appending *semaphore.Weighted
}

// New makes a Consensus; it starts nothing.
func New(cfg Config) *Consensus {
	cfg.Timing = cfg.Timing.WithDefaults()
	return &Consensus{
		Disk:      newDisk(cfg.List.Room, cfg.List.Writing, cfg.Log),
		Metronome: backoff.NewMetronome(),
		cfg:       cfg,
		list:      cfg.List,
		uid:       cfg.List.Meta().UID,
		log:       cfg.Log,
	}
}

// Start starts Raft, unless it runs or this agent is held. It may block while the disk is unwritable.
func (c *Consensus) Start() error {
	if c.Running() || c.Held() {
		return nil
	}
	if err := c.Disk.Retry(func() error { return prepare(c.list, c.log) }); err != nil {
		return fmt.Errorf("prepare Raft's log: %w", err)
	}
	logger := newRaftLogger(c.log, c.cfg.Name)
	logStore := raftLog{c.list, c.Disk}
	requests := make(announcements, 1)
	machine := &fsm{list: c.list, disk: c.Disk, announce: requests} // also the snapshot store
	cache, err := raft.NewLogCache(512, logStore)
	if err != nil {
		return err
	}
	streams := newStreamLayer(c.uid, c.isDiskUnusable, c.cfg.Dial)
	r := &run{streams: streams, entries: cache, started: time.Now(), upToDateAt: time.Now()}
	r.appending = semaphore.NewWeighted(1)
	r.transport = newTransport(c, r.streams, logger)
	config := raftConfig(c.uid, c.cfg.Timing, logger)
	r.Raft, err = raft.NewRaft(config, machine, cache, voteGuard{logStore, c}, machine, r.transport)
	if err != nil {
		return errors.Join(fmt.Errorf("start Raft: %w", err), r.transport.Close())
	}
	requests.requestOnReturn(r.Raft)
	r.loops.Go(func() { c.keepAnnouncing(r, requests) })
	r.loops.Go(func() { c.paceHeartbeats(r) })
	c.run.Store(r)
	if slices.Equal(r.voters(), []string{c.uid}) { // a sole voter need not wait for a heartbeat timeout
		r.transport.inject(&raft.TimeoutNowRequest{RPCHeader: header})
	}
	return nil
}

func raftConfig(uid string, t Timing, log hclog.Logger) *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(uid)
	rc.HeartbeatTimeout = t.Heartbeat
	rc.ElectionTimeout = t.Heartbeat
	// The lease only decides when a leader without a majority steps down; no read relies on it. Use
	// the longest that raft allows, because short leases cause elections on a busy server.
	rc.LeaderLeaseTimeout = t.Heartbeat
	rc.CommitTimeout = t.Commit
	rc.ShutdownOnRemove = false // with true the transport stays open
	rc.SnapshotInterval = t.Compact
	rc.SnapshotThreshold = t.Entries
	rc.TrailingLogs = t.Entries / 4
	rc.NoSnapshotRestoreOnStart = true // the base is never ahead of the list
	rc.BatchApplyCh = true             // lets concurrent edits share a write more often
	rc.NoLegacyTelemetry = true
	rc.Logger = log
	return rc
}

// Stop stops Raft and closes the streams to other voters. It fails if that takes longer than
// timeout, because raft's shutdown can hang on a busy state machine.
func (c *Consensus) Stop(timeout time.Duration) error {
	return c.stop(func(ended func() error) error { return within(timeout, ended) })
}

// stop stops Raft. await decides how long to wait for its end.
func (c *Consensus) stop(await func(ended func() error) error) error {
	r := c.run.Swap(nil)
	if r == nil {
		return nil
	}
	stopped := r.Shutdown()
	ended := func() error {
		r.loops.Wait()
		return stopped.Error()
	}
	return errors.Join(r.transport.Close(), await(ended))
}

// Restart stops Raft, calls change to modify the list or Raft's data on disk, and starts Raft again,
// also if change fails. It waits for a write that hangs or lacks room, because Raft can't stop before that ends.
func (c *Consensus) Restart(change func() error) error {
	if err := c.Disk.awaitWrite(); err != nil {
		return err
	}
	if err := c.stop(c.Disk.awaitRaft); err != nil {
		return fmt.Errorf("stop Raft: %w", err)
	}
	changeErr := change()
	if err := c.Start(); err != nil {
		return err
	}
	return changeErr
}

// Hold keeps Raft stopped, or with false starts it again. It is used when another agent has the same
// uid, because two voters with one uid could vote twice. While held, the agent fetches changes.
func (c *Consensus) Hold(held bool) error {
	c.held.Store(held)
	return c.Restart(func() error { return Leave(c.list) })
}

// Held reports whether this agent is held.
func (c *Consensus) Held() bool { return c.held.Load() }

// HandOver transfers the leadership to the voter with uid to, or to any voter if to is "". It does
// nothing unless this agent leads and there is another voter. It takes at most a second.
func (c *Consensus) HandOver(to string) {
	r := c.run.Load()
	if !r.leads() || len(c.list.Meta().Voters.UIDs) < 2 {
		return
	}
	// If the transfer fails, raft refuses edits until its timeout, which a calm leader has stretched.
	r.transport.noteTrouble()
	c.setTimeout(r, c.cfg.Timing.Heartbeat)
	transfer := r.LeadershipTransfer
	if to != "" {
		transfer = func() raft.Future { return r.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)) }
	}
	if err := within(time.Second, transfer().Error); err != nil {
		c.log.Info("can't hand over the leadership", "error", err)
		return
	}
	c.log.Info("handed over the leadership")
}

// errSlow means that a raft future did not complete in time.
var errSlow = errors.New("raft did not answer in time")

// within calls do, usually a future's Error method, and waits at most d.
func within(d time.Duration, do func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return wait(ctx, do)
}

// wait calls do and returns its error, or errSlow if ctx ends first. Some futures never complete while
// raft shuts down.
func wait(ctx context.Context, do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errSlow
	}
}

// Running reports whether Raft is running.
func (c *Consensus) Running() bool { return c.run.Load() != nil }

// IsLeader reports whether this agent is the leader.
func (c *Consensus) IsLeader() bool {
	r := c.run.Load()
	return r.leads() && !c.sidelined(r)
}

// Leader returns the leader's uid according to Raft, and the term. participates reports whether this
// agent takes part in Raft, in which case the result is authoritative.
func (c *Consensus) Leader() (uid string, term uint64, participates bool) {
	r := c.run.Load()
	if r == nil || c.sidelined(r) {
		return "", 0, false
	}
	_, id := r.LeaderWithID()
	return string(id), r.CurrentTerm(), id != "" || slices.Contains(r.voters(), c.uid)
}

// Last returns the term and index of the newest entry in this agent's log on disk. It returns 0, 0 if
// there is none.
func (c *Consensus) Last() (term, index uint64) {
	r := c.run.Load()
	if r == nil && c.list.Meta().Index == 0 {
		return 0, 0
	}
	if r != nil {
		if r.LastIndex() == 0 { // Fast path: most agents have no Raft log.
			return 0, 0
		}
		var l raft.Log
		if r.entries.GetLog(r.LastIndex(), &l) == nil { // usually from memory: a write that hangs can block reads too
			return l.Term, l.Index
		}
	}
	_, end, _ := logEnd(c.list)
	return end.Term, end.Index
}

// HasUnappliedEdits reports whether this agent's log ends with edits that are not yet applied to its list.
// After a crash, these edits may already be committed.
func (c *Consensus) HasUnappliedEdits() bool {
	_, last, err := c.list.LogBounds() // Raft may not have been started yet
	for i := last; i > c.list.Meta().Index; i-- {
		l, ok, _ := readEntry(c.list, i)
		if !ok {
			return false
		}
		if l.Type == raft.LogCommand {
			return true
		}
	}
	return err != nil
}

// Overwritten reports whether the last entry applied to the list is missing from Raft's log or was
// replaced. This happens if a voter's disk was rolled back and the voters then reused the index.
func (c *Consensus) Overwritten() bool {
	r := c.run.Load()
	m := c.list.Meta()
	entry, ok, _ := readEntry(c.list, m.Index)
	if r == nil {
		return false
	}
	missing := r.LastIndex() < m.Index
	replaced := ok && entry.Term != m.Term
	return missing || replaced
}

// Accept hands Raft a stream that another agent opened.
func (c *Consensus) Accept(conn net.Conn) {
	if r := c.run.Load(); r != nil {
		r.streams.accept(conn)
	} else {
		conn.Close()
	}
}

// DropStreams closes all Raft streams and returns how many were open. Raft reopens them with the current keys.
func (c *Consensus) DropStreams() int {
	if r := c.run.Load(); r != nil {
		return r.streams.drop()
	}
	return 0
}

// leads reports whether this agent is the leader. r may be nil.
func (r *run) leads() bool { return r != nil && r.State() == raft.Leader }

// servers returns Raft's newest configuration. For its index use configIndex: raft always reports 0.
func (r *run) servers() []raft.Server { return r.GetConfiguration().Configuration().Servers }

// voters returns the uids of the voters in Raft's newest configuration.
func (r *run) voters() []string { return voterSet(0, r.servers()).UIDs }

// silence returns the time since the last contact with a leader, or since Raft started.
func (r *run) silence() time.Duration { return min(time.Since(r.LastContact()), time.Since(r.started)) }
