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
	// lossSearchTime is how long a node without late answers is followed up when a silence begins, and when it ends. That
	// changes no verdict, but finds the signs of a loss that has just begun.
	lossSearchTime = 3 * time.Second
	// maxFollowUps limits the pings of a round, which also takes at most one in followUpShare of Config.MaxOpen.
	maxFollowUps  = 32
	followUpShare = 32
)

// mayFollowUp reports whether a node has another agent that has answered before. The caller holds m.mu.
func (t *task) mayFollowUp() bool {
	return !t.IsSelf && t.AcceptsPings && t.node.evidence.Answer() != nil
}

// planFollowUps starts or ends the follow-ups of a node after a ping. wasSilent is set if the ping before got no answer,
// and decides if a verdict depends on this one. The caller holds m.mu.
func (m *Monitor) planFollowUps(t *task, e *verdict.Evidence, wasSilent, decides bool) {
	n := t.node
	// A hung agent would have to accept the connections.
	fallsSilent := decides && e.IsFailure() && e.Symptom == awa.CauseNoAnswer && !n.evidence.HasFailed()
	switch {
	case !t.mayFollowUp():
	case e.IsAnswer() && n.evidence.AnswersLate(), e.IsFailure() && !e.MayBeLoss():
		n.followUntil = time.Time{}
	case e.Doubt == verdict.Loss:
		m.followUp(n, n.evidence.Answer().Ended.Add(verdict.LossGrace))
	case e.IsAnswer() && wasSilent, fallsSilent && !n.followUntil.After(e.Began):
		m.followUp(n, e.Ended.Add(lossSearchTime))
	}
}

// followUp has a node pinged until the given time, unless an answer ends that sooner. The caller holds m.mu.
func (m *Monitor) followUp(n *node, until time.Time) {
	n.followUntil = until
	select {
	case m.followUpSignal <- struct{}{}:
	default:
	}
}

// keepFollowingUp makes the follow-ups until ctx ends. Rounds overlap, because a ping takes longer than followUpEvery.
func (m *Monitor) keepFollowingUp(ctx context.Context) {
	var rounds sync.WaitGroup
	defer rounds.Wait()
	var next <-chan time.Time // nil while no node is followed up
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.followUpSignal:
			if next != nil {
				continue
			}
		case <-next:
		}
		next = nil
		if ids := m.dueFollowUps(); len(ids) > 0 {
			rounds.Go(func() { m.pingAgain(ctx, ids) })
			next = time.After(followUpEvery)
		}
	}
}

// dueFollowUps returns the ids of the nodes for one round. If there are too many, the map's order picks them at random.
func (m *Monitor) dueFollowUps() (ids []uint64) {
	most := min(maxFollowUps, max(1, m.cfg.MaxOpen/followUpShare))
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, n := range m.nodes {
		if now.Before(n.followUntil) && len(ids) < most {
			ids = append(ids, id)
		}
	}
	return ids
}

// pingAgain pings nodes only to add to their records.
func (m *Monitor) pingAgain(ctx context.Context, ids []uint64) {
	s := newSweep(ctx, m, scope{isPart: true, ids: ids, onlyObserves: true})
	s.pingAll(slices.Collect(s.eachTask))
	s.awaitPings()
}
