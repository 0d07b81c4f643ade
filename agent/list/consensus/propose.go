package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// Propose submits an edit to the voters and returns the outcome. The error is awa.ErrNoMajority if
// this agent does not lead (nothing was done), awa.ErrUnknownOutcome if the edit may have been made,
// and otherwise the reason why the edit was refused.
func (c *Consensus) Propose(ctx context.Context, e awa.Edit) (awa.Outcome, error) {
	r := c.run.Load()
	if r == nil {
		return awa.Outcome{}, awa.Faultf(awa.ErrStopping, "the agent is stopping: ask another agent")
	}
	if outdated, err := c.outdated(r); outdated || err != nil {
		return awa.Outcome{}, ErrNotLeader
	}
	b, err := encodeCommand(e)
	if err != nil {
		return awa.Outcome{}, awa.Faultf(awa.ErrBadInput, "the change can't be written as JSON: %v", err)
	}
	timeout := time.Duration(0) // no timeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline), 1)
	}
	var response any
	apply := func() (err error) {
		// A resent edit joins its pending first copy; otherwise the copies would slow down a slow
		// leader further. The key includes the term because raft can leave a future open when it
		// stops.
		response, err, _ = c.proposals.Do(fmt.Sprint(r.CurrentTerm(), string(b)), func() (any, error) {
			if err := r.appending.Acquire(ctx, 1); err != nil {
				return nil, raft.ErrEnqueueTimeout
			}
			f := r.Apply(b, timeout)
			r.appending.Release(1)
			if err := f.Error(); err != nil {
				return nil, err
			}
			return f.Response(), nil
		})
		return err
	}
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	go func() { // an edit does not wait for a disk that takes no writes
		c.awaitDiskProblem(waiting)
		giveUp()
	}()
	if err := wait(waiting, apply); err != nil {
		return awa.Outcome{}, c.proposalError(err)
	}
	out, ok := response.(awa.Outcome)
	decided := out.Err != nil || out.Change.ID != 0
	if !ok || !decided {
		return awa.Outcome{}, UnknownOutcome(nil)
	}
	return out, out.Err
}

// awaitDiskProblem waits until the disk has a problem or ctx ends.
func (c *Consensus) awaitDiskProblem(ctx context.Context) {
	for {
		if err := backoff.Wait(ctx, diskPause); err != nil {
			return
		}
		if c.Disk.Condition().Code != "" {
			return
		}
	}
}

// proposalError converts the error of a failed proposal to the error that Propose returns.
func (c *Consensus) proposalError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrNotLeader
	case c.Disk.Condition().Code != "":
		return UnknownOutcome(errors.New("the leader can't write to its disk"))
	default: // leadership lost, shutdown, time ran out
		return UnknownOutcome(err)
	}
}

// ErrNotLeader means that the edit must be sent to the leader. It matches awa.ErrNoMajority.
var ErrNotLeader = awa.Faultf(awa.ErrNoMajority, "the agent is not the leader")

// UnknownOutcome returns the error of an edit that may have been made
// (awa.ErrUnknownOutcome).
func UnknownOutcome(cause error) error {
	text := ""
	if cause != nil {
		text = fmt.Sprintf(" (%v)", cause)
	}
	return awa.Faultf(awa.ErrUnknownOutcome, "the change may have been made%s: repeat it with the same "+
		"Idempotency-Key, or read the list", text)
}
