package daemon

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"are-we-alive/agent/checks"
	"are-we-alive/agent/events"
	"are-we-alive/agent/host"
	"are-we-alive/agent/list/replica"
	"are-we-alive/agent/list/store"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/ratelog"
)

var _ server.Agent = (*agent)(nil)

// agent implements server.Agent, partly through the embedded Replica. Set the exported fields before the first call.
// After that it is safe for concurrent use.
type agent struct {
	*replica.Replica
	Store      *store.Store
	Watcher    *watch.Watcher
	EventLog   *events.Log
	History    *events.History
	Dispatcher *notify.Dispatcher
	Checks     *checks.Runner
	Log        *slog.Logger
	Clock      func() time.Time
	CanPing    func() bool // whether it may send ICMP echo

	Name, Host string   // as configured; see ListedName
	Join       []string // as configured
	Instance   string   // new at each start, see awa.Self
	Started    time.Time
	Boot       host.Boot
	MACAddr    string
	WebPort    awa.Port // see awa.Self
	HasKey     bool
	Insecure   bool // no key: anyone can do anything, on any address

	strangers ratelog.Limiter // agents of other clusters, by uid

	joining atomic.Pointer[string] // why the last attempt to join failed
}

// Self implements server.Agent.
func (a *agent) Self() awa.Self {
	now := a.Clock()
	self := awa.Self{
		MacAddr: a.MACAddr, Time: now.Unix(), TimeMS: now.UnixMilli(),
		Instance: a.Instance, Version: awa.Version, WebPort: a.WebPort, Checks: a.Checks.Results(),
		TCP: true, Ping: true, CantPing: !a.CanPing(),
		Started: host.UnixAt(a.Started, now), Booted: host.UnixAt(a.Boot.At, now), Boot: a.Boot.ID,
	}
	self.LacksEdit = a.Acknowledged().Missing.Code != "" // before Describe reads the list
	a.Describe(&self)
	self.Name, self.SavedAt = a.ListedName(), a.SavedAt()
	rumors := a.Watcher.Rumors()
	self.Sees, self.Ailing, self.Hears = rumors.Sees, rumors.Ailing, rumors.Hears
	if a.Watcher.NotReached().Of > 0 && !slices.Contains(self.Health, awa.NotReached) {
		self.Health = append(self.Health, awa.NotReached)
	}
	a.Dispatcher.Describe(&self)
	return self
}

// ListedName returns this agent's name on the node list, or its configured name if it is not listed.
func (a *agent) ListedName() string {
	if n, ok := a.Store.Agent(a.Store.Meta().UID); ok {
		return n.Name
	}
	return a.Name
}

// Hosts returns the names that clients can use for this agent: from its configuration, from its node, and the host
// name.
func (a *agent) Hosts() []string {
	all := []string{a.Name, a.Host}
	if n, ok := a.Store.Agent(a.Store.Meta().UID); ok {
		all = append(all, n.Name, n.Host)
	}
	if machine, err := os.Hostname(); err == nil {
		all = append(all, machine)
	}
	return all
}

// Heard implements server.Agent. It logs calls from agents of other clusters, at most once a minute per agent.
func (a *agent) Heard(from awa.Caller) {
	switch own := a.Store.Meta().Cluster; {
	case from.Cluster == "" || own == "":
	case from.Cluster == own:
		a.Watcher.Called(from)
	default:
		if _, ok := a.strangers.Allow(from.UID); ok {
			a.Log.Warn("an agent of another cluster calls", "uid", from.UID, "its_cluster", from.Cluster,
				"our_cluster", own, "remedy", "remove its node here, or start it with an empty data directory and join")
		}
	}
	a.Replica.Heard(from)
}

// Status implements server.Agent.
func (a *agent) Status(q awa.StatusQuery) (awa.ClusterStatus, error) {
	if err := a.hasList(); err != nil {
		return awa.ClusterStatus{}, err
	}
	acknowledged := a.Acknowledged()
	var result watch.Result
	if q.Cached {
		result = a.Watcher.Last()
	}
	switch {
	case !result.At.IsZero() || result.Short != nil:
	case len(q.Nodes) > 0:
		result = a.Watcher.Some(a.Store.State(), q.Nodes, q.Within)
	default:
		result = a.Watcher.Shared(a.Store.State(), q.Within)
	}
	if result.Short != nil {
		return awa.ClusterStatus{}, awa.Faultf(awa.ErrShortage,
			"agent %s can't check all nodes: %v", a.Name, result.Short)
	}
	if len(q.Nodes) == 0 {
		return a.status(result, acknowledged), nil
	}
	// The cluster's health depends on all nodes, so merge in the last sweep. But return only nodes that were just
	// pinged: in the last sweep, other nodes may have had these names.
	looked := result.Nodes
	result.Nodes = watch.Merge(a.Watcher.Last().Nodes, looked)
	s := a.status(result, acknowledged)
	s.Nodes = slices.DeleteFunc(slices.Clone(s.Nodes), func(n awa.NodeStatus) bool {
		return !slices.ContainsFunc(q.Nodes, func(name string) bool { return awa.NameKey(name) == n.Node.Key() }) ||
			!slices.ContainsFunc(looked, func(l awa.NodeStatus) bool { return l.Node.ID == n.Node.ID })
	})
	return s, nil
}

// JoinFailed records why no agent to join sent the list, and reports whether this is the first failure.
func (a *agent) JoinFailed(why string) (first bool) { return a.joining.Swap(&why) == nil }

// hasList returns an error, with the reason why joining failed, if this agent has no node list. Agents that ask for the
// list don't get the reason (see api/server), so that two agents don't keep quoting each other's errors.
func (a *agent) hasList() error {
	if a.Store.Meta().Cluster != "" {
		return nil
	}
	if failed := a.joining.Load(); failed != nil {
		return awa.Faultf(awa.ErrNotJoined, "agent %s has no node list yet, because it can't join: %s", a.Name, *failed)
	}
	return awa.NotJoined(a.Name)
}

// HasSwept returns nil once a background sweep has finished, and otherwise the reason why none has.
func (a *agent) HasSwept() error {
	if err := a.hasList(); err != nil || !a.Watcher.Last().At.IsZero() {
		return err
	}
	return awa.Faultf(awa.ErrStarting, "agent %s was just started and has not seen the nodes yet: ask again in a few seconds",
		a.Name)
}

// LastStatus returns what the last background sweep saw.
func (a *agent) LastStatus() awa.ClusterStatus {
	acknowledged := a.Acknowledged()
	return a.status(a.Watcher.Last(), acknowledged)
}

// AcknowledgedEdits returns how many edits this agent has acknowledged to clients since it started.
func (a *agent) AcknowledgedEdits() uint64 { return a.Acknowledged().Edits }

// HasAcknowledged returns nil if the list has all edits that this agent has acknowledged, and otherwise awa.ErrOldList.
func (a *agent) HasAcknowledged() error {
	if missing := a.Acknowledged().Missing; missing.Code != "" {
		return awa.Faultf(awa.ErrOldList, "%s", missing.Text)
	}
	return nil
}

// WhyNoLeader returns why the list can't be changed. It checks the nodes if the last background sweep shows no
// lost majority, because that sweep may be older than the fault.
func (a *agent) WhyNoLeader() string {
	why, lost := a.health(a.Watcher.Last().Current(a.Store.Nodes())).WhyNoLeader()
	if !lost {
		why, _ = a.health(a.Watcher.Shared(a.Store.State(), 3*time.Second).Current(a.Store.Nodes())).WhyNoLeader()
	}
	return why
}

// status combines a sweep's result with this agent's own state. It omits nodes that were removed since the sweep.
// It shows the edits that were acknowledged before the sweep was requested, or has awa.OldList.
func (a *agent) status(result watch.Result, acknowledged replica.Acknowledged) awa.ClusterStatus {
	missing := a.Acknowledged().Missing // the edit may have arrived during the sweep
	list := a.Store.Nodes()
	result, unchecked := result.Edited(list, acknowledged.State)
	known := a.health(result.Current(list))
	known.Found = append(known.Found, missing, known.Unchecked(unchecked))
	s := known.Status
	s.Health = known.Conditions()
	s.Voters = slices.DeleteFunc(s.Voters, func(name string) bool { return awa.CheckName(name) != nil }) // see nameOf
	return s
}

// Changes implements server.Agent.
func (a *agent) Changes(since uint64, limit int) ([]awa.Change, error) {
	return a.Store.Page(since, limit)
}

// DigestAt implements server.Agent.
func (a *agent) DigestAt(state uint64) (awa.Digest, bool, error) { return a.Store.DigestAt(state) }

// Nodes implements server.Agent.
func (a *agent) Nodes() (awa.NodeSet, error) {
	if err := a.hasList(); err != nil {
		return awa.NodeSet{}, err
	}
	return a.Store.NodeSet(), nil
}

// Probe implements server.Agent.
func (a *agent) Probe(ctx context.Context, ids []uint64, within time.Duration) []awa.Opinion {
	return a.Watcher.Probe(ctx, ids, within)
}

// Events implements server.Agent.
func (a *agent) Events(q awa.EventQuery) (awa.EventSet, error) {
	if err := a.hasList(); err != nil {
		return awa.EventSet{}, err
	}
	set, err := a.Store.Events(q)
	set.Agent = a.ListedName()
	return set, err
}

// Availability implements server.Agent.
func (a *agent) Availability() ([]awa.NodeShare, error) {
	if err := a.HasSwept(); err != nil {
		return nil, err
	}
	return a.EventLog.Shares(a.LastStatus().Nodes)
}

// Fits implements server.Agent.
func (a *agent) Fits(e awa.ParsedEdit) error { return a.Store.Fits(e) }

// Goodbye implements server.Agent.
func (a *agent) Goodbye(from awa.Caller, why awa.StopReason) {
	a.Watcher.Goodbye(from.UID, from.Instance, why)
}

// Notify implements server.Agent.
func (a *agent) Notify(ctx context.Context, from awa.Caller, n awa.Notice) error {
	if _, listed := a.Store.Agent(from.UID); !listed {
		return awa.Faultf(awa.ErrBadInput, "only agents on the node list can send notifications")
	}
	return a.Dispatcher.PassOn(ctx, a.ListedName(), n)
}

// Sent implements server.Agent.
func (a *agent) Sent(channel string) ([]byte, error) {
	ledger, ok := a.Dispatcher.Sent(channel)
	if !ok {
		return nil, awa.Faultf(awa.ErrBadInput, "agent %s has no channel with this id: take one from its answer to GET /ping",
			a.ListedName())
	}
	return ledger, nil
}
