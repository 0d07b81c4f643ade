package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/awa"
)

// Edit submits an edit to the leader, and returns when a majority of the voters has it on disk and the
// local list shows it. If the list still lacks it after a second, Edit returns too, and Acknowledged
// reports that. hops is how often the edit has been forwarded. An edit without a key gets one,
// so that Edit can retry it. The error is a Fault of awa.Draft.Decide, awa.ErrNoMajority (naming the
// missing voters), awa.ErrUnknownOutcome or awa.ErrNotJoined.
func (r *Replica) Edit(ctx context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error) {
	if r.list.Meta().Cluster == "" {
		return 0, awa.Node{}, awa.NotJoined("")
	}
	e = e.WithKey(awa.NewUID())
	timeout := r.cfg.Timing.EditTimeout
	// The agent that forwarded the edit gives up after attemptTimeout.
	if hops > 0 {
		timeout = r.cfg.Timing.attemptTimeout()
	}
	deadlineCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var unknown error // the error of an attempt that may have succeeded
	pauses := backoff.New(10*time.Millisecond, 200*time.Millisecond)
	for {
		id, node, err := r.editOnce(ctx, deadlineCtx, e, hops)
		switch {
		case err == nil:
			// Don't wait for a forwarded edit if this agent knows no leader, because the change would not arrive.
			if hops == 0 || r.Leader() != "" {
				// Wait briefly for the change, so that the client can read its own edit here. The edit is committed
				// even if this times out.
				r.awaitState(ctx, id, time.Second)
			}
			if hops == 0 {
				r.acknowledge(id, e.Edit().Key)
			}
			return id, node, nil
		case errors.Is(err, awa.ErrUnknownOutcome):
			unknown = err
		case isRejectedByVoters(err):
			return 0, awa.Node{}, err
		case !isTransient(err) && unknown == nil: // no attempt can have made the edit
			return 0, awa.Node{}, err
		}
		if hops > 0 { // the forwarding agent retries
			return 0, awa.Node{}, err
		}
		if err := pauses.Wait(deadlineCtx); err != nil {
			return 0, awa.Node{}, r.undecidedError(ctx, unknown)
		}
	}
}

// undecidedError returns the error for an edit whose time has run out. ctx is the client's context. unknown is the error
// of an attempt that may have succeeded, or nil.
func (r *Replica) undecidedError(ctx context.Context, unknown error) error {
	why := "the caller is no longer waiting"
	if ctx.Err() == nil { // finding the reason can take seconds
		why = r.whyUndecided()
	}
	if unknown != nil {
		return awa.Faultf(awa.ErrUnknownOutcome, "%v. Since then: %s", unknown, why)
	}
	return awa.Faultf(awa.ErrNoMajority, "the change was refused: %s", why)
}

// whyUndecided returns why no leader has decided an edit, and what to do.
func (r *Replica) whyUndecided() string {
	if newer := r.newerLists(); r.IsLeader() && len(newer) > 0 {
		return r.outdatedLeaderCondition(newer[0], nil).Text
	}
	return r.cfg.WhyNoLeader()
}

// editOnce makes one attempt at an edit. If this agent leads, it proposes the edit to the voters. Otherwise it forwards
// the edit to other agents until deadlineCtx ends.
func (r *Replica) editOnce(ctx, deadlineCtx context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error) {
	switch {
	case r.IsLeader():
		return r.proposeAsLeader(ctx, e)
	case r.list.Meta().OnlyVoter() && !r.raft.Running() && !r.raft.Held():
		return 0, awa.Node{}, awa.Faultf(awa.ErrStarting, "the only voter is starting: try again")
	}
	return r.forward(deadlineCtx, e, hops)
}

// proposeAsLeader proposes an edit to the voters. This agent must be their leader.
func (r *Replica) proposeAsLeader(ctx context.Context, e awa.ParsedEdit) (uint64, awa.Node, error) {
	r.pingUnheardAgents(ctx)
	if err := r.refuseIfOutdated(ctx); err != nil {
		return 0, awa.Node{}, err
	}
	if err := r.moveVoteBeforeEdit(e); err != nil {
		return 0, awa.Node{}, err
	}
	out, err := r.raft.Propose(ctx, e.Edit())
	return out.Change.ID, out.Node, err
}

// isRejectedByVoters reports whether err means that the voters have rejected an edit. That also settles earlier
// attempts with the same idempotency key: if one had succeeded, its result would have been returned instead.
func isRejectedByVoters(err error) bool {
	return isAny(err, awa.ErrNameTaken, awa.ErrUIDTaken, awa.ErrUnknownNode, awa.ErrConflict, awa.ErrGap, awa.ErrKeyReused)
}

// isTransient reports whether err means that this attempt changed nothing and a retry may succeed.
func isTransient(err error) bool {
	return isAny(err, awa.ErrNoMajority, awa.ErrStopping, awa.ErrStarting, awa.ErrNotJoined)
}

// isRejectedBeforeSubmit reports whether err means that an agent rejected the edit without submitting it. This
// proves nothing about other attempts.
func isRejectedBeforeSubmit(err error) bool {
	return isAny(err, awa.ErrBadInput, awa.ErrForbidden, awa.ErrOtherCluster, awa.ErrOtherHistory, awa.ErrOtherAgent)
}

func isAny(err error, codes ...awa.Code) bool {
	return slices.ContainsFunc(codes, func(c awa.Code) bool { return errors.Is(err, c) })
}
