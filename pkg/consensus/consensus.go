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
	"golang.org/x/sync/singleflight"

	"are-we-alive/pkg/awa"
)

// Consensus is this agent's part in Raft. Its methods are safe for concurrent use, except that Start,
// Stop, Hold, Release, Adopt and Maintain must not run concurrently with each other.
type Consensus struct {
	// Disk tracks whether writes succeed.
	Disk *Disk

	cfg    Config
	list   List
	uid    string
	log    *slog.Logger
	failed chan error // buffered; the first reason why the agent must stop
	asked  time.Time  // when retireIfRemoved last asked the other voters

	proposals singleflight.Group // edits in flight, by term and content

	starting sync.Mutex // held by Start, so that Stop waits for it

	mu      sync.RWMutex
	raft    *raft.Raft // nil while stopped
	streams *streamLayer
	guard   *voteGuard
	started time.Time

	held atomic.Bool // Start does nothing, because another agent has the same uid
}

// New makes a Consensus; it starts nothing.
func New(cfg Config) *Consensus {
	cfg.Timing = cfg.Timing.WithDefaults()
	return &Consensus{
		Disk: newDisk(cfg.List.Room, cfg.List.Writing, cfg.Log), cfg: cfg, list: cfg.List, uid: cfg.List.Meta().UID,
		log: cfg.Log, failed: make(chan error, 1),
	}
}

// Failed returns a channel that receives the first fatal error. The agent must then stop.
func (c *Consensus) Failed() <-chan error { return c.failed }

// fail stops the agent; only the first reason counts.
func (c *Consensus) fail(err error) {
	select {
	case c.failed <- err:
	default:
	}
}

// maxInFlight limits a leader's outstanding requests to one voter. With more than one, a rejected
// request can deadlock replication to that voter. Heartbeats continue, so the failure goes unnoticed
// (https://github.com/hashicorp/raft/issues/612).
const maxInFlight = 1

// Start starts Raft, unless this agent is held. It may block while the disk is unwritable, so it locks
// mu only briefly: every ping needs mu.
func (c *Consensus) Start() error {
	c.starting.Lock()
	defer c.starting.Unlock()
	if err := c.Finish(); err != nil || c.held.Load() {
		return err
	}
	snaps, may, err := c.prepare()
	if err != nil {
		return err
	}
	log := newRaftLogger(c.log, c.cfg.Name)
	streams := newStreamLayer(c.uid, c.dial)
	trans := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: streams, MaxPool: 3, MaxRPCsInFlight: maxInFlight, Timeout: 5 * time.Second, Logger: log,
	})
	disk := raftLog{c.list, c.fail, c.Disk}
	guard := &voteGuard{
		NetworkTransport: trans, list: c.list, furthest: c.furthest, full: c.Disk.Condition, snapshot: snaps.place,
	}
	guard.start()
	c.mu.Lock()
	c.started, c.streams, c.guard = time.Now(), streams, guard
	c.mu.Unlock()
	cache, err := raft.NewLogCache(512, disk)
	if err != nil {
		return err
	}
	m := &fsm{list: c.list, disk: c.Disk, fail: c.fail, voters: c.keepVoters, opened: snaps.last.Load}
	rc := raftConfig(c.uid, c.cfg.Timing, log)
	if !may {
		rc.HeartbeatTimeout, rc.ElectionTimeout = never, never
	}
	r, err := raft.NewRaft(rc, m, cache, disk, snaps, guard)
	if err != nil {
		guard.Close()
		streams.Close()
		return fmt.Errorf("start Raft: %w", err)
	}
	c.mu.Lock()
	c.raft = r
	c.mu.Unlock()
	guard.raft.Store(r)
	if may {
		c.electAlone()
	}
	return nil
}

// prepare checks and repairs Raft's data on disk, and reports whether this agent may lead.
func (c *Consensus) prepare() (snaps *snapshotStore, mayLead bool, err error) {
	if err := c.repair(); err != nil {
		return nil, false, fmt.Errorf("repair Raft's log in %s: %w", c.cfg.Dir, err)
	}
	if snaps, err = openSnapshots(c.list, c.cfg.Dir); err != nil {
		return nil, false, err
	}
	snaps.disk, snaps.leads = c.Disk, c.IsLeader
	if err := c.examine(snaps); err != nil {
		return nil, false, err
	}
	mayLead, err = c.mayLead(snaps.place())
	return snaps, mayLead, err
}

// Finish completes operations that a crash interrupted. Raft must be stopped.
func (c *Consensus) Finish() error {
	if err := c.finishDropping(); err != nil {
		return err
	}
	if _, err := c.finishAdopting(); err != nil {
		return fmt.Errorf("follow another list: %w", err)
	}
	if err := finishRebootstrap(c.list, c.cfg.Dir); err != nil {
		return fmt.Errorf("create Raft's log: %w", err)
	}
	return nil
}

// electAlone makes a sole voter elect itself at once, instead of waiting for a heartbeat timeout. It
// sends itself the TimeoutNow request that a leader sends to its successor.
func (c *Consensus) electAlone() {
	all, err := servers(c.raft)
	if err != nil || len(all) != 1 || string(all[0].ID) != c.uid || all[0].Suffrage != raft.Voter {
		return
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(c.uid), Addr: []byte(c.uid)}
	req := &raft.TimeoutNowRequest{RPCHeader: header}
	if err := c.guard.TimeoutNow(all[0].ID, all[0].Address, req, &raft.TimeoutNowResponse{}); err != nil {
		c.log.Debug("can't be elected at once", "error", err)
	}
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
	rc.BatchApplyCh = true // lets concurrent edits share a write more often
	rc.NoLegacyTelemetry = true
	rc.Logger = log
	return rc
}

// Stop stops Raft and closes the streams to other voters. It returns ErrSlow if that takes longer than
// patience, because raft's shutdown can hang on a busy state machine.
func (c *Consensus) Stop(patience time.Duration) error {
	c.starting.Lock()
	c.mu.Lock()
	r, guard, streams := c.raft, c.guard, c.streams
	c.raft = nil
	c.mu.Unlock()
	c.starting.Unlock()
	if r == nil {
		return nil
	}
	streams.Close()
	return errors.Join(within(patience, r.Shutdown().Error), guard.Close())
}

// restart stops Raft, calls change to modify its data on disk, and starts it again.
func (c *Consensus) restart(change func() error) error {
	if err := c.Stop(stopWithin); err != nil {
		return fmt.Errorf("stop Raft: %w", err)
	}
	if err := change(); err != nil {
		return err
	}
	return c.Start()
}

// Hold stops Raft until Release. It is used when another agent has the same uid, because two voters
// with one uid could vote twice. While held, the agent fetches changes from other agents.
func (c *Consensus) Hold() error {
	c.held.Store(true)
	if err := c.Stop(stopWithin); err != nil {
		return fmt.Errorf("stop Raft: %w", err)
	}
	return c.list.SetPlace(0, 0)
}

// Release starts Raft again after Hold.
func (c *Consensus) Release() error {
	c.held.Store(false)
	return c.Start()
}

// Held reports whether this agent is held.
func (c *Consensus) Held() bool { return c.held.Load() }

// HandOver transfers the leadership to the voter with uid to, or to any voter if to is "". It does
// nothing unless this agent leads and there is another voter. It takes at most a second.
func (c *Consensus) HandOver(to string) {
	r := c.running()
	if r == nil || r.State() != raft.Leader || len(c.list.Meta().Voters.UIDs) < 2 {
		return
	}
	transfer := r.LeadershipTransfer
	if to != "" {
		transfer = func() raft.Future { return r.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)) }
	}
	if err := within(time.Second, transfer().Error); err != nil {
		c.log.Info("the leadership was not handed over", "error", err)
		return
	}
	c.log.Info("the leadership was handed over")
}

// ErrSlow means that a raft future did not complete in time.
var ErrSlow = errors.New("raft did not answer in time")

// errStuck is the error of an edit that the leader can't write to disk.
var errStuck = errors.New("the disk of the leader takes no writes")

// stopWithin limits how long a restart waits for Raft to stop.
const stopWithin = 10 * time.Second

// within calls do, usually a future's Error method, and waits at most d. Some futures never complete
// while raft shuts down.
func within(d time.Duration, do func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return wait(ctx, do, nil)
}

// wait calls do and returns its error. It returns ErrSlow if ctx ends first, and errStuck if do is
// still running diskPause after stuck is closed.
func wait(ctx context.Context, do func() error, stuck <-chan struct{}) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ErrSlow
	case <-stuck:
	}
	select {
	case err := <-done: // do needed no write, or its write succeeded
		return err
	case <-ctx.Done():
		return ErrSlow
	case <-time.After(diskPause):
		return errStuck
	}
}

// running returns Raft, or nil while it is stopped.
func (c *Consensus) running() *raft.Raft {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.raft
}

// Running reports whether Raft is running.
func (c *Consensus) Running() bool { return c.running() != nil }

// IsLeader reports whether this agent is the leader.
func (c *Consensus) IsLeader() bool {
	r := c.running()
	return r != nil && r.State() == raft.Leader
}

// Leader returns the leader's uid according to Raft. part reports whether this agent takes part in
// Raft, in which case the result is authoritative.
func (c *Consensus) Leader() (uid string, part bool) {
	r := c.running()
	if r == nil {
		return "", false
	}
	_, id := r.LeaderWithID()
	return string(id), id != "" || c.votes(r)
}

// Term returns Raft's current term, 0 while it is stopped.
func (c *Consensus) Term() uint64 {
	if r := c.running(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// Last returns the term and index of the newest entry in this agent's log on disk. It returns 0, 0 if
// there is none or Raft is stopped.
func (c *Consensus) Last() (term, index uint64) {
	c.mu.RLock()
	r, guard := c.raft, c.guard
	c.mu.RUnlock()
	if r != nil {
		index = r.LastIndex()
	}
	if index == 0 { // fast path: most agents have no log, and every ping calls Last
		return 0, 0
	}
	if l, ok, err := c.entry(index); ok && err == nil {
		return l.Term, index
	}
	end := guard.snapshot() // a snapshot has replaced the entry
	return end.term, end.index
}

// HoldsMore reports whether this agent's log ends with edits that are not yet applied to its list.
// After a crash, these edits may already be committed.
func (c *Consensus) HoldsMore() bool {
	_, last, err := c.list.LogBounds() // Raft may not have been started yet
	if err != nil {
		return true
	}
	for i := last; i > c.list.Meta().Index; i-- {
		if l, ok, err := c.entry(i); err != nil || !ok || l.Type == raft.LogCommand {
			return ok
		}
	}
	return false
}

// entry returns an entry of this agent's log. ok is false if the entry is missing, for example because
// a snapshot has replaced it.
func (c *Consensus) entry(index uint64) (l raft.Log, ok bool, err error) {
	err = raftLog{c.list, c.fail, c.Disk}.GetLog(index, &l)
	if errors.Is(err, raft.ErrLogNotFound) {
		return raft.Log{}, false, nil
	}
	return l, err == nil, err
}

// place is a position in Raft's log. The log that ends at the later place may have more committed
// entries (Raft, section 5.4.1).
type place struct{ term, index uint64 }

func (p place) after(q place) bool {
	return p.term > q.term || p.term == q.term && p.index > q.index
}

// servers returns Raft's newest configuration. For its index use configIndex: the future and Stats
// always report 0.
func servers(r *raft.Raft) ([]raft.Server, error) {
	f := r.GetConfiguration()
	err := f.Error()
	return f.Configuration().Servers, err
}

// otherVoters returns the uids of the voters in config, except this agent.
func (c *Consensus) otherVoters(config []raft.Server) []string {
	var uids []string
	for _, s := range config {
		if s.Suffrage == raft.Voter && string(s.ID) != c.uid {
			uids = append(uids, string(s.ID))
		}
	}
	return uids
}

// votes reports whether this agent counts itself among the voters.
func (c *Consensus) votes(r *raft.Raft) bool {
	all, err := servers(r)
	return err == nil && slices.ContainsFunc(all, func(s raft.Server) bool {
		return string(s.ID) == c.uid && s.Suffrage == raft.Voter
	})
}

// keepVoters writes a committed configuration to disk. The state machine calls it.
func (c *Consensus) keepVoters(v awa.VoterSet) {
	err := c.Disk.Retry(func() error { return c.list.SetVoters(v) })
	if err != nil && !errors.Is(err, ErrEnding) {
		c.fail(fmt.Errorf("keep the voters on disk: %w", err))
	}
}

// Accepts returns nil if Raft streams are accepted now, and otherwise the reason.
func (c *Consensus) Accepts() error {
	if c.running() == nil {
		return awa.Faultf(awa.ErrStopping,
			"the agent is starting or stopping: try again")
	}
	return nil
}

// Accept hands Raft a stream that another agent opened.
func (c *Consensus) Accept(conn net.Conn) {
	c.mu.RLock()
	s, r := c.streams, c.raft
	c.mu.RUnlock()
	if r == nil {
		conn.Close()
		return
	}
	s.accept(conn)
}

// DropStreams closes all Raft streams and returns how many were open. Raft reopens them with the current keys.
func (c *Consensus) DropStreams() int {
	c.mu.RLock()
	s := c.streams
	c.mu.RUnlock()
	if s == nil { // Raft never ran
		return 0
	}
	return s.drop()
}

// dial opens a stream to an agent by its uid.
func (c *Consensus) dial(ctx context.Context, uid string) (net.Conn, error) {
	if uid == c.uid { // see electAlone
		here, there := net.Pipe()
		go c.streams.accept(there)
		return here, nil
	}
	return c.cfg.Peers.Dial(ctx, uid)
}
