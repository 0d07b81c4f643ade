package daemon

import (
	"context"
	"fmt"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// Ready returns a channel that is closed once this agent has the node list and is on it. For a new agent, that requires
// an answer from another agent and a majority of the voters.
func (d *Daemon) Ready() <-chan struct{} { return d.listed }

// Waiting returns a channel that is closed once an attempt to join has failed, so that Ready depends on other servers.
func (d *Daemon) Waiting() <-chan struct{} { return d.waiting }

// recordJoinFailure records why no agent to join sent the list.
func (d *Daemon) recordJoinFailure(why string) {
	previous := d.joinFailure.Swap(&why)
	if previous == nil {
		close(d.waiting)
	}
}

// maxSweepDelay is how late a background sweep may be. It is long, to detect a stuck agent rather than a busy server.
const maxSweepDelay = 10 * time.Second

// Check returns an error unless the running agent can read its list from disk, answers a ping on its own port, and
// keeps up its background sweeps. ctx limits the ping, but not the disk read.
func (d *Daemon) Check(ctx context.Context) error {
	if _, _, err := d.store.LogBounds(); err != nil {
		return err
	}
	if _, err := d.pings.Ping(ctx, d.Addr(), false); err != nil {
		return fmt.Errorf("the agent can't reach itself at %s: %w", d.Addr(), err)
	}
	if late := d.watch.Overdue(); late > maxSweepDelay {
		return fmt.Errorf("the background check should have finished %s ago", words.Duration(late.Round(time.Second)))
	}
	return nil
}

// Summary returns the cluster's status in one short, human-readable line.
func (d *Daemon) Summary() string {
	if d.keys == nil && !d.cfg.insecure() {
		return d.clusterSummary() + "; no key: loopback only"
	}
	return d.clusterSummary()
}

// joinSummary is the summary of an agent without a node list.
func (d *Daemon) joinSummary() string {
	if len(d.cfg.Join) == 0 {
		return "no node list yet"
	}
	if failed := d.joinFailure.Load(); failed != nil {
		return "no node list yet, not joined: " + *failed
	}
	return "no node list yet, joining " + strings.Join(d.cfg.Join, ", ")
}

// clusterSummary describes the last background sweep.
func (d *Daemon) clusterSummary() string {
	if !d.hasList.Load() {
		return d.joinSummary()
	}
	result := d.watch.Last().Current(d.store.Nodes())
	if len(result.Nodes) == 0 {
		return words.Count(len(d.store.Nodes()), "node") + " on the list, not pinged yet"
	}
	now := time.Now()
	var online, counted int
	for _, n := range result.Nodes {
		if n.Node.InMaintenance(now) {
			continue
		}
		counted++
		if n.Verdict == awa.Online {
			online++
		}
	}
	text := fmt.Sprintf("%d of %s online", online, words.Count(counted, "node"))
	if name := d.store.ClusterName(); name != "" {
		text = name + ": " + text
	}
	if maintained := len(result.Nodes) - counted; maintained > 0 {
		text += fmt.Sprintf(" (%d under maintenance)", maintained)
	}
	if result.Isolated {
		text += ", no other agent reached"
	}
	if result.Shortage != nil {
		text += ", and later checks failed: " + result.Shortage.Error()
	}
	if uid := d.replica.Leader(); uid == "" {
		text += ", no leader: the node list can't be changed"
	} else if n, ok := d.store.Agent(uid); ok {
		text += ", leader " + n.Name
	}
	for _, c := range d.status.After(result).Own() {
		text += "; " + string(c.Code) + ": " + c.Text
	}
	return text
}
