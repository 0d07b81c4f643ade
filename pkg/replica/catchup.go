package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/consensus"
)

// catchUpFirst runs when a sole voter starts. If its disk was rolled back, other agents have later
// changes, whose ids it would reuse. So before it leads, it asks all agents on its list and fetches
// the changes that it lacks.
func (r *Replica) catchUpFirst(ctx context.Context) error {
	if !r.onlyVoter() {
		return nil
	}
	if err := consensus.TakeIn(r.list, r.cfg.Dir); err != nil {
		return fmt.Errorf("take in Raft's log: %w", err)
	}
	addr, ahead, voters := r.furthestList(ctx)
	if err := r.followFirst(ctx); err != nil || r.raft.Running() {
		return err
	}
	if voters.Index > 0 {
		r.log.Error("the data directory was rolled back: following the newer voters", "voters", voters.UIDs)
		return r.raft.FollowVoters(voters)
	}
	if addr == "" {
		return nil
	}
	before := r.list.State()
	if err := r.list.SetPlace(0, 0); err != nil { // lets pull write the list until Raft's log is rebuilt
		return fmt.Errorf("write the node list: %w", err)
	}
	err := pull(ctx, r.cfg, addr)
	if errors.Is(err, awa.ErrDiverged) {
		return nil // this agent is the majority, so the other agent must follow
	}
	state := r.list.State()
	if state < ahead.State {
		r.log.Warn("can't get all of another agent's newer node list", "from", addr, "its_state", ahead.State,
			"state", state, "error", err)
	}
	if state == before {
		return nil
	}
	r.log.Error("the data directory was rolled back: fetched the missing changes", "from", addr, "state", before, "now", state)
	if err := consensus.Rebootstrap(r.list, r.cfg.Dir, r.list.Meta().History); err != nil {
		return fmt.Errorf("create Raft's log: %w", err)
	}
	return nil
}

// followFirst switches a sole voter to the right history before it leads; otherwise the edits that it
// accepts would be set aside later. After a switch, Raft is running.
func (r *Replica) followFirst(ctx context.Context) error {
	for _, d := range r.currentDifferences() {
		if d.code != awa.OtherHistory {
			continue
		}
		follow := r.returnTo
		if d.history.Epoch > r.list.Meta().History.Epoch {
			follow = r.followHistory
		}
		if _, err := follow(ctx, d); err != nil || r.raft.Running() {
			return err
		}
	}
	return nil
}

// furthestList pings all listed agents and the contacts. It returns the address and answer of the
// agent with the longest list; addr is "" if no agent is ahead. voters is a newer voter set reported
// by one of its members, or has index 0.
func (r *Replica) furthestList(ctx context.Context) (addr string, most awa.Self, voters awa.VoterSet) {
	m := r.list.Meta()
	addrs := map[string]bool{}
	for _, n := range r.list.Nodes() {
		if n.UID != "" && n.UID != r.uid {
			addrs[n.Addr()] = true
		}
	}
	for _, contact := range r.cfg.Contacts {
		addrs[contact] = true
	}
	most.State = r.list.State()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	type reply struct {
		at string
		awa.Self
	}
	replies := askAll(slices.Collect(maps.Keys(addrs)), func(at string) (reply, bool) {
		self, err := r.ping(ctx, at)
		return reply{at, self}, err == nil && self.UID != r.uid && self.Cluster == m.Cluster
	})
	for _, a := range replies {
		if a.History != m.History {
			r.observe(a.UID, a.at, a.Cluster, a.History, a.Position())
			continue
		}
		if a.State > most.State && a.Digest != (awa.Digest{}) {
			addr, most = a.at, a.Self
		}
		if v := a.Voters; v != nil && v.Index > max(voters.Index, m.Voters.Index) && slices.Contains(v.UIDs, a.UID) {
			voters = *v
		}
	}
	return addr, most, voters
}
