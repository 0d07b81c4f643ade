package daemon

import (
	"context"
	"fmt"
	"time"
)

// Ready returns a channel that is closed once this agent has the node list and is on it. For a new agent, that requires
// an answer from another agent and a majority of the voters.
func (d *Daemon) Ready() <-chan struct{} { return d.listed }

// Waiting returns a channel that is closed once an attempt to join has failed, so that Ready depends on other servers.
func (d *Daemon) Waiting() <-chan struct{} { return d.waiting }

// notJoined records why no agent to join sent the list.
func (d *Daemon) notJoined(failed string) {
	if d.agent.JoinFailed(failed) {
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
func (d *Daemon) Summary() string { return d.agent.Summary() }
