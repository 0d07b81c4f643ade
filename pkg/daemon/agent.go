package daemon

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/checks"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/host"
	"are-we-alive/pkg/notify"
	"are-we-alive/pkg/ratelog"
	"are-we-alive/pkg/replica"
	"are-we-alive/pkg/store"
	"are-we-alive/pkg/watch"
)

var _ server.Agent = (*agent)(nil)

// agent answers the HTTP interface. What its Replica can answer alone, that does.
type agent struct {
	*replica.Replica
	store    *store.Store
	watch    *watch.Watcher
	events   *events.Log
	notify   *notify.Dispatcher
	checks   *checks.Runner
	log      *slog.Logger
	name     string // as configured; see listedName
	host     string
	instance string // new at each start, see awa.Self
	started  time.Time
	boot     host.Boot
	macAddr  string
	clock    func() time.Time
	hasKey   bool
	insecure bool // everybody may do everything, at any address

	webPort awa.Port // see awa.Self

	strangers ratelog.Limiter // agents of other clusters, by uid

	joining atomic.Pointer[string] // why it has no list yet, as far as it has tried
}

// macAddr is the hardware address of the first network interface that has one.
func macAddr() string {
	all, _ := net.Interfaces() // without any it is the zero address
	for _, i := range all {
		if len(i.HardwareAddr) == 6 && !bytes.Equal(i.HardwareAddr, make([]byte, 6)) {
			return i.HardwareAddr.String()
		}
	}
	return "00:00:00:00:00:00"
}

// Self implements server.Agent.
func (a *agent) Self() awa.Self {
	now := a.clock()
	self := awa.Self{
		MacAddr: a.macAddr, Time: now.Unix(), TimeMS: now.UnixMilli(),
		Instance: a.instance, Version: awa.Version, WebPort: a.webPort, TCP: true, Checks: a.checks.Results(),
		Started: host.UnixAt(a.started, now), Booted: host.UnixAt(a.boot.At, now), Boot: a.boot.ID,
	}
	a.Describe(&self)
	self.Name = a.listedName()
	rumors := a.watch.Rumors()
	self.Sees, self.Ailing, self.Hears = rumors.Sees, rumors.Ailing, rumors.Hears
	if a.watch.NotReached().Of > 0 && !slices.Contains(self.Health, awa.NotReached) {
		self.Health = append(self.Health, awa.NotReached)
	}
	trouble, notifies := a.notify.Trouble()
	self.NotifyURLs = a.notify.HasURLs()
	if self.Notifies = notifies; trouble != "" {
		self.Health = append(self.Health, awa.NotNotified)
	}
	return self
}

// listedName returns this agent's name: the list's, once it is there.
func (a *agent) listedName() string { return listedName(a.store, a.name) }

func listedName(st *store.Store, otherwise string) string {
	if n, ok := st.Agent(st.Meta().UID); ok {
		return n.Name
	}
	return otherwise
}

// hosts returns the names that clients may call this agent by: those of its configuration,
// those of its own entry, and the machine's.
func (a *agent) hosts() []string {
	all := []string{a.name, a.host}
	if n, ok := a.store.Agent(a.store.Meta().UID); ok {
		all = append(all, n.Name, n.Host)
	}
	if machine, err := os.Hostname(); err == nil {
		all = append(all, machine)
	}
	return all
}

// answered passes on what a node's answer to a ping says.
func (a *agent) answered(n awa.Node, self awa.Self) { a.Answered(n.Addr(), self) }

// Heard implements server.Agent.
func (a *agent) Heard(from awa.Caller) {
	if own := a.store.Meta().Cluster; from.Cluster != "" && own != "" && from.Cluster != own {
		a.stranger(from, own)
	}
	a.Replica.Heard(from)
}

// stranger logs that an agent of another cluster calls, once a minute each.
func (a *agent) stranger(from awa.Caller, own string) {
	if _, ok := a.strangers.Allow(from.UID); ok {
		a.log.Warn("an agent of another cluster calls", "uid", from.UID, "its_cluster",
			from.Cluster, "our_cluster", own,
			"remedy", "remove its node here, or start it with an empty data directory and join")
	}
}

// Status implements server.Agent.
func (a *agent) Status(q awa.StatusQuery) (awa.ClusterStatus, error) {
	if err := a.hasList(); err != nil {
		return awa.ClusterStatus{}, err
	}
	var result watch.Result
	if q.Cached {
		result = a.watch.Last()
		result.Short = a.watch.Shortage()
	}
	switch {
	case !result.At.IsZero() || result.Short != nil:
	case len(q.Nodes) > 0:
		result = a.watch.Some(a.store.State(), q.Nodes, q.Within)
	default:
		result = a.watch.Shared(a.store.State(), q.Within)
	}
	if result.Short != nil {
		return awa.ClusterStatus{}, awa.Faultf(awa.ErrShortage,
			"agent %s can't check all nodes: %v", a.name, result.Short)
	}
	if len(q.Nodes) == 0 {
		return a.status(result), nil
	}
	// What is said of the cluster besides takes all nodes. But only those that were looked at may be in the
	// answer: when they were last seen, others may have had these names.
	looked := result.Nodes
	result.Nodes = watch.Merge(a.watch.Last().Nodes, looked)
	s := a.status(result)
	s.Nodes = slices.DeleteFunc(slices.Clone(a.current(looked, result)), func(n awa.NodeStatus) bool {
		return !slices.ContainsFunc(q.Nodes, func(name string) bool { return awa.NameKey(name) == n.Node.Key() })
	})
	return s, nil
}

// hasList says that this agent has none yet, and why it could not join. Agents that
// ask for the list are told less (see api/server), so that no two repeat one another.
func (a *agent) hasList() error {
	if a.store.Meta().Cluster != "" {
		return nil
	}
	if failed := a.joining.Load(); failed != nil {
		return awa.Faultf(awa.ErrNotJoined, "agent %s has no node list yet, because it can't join: %s", a.name, *failed)
	}
	return awa.NotJoined(a.name)
}

// hasSwept returns why no background sweep has ended yet, or nil.
func (a *agent) hasSwept() error {
	if err := a.hasList(); err != nil || !a.watch.Last().At.IsZero() {
		return err
	}
	return awa.Faultf(awa.ErrStarting, "agent %s was just started and has not seen the nodes yet: ask again in a few seconds",
		a.name)
}

// lastStatus returns what the last background sweep saw.
func (a *agent) lastStatus() awa.ClusterStatus { return a.status(a.watch.Last()) }

// status is what a sweep saw, with what this agent knows besides. What has left the
// list since is left out.
func (a *agent) status(result watch.Result) awa.ClusterStatus {
	m := a.store.Meta()
	list := a.store.Nodes()
	result.Nodes = a.current(result.Nodes, result)
	s := awa.ClusterStatus{
		Cluster: m.Cluster, ClusterName: a.store.ClusterName(), History: m.History, Agent: a.listedName(),
		State: a.store.State(), Insecure: a.insecure, Isolated: result.Isolated, SweptAt: result.At,
		Took: result.Took, Health: a.health(result).Conditions(), Nodes: result.Nodes,
	}
	names := map[string]string{}
	for _, n := range list {
		if n.UID != "" { // no agent runs there
			names[n.UID] = n.Name
		}
	}
	s.Leader = names[a.Leader()]
	for _, uid := range a.Voters() {
		if name, ok := names[uid]; ok {
			s.Voters = append(s.Voters, name)
		}
	}
	return s
}

// current are the nodes of a sweep that are on the list, without a maintenance that is over by most clocks. To
// an agent or a reader whose own clock is behind it would still hold, and hide that the node is dead.
func (a *agent) current(nodes []awa.NodeStatus, of watch.Result) []awa.NodeStatus {
	nodes = stillListed(nodes, a.store.Nodes())
	if !slices.ContainsFunc(nodes, func(n awa.NodeStatus) bool { return n.Node.Maintenance != "" }) {
		return nodes
	}
	nodes = slices.Clone(nodes) // what a sweep saw is shared
	for i, now := 0, timeOfMost(of); i < len(nodes); i++ {
		if n := &nodes[i].Node; !n.InMaintenance(now) {
			n.Maintenance, n.Reason = "", ""
		}
	}
	return nodes
}

// timeOfMost is when a sweep began, by the clock of the agent that made it unless most others are ahead of it, or
// most behind it.
func timeOfMost(sweep watch.Result) time.Time {
	var skews []time.Duration
	for _, n := range sweep.Nodes {
		if n.Verdict == awa.Online && n.SkewError > 0 {
			skews = append(skews, n.Skew)
		}
	}
	if len(skews) == 0 {
		return sweep.At
	}
	slices.Sort(skews)
	return sweep.At.Add(min(max(0, skews[(len(skews)-1)/2]), skews[len(skews)/2]))
}

// stillListed are the nodes of a sweep that are on the list, both in the order of
// their ids.
func stillListed(seen []awa.NodeStatus, list []awa.Node) []awa.NodeStatus {
	listed := func(n awa.NodeStatus) bool {
		for len(list) > 0 && list[0].ID < n.Node.ID {
			list = list[1:]
		}
		return len(list) > 0 && list[0].ID == n.Node.ID
	}
	i := slices.IndexFunc(seen, func(n awa.NodeStatus) bool { return !listed(n) })
	if i < 0 {
		return seen
	}
	kept := slices.Clone(seen[:i]) // what a sweep saw is shared
	for _, n := range seen[i+1:] {
		if listed(n) {
			kept = append(kept, n)
		}
	}
	return kept
}

// Changes implements server.Agent.
func (a *agent) Changes(since uint64, limit int) ([]awa.Change, error) {
	return a.store.Page(since, limit)
}

// DigestAt implements server.Agent.
func (a *agent) DigestAt(state uint64) (awa.Digest, bool, error) { return a.store.DigestAt(state) }

// Nodes implements server.Agent.
func (a *agent) Nodes() (awa.NodeSet, error) {
	if err := a.hasList(); err != nil {
		return awa.NodeSet{}, err
	}
	return a.store.NodeSet(), nil
}

// Probe implements server.Agent.
func (a *agent) Probe(ctx context.Context, ids []uint64, within time.Duration) []awa.Opinion {
	return a.watch.Probe(ctx, ids, within)
}

// Events implements server.Agent.
func (a *agent) Events(q awa.EventQuery) (awa.EventSet, error) {
	if err := a.hasList(); err != nil {
		return awa.EventSet{}, err
	}
	set, err := a.events.Read(q)
	set.Agent = a.listedName()
	return set, err
}

// Availability implements server.Agent.
func (a *agent) Availability() ([]awa.NodeShare, error) {
	if err := a.hasSwept(); err != nil {
		return nil, err
	}
	shares, err := a.events.Shares(a.lastStatus().Nodes)
	if err != nil {
		return nil, fmt.Errorf("sum up the events: %w", err)
	}
	return shares, nil
}
