package daemon

import (
	"context"
	"fmt"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/health"
	"are-we-alive/pkg/watch"
)

// Ready is closed once Run holds the cluster's list and this agent is on
// it. That of a new agent takes until others answer, and a majority of the
// voters has agreed.
func (d *Daemon) Ready() <-chan struct{} { return d.listed }

// Waiting is closed once it is known that Ready has to wait for others: none of those to
// join has answered with a list.
func (d *Daemon) Waiting() <-chan struct{} { return d.waiting }

// notJoined keeps why none of the agents to join had the list.
func (d *Daemon) notJoined(failed string) {
	if d.agent.joining.Swap(&failed) == nil {
		close(d.waiting)
	}
}

// awaitListed has Ready closed in time; it returns early when ctx ends.
func (d *Daemon) awaitListed(ctx context.Context) error {
	for {
		state := d.store.State()
		if _, ok := d.store.Agent(d.store.Meta().UID); ok {
			close(d.listed)
			return nil
		}
		if err := d.store.Wait(ctx, state+1); err != nil {
			return err
		}
	}
}

// overdue is how late a background sweep may be. Not the plight of a busy
// machine is looked for, but what stands still.
const overdue = 10 * time.Second

// Check reports whether a running agent does its work: the list can be read from
// the disk, the port answers as it answers everybody, and the background sweeps
// continue. It waits for the port until ctx ends, and for a disk as long as that
// takes.
func (d *Daemon) Check(ctx context.Context) error {
	if _, _, err := d.store.LogBounds(); err != nil {
		return err
	}
	if _, err := d.pings.Ping(ctx, d.Addr(), false); err != nil {
		return fmt.Errorf("the agent does not answer itself at %s: %w", d.Addr(), err)
	}
	if late := d.watch.Overdue(); late > overdue {
		return fmt.Errorf("the background check should have finished %s ago", late.Round(time.Second))
	}
	return nil
}

// Summary is how this agent sees the cluster, out of its last background
// sweep, in one short line for a person.
func (d *Daemon) Summary() string {
	if d.keys == nil && !d.cfg.insecure() {
		return d.summary() + "; no key: loopback only"
	}
	return d.summary()
}

func (d *Daemon) summary() string {
	if d.store.Meta().Cluster == "" {
		switch failed := d.agent.joining.Load(); {
		case len(d.cfg.Join) == 0:
			return "no node list yet"
		case failed != nil:
			return "no node list yet, not joined: " + *failed
		}
		return "no node list yet, joining " + strings.Join(d.cfg.Join, ", ")
	}
	result := d.watch.Last()
	result.Nodes = d.agent.current(result.Nodes, result)
	if len(result.Nodes) == 0 {
		return nodes(len(d.store.Nodes())) + " on the list, not pinged yet"
	}
	online, counted, now := 0, 0, time.Now()
	for _, n := range result.Nodes {
		if n.Node.InMaintenance(now) {
			continue
		}
		counted++
		if n.Verdict == awa.Online {
			online++
		}
	}
	text := fmt.Sprintf("%d of %s online", online, nodes(counted))
	if name := d.store.ClusterName(); name != "" {
		text = name + ": " + text
	}
	if maintained := len(result.Nodes) - counted; maintained > 0 {
		text += fmt.Sprintf(" (%d under maintenance)", maintained)
	}
	if result.Isolated {
		text += ", no other agent reached"
	}
	if short := d.watch.Shortage(); short != nil {
		text += ", and later checks failed: " + short.Error()
	}
	if uid := d.replica.Leader(); uid == "" {
		text += ", no leader: the node list can't be changed"
	} else if n, ok := d.store.Agent(uid); ok {
		text += ", leader " + n.Name
	}
	for _, c := range d.agent.health(result).Own() {
		text += "; " + string(c.Code) + ": " + c.Text
	}
	return text
}

func nodes(n int) string { return health.Count(n, "node") }

// health returns what this agent knows after a sweep.
func (a *agent) health(sweep watch.Result) health.Agent {
	return health.Agent{
		UID: a.store.Meta().UID, Name: a.listedName(), HasKey: a.hasKey, Found: append(a.Conditions(), a.notNotified()),
		Swept: !sweep.At.IsZero(), Nodes: sweep.Nodes, Isolated: sweep.Isolated, Lag: sweep.Lag, NotReached: a.watch.NotReached(),
		Voters: a.Voters(), Leaderless: a.Leaderless(), NameOf: a.nameOf, Peers: a.Replica,
	}
}

// nameOf is the name of an agent by its uid, or the uid where its node is gone.
func (a *agent) nameOf(uid string) string {
	if n, ok := a.store.Agent(uid); ok {
		return n.Name
	}
	return uid + " (not on the list any more)"
}
