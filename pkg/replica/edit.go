package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
	"are-we-alive/pkg/health"
)

// Edit submits an edit to the leader, and returns when a majority of the voters has it on disk and the
// local list shows it. hops is how often the edit has been forwarded. An edit without a key gets one,
// so that Edit can retry it. The error is a Fault of awa.Draft.Decide, awa.ErrNoMajority (naming the
// missing voters), awa.ErrUnknownOutcome or awa.ErrNotJoined.
func (r *Replica) Edit(ctx context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error) {
	if r.list.Meta().Cluster == "" {
		return 0, awa.Node{}, awa.NotJoined("")
	}
	e = e.WithKey(awa.NewUID())
	within := r.cfg.Timing.Patience
	if hops > 0 { // the forwarding agent waits no longer than this
		within = r.cfg.Timing.attempt()
	}
	patience, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var unknown error // an attempt that may have succeeded
	for pauses := backoff.New(10*time.Millisecond, 200*time.Millisecond); ; {
		id, node, err := r.editOnce(ctx, patience, e, hops)
		switch {
		case err == nil:
			r.catchUp(ctx, id)
			return id, node, nil
		case errors.Is(err, awa.ErrUnknownOutcome):
			unknown = err
		case isDecision(err), !isTransient(err) && unknown == nil:
			return 0, awa.Node{}, err
		}
		if hops > 0 { // the forwarding agent retries
			return 0, awa.Node{}, err
		}
		if pauses.Wait(patience) == nil {
			continue
		}
		reason := r.noMajority()
		if unknown != nil {
			reason = awa.Faultf(awa.ErrUnknownOutcome, "%v. Since then: %s", unknown, strings.TrimPrefix(reason.Error(),
				refusedPrefix))
		}
		return 0, awa.Node{}, reason
	}
}

// editOnce decides an edit if this agent leads. Otherwise it forwards the edit until patience ends.
func (r *Replica) editOnce(ctx, patience context.Context, e awa.ParsedEdit, hops int) (uint64, awa.Node, error) {
	switch {
	case r.IsLeader():
		return r.decide(ctx, e)
	case r.onlyVoter() && !r.raft.Running() && !r.raft.Held():
		return 0, awa.Node{}, awa.Faultf(awa.ErrStarting, "the only voter is starting: try again")
	}
	return r.passOn(patience, e, hops)
}

// decide proposes an edit to the voters. This agent must be their leader.
func (r *Replica) decide(ctx context.Context, e awa.ParsedEdit) (uint64, awa.Node, error) {
	r.awaitSuccessor(ctx, e)
	if err := r.awaitLeaver(ctx, e); err != nil {
		return 0, awa.Node{}, err
	}
	out, err := r.raft.Propose(ctx, e.Edit())
	return out.Change.ID, out.Node, err
}

// isDecision reports whether err is the voters' decision on an edit. A decision also covers earlier
// attempts with the same key: if one had succeeded, its outcome would have been returned.
func isDecision(err error) bool {
	return isAny(err, awa.ErrNameTaken, awa.ErrUIDTaken, awa.ErrUnknownNode, awa.ErrConflict, awa.ErrGap, awa.ErrKeyReused)
}

// isTransient reports whether err means that this attempt changed nothing and a retry may succeed.
func isTransient(err error) bool {
	return isAny(err, awa.ErrNoMajority, awa.ErrStopping, awa.ErrStarting, awa.ErrNotJoined)
}

// isRefusal reports whether err means that an agent rejected the edit without submitting it. This
// proves nothing about other attempts.
func isRefusal(err error) bool {
	return isAny(err, awa.ErrBadInput, awa.ErrForbidden, awa.ErrOtherCluster, awa.ErrOtherHistory, awa.ErrOtherAgent)
}

func isAny(err error, codes ...awa.Code) bool {
	return slices.ContainsFunc(codes, func(c awa.Code) bool { return errors.Is(err, c) })
}

// catchUp waits briefly until the local list has change id, so that a client can read its own edit.
// The change is committed either way. A voter without leader contact does not wait.
func (r *Replica) catchUp(ctx context.Context, id uint64) {
	if r.raft.Stalled() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	r.list.Wait(ctx, id)
}

// refusedPrefix starts every noMajority message.
const refusedPrefix = "the change was refused: "

// noMajority pings all voters and returns an error that names the missing voters.
func (r *Replica) noMajority() error {
	voters := r.Voters()
	own, _ := r.list.Agent(r.uid)
	here := cmp.Or(own.Name, "this server")
	if len(voters) == 0 {
		return awa.Faultf(awa.ErrNoMajority, refusedPrefix+"%s", health.NoVoter(r.silent()))
	}
	missing := askAll(voters, func(uid string) (why string, missing bool) {
		addr, ok := r.addr(uid)
		if !ok || uid == r.uid {
			return uid + " (not on the list)", uid != r.uid
		}
		self, err := r.ping(context.Background(), addr)
		if err != nil {
			return fmt.Sprintf("%s (%s: %v)", r.name(uid), addr, err), true
		}
		return fmt.Sprintf("%s (%s: another agent answers there)", r.name(uid), addr), self.UID != uid
	})
	switch {
	case len(voters)-len(missing) < health.Majority(len(voters)):
		return awa.Faultf(awa.ErrNoMajority, refusedPrefix+"%s", health.LostMajority(len(voters), missing, here))
	case len(missing) > 0:
		return awa.Faultf(awa.ErrNoMajority, refusedPrefix+"the voters have no leader yet, and these do not answer: %s; "+
			"try again in a few seconds", strings.Join(missing, ", "))
	}
	return awa.Faultf(awa.ErrNoMajority, refusedPrefix+"the voters have no leader yet; try again in a few seconds")
}

// silent returns the names of the agents that were not online in the last sweep.
func (r *Replica) silent() (names []string) {
	for _, n := range r.list.Nodes() {
		if n.UID != "" && n.UID != r.uid && !r.online(n.UID) {
			names = append(names, n.Name)
		}
	}
	return names
}
