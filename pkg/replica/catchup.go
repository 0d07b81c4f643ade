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

// catchUpFirst is for an only voter that is started: its disk may be older than it
// was, and then the others hold what was decided since. It would assign the
// same ids to other changes. So it asks all agents of its list, and where one holds
// more of the same list, it takes that as decided before it leads.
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
	if err := r.list.SetPlace(0, 0); err != nil { // until Raft's log is created again, others write the list
		return fmt.Errorf("write the node list: %w", err)
	}
	err := pull(ctx, r.cfg, addr)
	if errors.Is(err, awa.ErrDiverged) {
		return nil // this agent is the majority, and the other one follows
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

// followFirst lets an only voter follow the right history before it leads: the edits that it would take until then would
// be set aside. Raft runs then.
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

// furthestList asks all agents of the list, and the contacts, for their lists. It returns the answer and
// the address of the one that is furthest ahead, "" when none is ahead of this one. voters are those that
// were agreed on after the ones that this agent knows, as one of them says; their index is 0 when there are none.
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
