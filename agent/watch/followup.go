package watch

import (
	"context"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// With 50 % loss each way, only one ping in five gets through once the connection is lost. So a silent node is followed
// up with more pings between the sweeps, until it answers.
const (
	// followUpEvery is the time between two rounds of follow-ups. Some fifty rounds fit into what is left of the grace.
	followUpEvery = 250 * time.Millisecond
	// searchTime is how long a node without late answers is followed up when a silence begins, and when it ends. That
	// changes no verdict, but finds the signs of a loss that has just begun.
	searchTime = 3 * time.Second
	// maxFollowUps limits the pings of a round, which also takes at most one in followUpShare of Config.MaxOpen.
	maxFollowUps  = 32
	followUpShare = 32
)

// mayFollowUp reports whether a node has another agent that has answered before. The caller holds w.mu.
func (t *task) mayFollowUp() bool {
	return !t.IsSelf && t.HasAgent && t.node.evidence.Answer() != nil
}

// planFollowUps starts or ends the follow-ups of a node after a ping. wasSilent is set if the ping before got no answer,
// and decides if a verdict depends on this one. The caller holds w.mu.
func (w *Watcher) planFollowUps(t *task, e *verdict.Evidence, wasSilent, decides bool) {
	n := t.node
	// A hung agent would have to accept the connections.
	fallsSilent := decides && e.IsFailure() && e.Symptom == awa.CauseNoAnswer && !n.evidence.HasFailed()
	switch {
	case !t.mayFollowUp():
	case e.IsAnswer() && n.evidence.AnswersLate(), e.IsFailure() && !e.MayBeLoss():
		n.followUntil = time.Time{}
	case e.Doubt == verdict.Loss:
		w.followUp(n, n.evidence.Answer().Ended.Add(verdict.LossGrace))
	case e.IsAnswer() && wasSilent, fallsSilent && !n.followUntil.After(e.Began):
		w.followUp(n, e.Ended.Add(searchTime))
	}
}

// followUp has a node pinged until the given time, unless an answer ends that sooner. The caller holds w.mu.
func (w *Watcher) followUp(n *node, until time.Time) {
	n.followUntil = until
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
func (w *Watcher) dueFollowUps() (ids []uint64) {
	most := min(maxFollowUps, max(1, w.cfg.MaxOpen/followUpShare))
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, n := range w.nodes {
		if now.Before(n.followUntil) && len(ids) < most {
			ids = append(ids, id)
		}
	}
	return ids
}

// pingAgain pings nodes only to add to their records.
func (w *Watcher) pingAgain(ctx context.Context, ids []uint64) {
	s := newSweep(ctx, w, scope{isPart: true, ids: ids, onlyObserves: true})
	s.pingAll(slices.Collect(s.each))
	s.awaitPings()
}
