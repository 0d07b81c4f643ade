package replica

import (
	"context"
	"slices"

	"are-we-alive/pkg/awa"
)

// handOverWhenCut transfers the leadership if this leader can't reach a voter that other agents reach,
// because that voter would get no edits. The new leader must reach more voters.
func (r *Replica) handOverWhenCut(ctx context.Context) {
	if !r.IsLeader() {
		return
	}
	voters := r.list.Meta().Voters.UIDs
	reached := 0
	var cut []string
	for _, uid := range voters {
		seen, _ := r.seen(uid)
		if seen.Online || uid == r.uid {
			reached++
		} else if seen.Elsewhere {
			cut = append(cut, uid)
		}
	}
	if len(cut) == 0 {
		return
	}
	to := r.reachesMore(ctx, voters, reached)
	if to == "" {
		return
	}
	// Ping first: a voter that came back after the last sweep looks the same as a cut link.
	if answers := r.ask(ctx, true, cut...); len(answers) > 0 {
		return
	}
	r.log.Info("another voter reaches more voters than this leader", "node", r.name(to), "reached_here", reached)
	r.raft.HandOver(to)
}

// reachesMore asks the other voters how many voters they reach. It returns the uid of the voter with
// the highest count, or "" if no count exceeds reachedHere.
func (r *Replica) reachesMore(ctx context.Context, voters []string, reachedHere int) (best string) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var names []string
	for _, uid := range voters {
		names = append(names, r.name(uid))
	}
	counts := askAll(voters, func(uid string) (int, bool) {
		if uid == r.uid || !r.online(uid) {
			return 0, true
		}
		status, err := r.cfg.Peers.ClusterStatus(ctx, r.addr(uid), false, names...)
		if err != nil {
			return 0, true
		}
		online := slices.DeleteFunc(status.Nodes, func(n awa.NodeStatus) bool { return n.Verdict != awa.Online })
		return len(online), true
	})
	if most := slices.Max(counts); most > reachedHere {
		best = voters[slices.Index(counts, most)]
	}
	return best
}
