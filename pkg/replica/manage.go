package replica

import (
	"context"
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/consensus"
)

// manage does the periodic Raft housekeeping until ctx ends. While this agent leads, it also adjusts
// the voters, one step at a time.
func (r *Replica) manage(ctx context.Context) error {
	tick := time.NewTicker(r.cfg.Timing.Tick)
	defer tick.Stop()
	for last := ""; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-r.wakeManager:
		}
		if err := r.tend(ctx); err != nil && !r.raft.Disk.Failed(err) {
			return err
		}
		now := r.Leader()
		if now != "" {
			r.noteLeader()
		}
		if now != last {
			last = now
			r.logLeader(now)
		}
		r.handOverWhenCut(ctx)
		for ctx.Err() == nil && r.IsLeader() && r.changeVoters(ctx) {
		}
	}
}

// changeVoters takes one step toward the desired voters and reports whether the next may follow at once.
func (r *Replica) changeVoters(ctx context.Context) bool {
	took, err := r.raft.ChangeVoters(ctx, r.agents())
	if err != nil && ctx.Err() == nil {
		r.log.Info("can't change the voters yet", "error", err)
	}
	return took && err == nil
}

// tend does one round of housekeeping for this agent's own Raft and list.
func (r *Replica) tend(ctx context.Context) error {
	claimed, _ := r.claim()
	if err := r.raft.Maintain(ctx, claimed.voters.UIDs); err != nil {
		return err
	}
	if err := r.reconcile(ctx); err != nil {
		return err
	}
	if err := r.takeLostVote(ctx); err != nil {
		return err
	}
	path := r.list.HasSetAside()
	r.mu.Lock()
	r.setAsideIn = path
	r.mu.Unlock()
	return r.holdOrRelease()
}

func (r *Replica) logLeader(uid string) {
	if uid == "" {
		r.log.Warn("there is no leader: the node list can't be changed")
		return
	}
	r.log.Info("the leader is known", "node", r.name(uid), "uid", uid)
}

// agents describes all current and possible voters.
func (r *Replica) agents() []consensus.Agent {
	all := map[string]consensus.Agent{}
	nodes, leaver := r.list.Nodes(), r.currentLeaver()
	// A majority should not depend on ephemeral nodes, so they vote only if no other agent can.
	others := slices.ContainsFunc(nodes, func(n awa.Node) bool {
		return n.Ephemeral == "" && n.UID != "" && n.UID != leaver && (n.UID == r.uid || r.online(n.UID))
	})
	for _, n := range nodes {
		if n.UID == "" {
			continue
		}
		a := consensus.Agent{UID: n.UID, Listed: n.UID != leaver && (n.Ephemeral == "" || !others)}
		if s, ok := r.cfg.Seen(n.UID); ok {
			a.Online, a.For = s.Online, s.For
			if since := r.peer(n.UID).unfit; s.Online && !since.IsZero() { // it can't store log entries
				a.Online, a.For = false, time.Since(since)
			}
		}
		all[n.UID] = a
	}
	voters := r.list.Meta().Voters.UIDs
	for _, uid := range voters {
		if _, listed := all[uid]; !listed {
			_, calls := r.peer(uid).callsFrom(time.Now())
			all[uid] = consensus.Agent{UID: uid, Online: calls}
		}
	}
	for uid, s := range r.currentSuccessors() {
		a := consensus.Agent{UID: uid, Listed: true, Online: true, For: max(all[uid].For, r.cfg.Timing.Settle)}
		if slices.Contains(voters, s.of) {
			a.Of = s.of
		}
		all[uid] = a
	}
	return slices.Collect(maps.Values(all))
}
