package daemon

import (
	"context"
	"fmt"
	"time"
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
	if d.agent.JoinFailed(failed) {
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

// Summary returns the cluster's status in one short line for a person.
func (d *Daemon) Summary() string { return d.agent.Summary() }
