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

// notJoined records why no agent to join sent the list.
func (d *Daemon) notJoined(failed string) {
	previous := d.joinFailure.Swap(&failed)
	if previous == nil {
		close(d.waiting)
	}
}

// overdue is how late a background sweep may be. It is long, to detect a stuck agent rather than a busy server.
const overdue = 10 * time.Second

// Check returns an error unless the running agent can read its list from disk, answers a ping on its own port, and
// keeps up its background sweeps. ctx limits the ping, but not the disk read.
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

// Summary returns the cluster's status in one short, human-readable line.
func (d *Daemon) Summary() string {
	if d.keys == nil && !d.cfg.insecure() {
		return d.summary() + "; no key: loopback only"
	}
	return d.summary()
}

func (d *Daemon) summary() string {
	if d.store.Meta().Cluster == "" {
		switch failed := d.joinFailure.Load(); {
		case len(d.cfg.Join) == 0:
			return "no node list yet"
		case failed != nil:
			return "no node list yet, not joined: " + *failed
		}
		return "no node list yet, joining " + strings.Join(d.cfg.Join, ", ")
	}
	result := d.watch.Last().Current(d.store.Nodes())
	if len(result.Nodes) == 0 {
		return words.Count(len(d.store.Nodes()), "node") + " on the list, not pinged yet"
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
	if result.Short != nil {
		text += ", and later checks failed: " + result.Short.Error()
	}
	if uid := d.replica.Leader(); uid == "" {
		text += ", no leader: the node list can't be changed"
	} else if n, ok := d.store.Agent(uid); ok {
		text += ", leader " + n.Name
	}
	for _, c := range d.diagnosisInput(result).Own() {
		text += "; " + string(c.Code) + ": " + c.Text
	}
	return text
}
