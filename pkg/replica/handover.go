package replica

import (
	"context"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// handOverWhenCut hands the leadership over when this leader doesn't reach a voter that others reach, as when the
// link between two servers is cut: the voter would get no edits. The new leader is one that reaches more voters.
func (r *Replica) handOverWhenCut(ctx context.Context) {
	if !r.IsLeader() {
		return
	}
	voters := r.list.Meta().Voters.UIDs
	reached := 0
	var cut []string
	for _, uid := range voters {
		if seen, _ := r.cfg.Seen(uid); seen.Online || uid == r.uid {
			reached++
		} else if seen.Elsewhere {
			cut = append(cut, uid)
		}
	}
	if len(cut) == 0 {
		return
	}
	if to := r.reachesMore(ctx, voters, reached); to != "" && !r.reachesAny(ctx, cut) {
		r.log.Info("another voter reaches more voters than this leader", "node", r.name(to), "reached_here", reached)
		r.raft.HandOver(to)
	}
}

// reachesAny reports whether one of some agents answers now. Others reach an agent that came back after the last sweep,
// and that is not a cut link.
func (r *Replica) reachesAny(ctx context.Context, uids []string) bool {
	return slices.ContainsFunc(uids, func(uid string) bool {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		addr, _ := r.listed(uid)
		self, err := r.cfg.Peers.Ping(ctx, addr, true)
		return err == nil && self.UID == uid
	})
}

// reachesMore asks the other voters how many voters they reach now. It returns the uid of the one that reaches the most,
// or "" when none reaches more than a number.
func (r *Replica) reachesMore(ctx context.Context, voters []string, than int) (best string) {
	ctx, cancel := context.WithTimeout(ctx, holderWithin)
	defer cancel()
	var names []string
	for _, uid := range voters {
		names = append(names, r.name(uid))
	}
	var all sync.WaitGroup
	var mu sync.Mutex
	for _, uid := range voters {
		addr, ok := r.addr(uid)
		if uid == r.uid || !ok || !r.online(uid) {
			continue
		}
		all.Go(func() {
			there, err := r.cfg.Peers.ClusterStatus(ctx, addr, false, names...)
			if err != nil {
				return
			}
			reached := 0
			for _, n := range there.Nodes {
				if n.Verdict == awa.Online {
					reached++
				}
			}
			mu.Lock()
			defer mu.Unlock()
			if reached > than {
				best, than = uid, reached
			}
		})
	}
	all.Wait()
	return best
}
