package watch

import (
	"context"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// With 50 % loss each way, only one ping in five gets through once the connection is lost. So a silent node is followed
// up with more pings between the sweeps, until it answers.
const (
	// followUpEvery is the time between two rounds of follow-ups. Some fifty rounds fit into what is left of patience.
	followUpEvery = 250 * time.Millisecond
	// searchTime is how long a node without late answers is followed up when a silence begins, and when it ends. That
	// changes no verdict, but finds the signs of a loss that has just begun.
	searchTime = 3 * time.Second
	// maxFollowUps limits the pings of a round, which also takes at most one in followUpShare of Config.MaxOpen.
	maxFollowUps  = 32
	followUpShare = 32
)

// followUp has a node pinged until the given time, unless an answer ends that sooner. The caller holds w.mu.
func (w *Watcher) followUp(c *contact, until time.Time) {
	c.followUntil = until
	select {
	case w.unanswered <- struct{}{}:
	default:
	}
}

// keepFollowingUp makes the follow-ups until ctx ends. Rounds overlap, because a ping takes longer than followUpEvery.
func (w *Watcher) keepFollowingUp(ctx context.Context) {
	var rounds sync.WaitGroup
	defer rounds.Wait()
	var next <-chan time.Time // nil while no node is followed up
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.unanswered:
			if next != nil {
				continue
			}
		case <-next:
		}
		next = nil
		if ids := w.dueFollowUps(); len(ids) > 0 {
			rounds.Go(func() { w.pingAgain(ctx, ids) })
			next = time.After(followUpEvery)
		}
	}
}

// dueFollowUps returns the ids of the nodes for one round. If there are too many, the map's order picks them at random.
func (w *Watcher) dueFollowUps() map[uint64]bool {
	most := min(maxFollowUps, max(1, w.cfg.MaxOpen/followUpShare))
	now := time.Now()
	ids := map[uint64]bool{}
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, c := range w.contacts {
		if now.Before(c.followUntil) && len(ids) < most {
			ids[id] = true
		}
	}
	return ids
}

// pingAgain pings nodes only to update their contacts.
func (w *Watcher) pingAgain(ctx context.Context, ids map[uint64]bool) {
	s := newSweep(ctx, w, scope{only: func(n awa.Node) bool { return ids[n.ID] }, onlyObserves: true})
	s.pingAll(s.indices(func(int) bool { return true }))
}
