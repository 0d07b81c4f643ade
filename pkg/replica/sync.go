package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// An agent that is not in Raft fetches missing changes as soon as it hears that another agent is ahead.

const (
	// page is how many changes are asked for, or read, at a time.
	page = 4096
	// syncTimeout bounds the fetching of one page.
	syncTimeout = 10 * time.Second
	// hedge is how long to wait for one agent before also asking the next.
	hedge = 2 * time.Second
	// maxSources is how many agents are asked beside the leader.
	maxSources = 16
)

// behind notes the state of another agent if it is ahead. uid is "" if it is not known. It never blocks.
func (r *Replica) behind(uid, addr string, state uint64) {
	if state > r.list.State() && !r.raft.Replicates() {
		r.note(cmp.Or(uid, addr), func(p *peer) { p.ahead = source{addr, state} })
		wake(r.wakeSync)
	}
}

// keepUp fetches changes until ctx ends.
func (r *Replica) keepUp(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.wakeSync:
			r.syncAny(ctx, r.sources())
		}
	}
}

// sources returns the addresses to ask. The leader comes first, because no agent can be ahead of it,
// or last if it is offline.
func (r *Replica) sources() []string {
	leader, state := r.leaderAddr(), r.list.State()
	r.mu.Lock()
	all := r.peers.takeAhead(state)
	r.mu.Unlock()
	if all = all[:min(len(all), maxSources)]; len(all) == 0 || leader == "" {
		return all
	}
	all = slices.DeleteFunc(all, func(addr string) bool { return addr == leader })
	if r.offline(r.leaderUID()) {
		return append(all, leader)
	}
	return slices.Insert(all, 0, leader)
}

// syncAny asks the sources in turn until the list has grown or the leader has answered. A hung agent
// delays the next by at most hedge.
func (r *Replica) syncAny(ctx context.Context, sources []string) {
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	var all sync.WaitGroup
	defer all.Wait()
	for _, addr := range sources {
		if ctx.Err() != nil || r.IsLeader() {
			return
		}
		ended := make(chan struct{})
		all.Go(func() {
			defer close(ended)
			if r.sync(ctx, addr) {
				enough()
			}
		})
		select {
		case <-ended:
		case <-time.After(hedge):
		}
	}
}

// sync fetches changes from one agent and reports whether the remaining sources can be skipped.
func (r *Replica) sync(ctx context.Context, addr string) bool {
	before := r.list.State()
	err := pull(ctx, r.cfg, addr)
	if errors.Is(err, awa.ErrDiverged) {
		r.mayDiverge.Store(true)
	}
	if err != nil && !r.raft.Disk.Failed(err) && ctx.Err() == nil { // the disk logs its own trouble
		r.log.Warn("sync failed, the next ping tries again", "from", addr, "error", err)
	}
	return err == nil && (r.list.State() > before || addr == r.leaderAddr())
}

// pull adds the changes that another agent has to the list, page by page, unless Raft writes the list.
func pull(ctx context.Context, cfg Config, addr string) error {
	for {
		since := cfg.List.Position()
		asking, cancel := context.WithTimeout(ctx, syncTimeout)
		got, err := cfg.Peers.Sync(asking, addr, since, page)
		cancel()
		m := cfg.List.Meta()
		if err != nil || m.Index > 0 {
			return err
		}
		if got.Cluster != m.Cluster || got.History != m.History {
			return awa.Faultf(awa.ErrOtherHistory, "the other agent has cluster %s and list %s instead of %s and %s",
				got.Cluster, got.History, m.Cluster, m.History)
		}
		err = cfg.List.Apply(translated(cfg.List, got).Changes)
		if _, refused := errors.AsType[*awa.Fault](err); err != nil && !refused {
			err = fmt.Errorf("write the changes to the local disk: %w", err)
		}
		if now := cfg.List.State(); err != nil || now == since.State || now >= got.State {
			return err
		}
	}
}

// translated converts changes sent by a release without digests to the current format.
func translated(list List, set awa.ChangeSet) awa.ChangeSet {
	if set.Digest != (awa.Digest{}) {
		return set
	}
	t := awa.Translator{ClusterName: list.ClusterName()}
	for i, c := range set.Changes {
		set.Changes[i] = t.Translate(c)
	}
	return set
}
