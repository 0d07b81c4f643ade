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
	// followUpEvery is the time between two rounds of extra pings to silent nodes. About fifty rounds fit into the time
	// for which packet loss excuses a silence.
	followUpEvery = 250 * time.Millisecond
	// lossSearchTime is how long a node gets extra pings after it falls silent, and after it answers again. These pings
	// change no verdict, but they detect packet loss that has just begun.
	lossSearchTime = 3 * time.Second
	// maxFollowUps limits the extra pings of one round. A round also uses at most 1/followUpShare of Config.MaxOpen.
	maxFollowUps  = 32
	followUpShare = 32
)

// mayFollowUp reports whether a node can get extra pings between sweeps: it must be another agent, and must have
// answered before. The caller holds m.mu.
func (t *task) mayFollowUp() bool {
	return !t.IsSelf && t.AcceptsPings && t.node.evidence.Answer() != nil
}

// planFollowUps starts or ends the extra pings to a node, given the evidence e of its latest ping. wasSilent is set if
// the previous ping got no answer, and decides is set if a verdict depends on the latest ping. The caller holds m.mu.
func (m *Monitor) planFollowUps(t *task, e *verdict.Evidence, wasSilent, decides bool) {
	n := t.node
	// Only a silent server is followed up. A hung agent's server would accept every extra connection, and they would
	// pile up.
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

// followUp schedules extra pings to a node until the given time. An answer can end them sooner. The caller holds m.mu.
func (m *Monitor) followUp(n *node, until time.Time) {
	n.followUntil = until
	select {
	case m.followUpSignal <- struct{}{}:
	default:
	}
}

// keepFollowingUp sends the extra pings to silent nodes until ctx ends. Rounds overlap, because a ping can take longer
// than followUpEvery.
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

// dueFollowUps returns the ids of the nodes that get an extra ping in the next round. If too many are due, the map's
// iteration order picks some at random.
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

// pingAgain pings nodes and records their answers, but decides no verdicts.
func (m *Monitor) pingAgain(ctx context.Context, ids []uint64) {
	s := newSweep(ctx, m, scope{isPart: true, ids: ids, onlyObserves: true})
	s.pingAll(slices.Collect(s.eachTask))
	s.awaitPings()
}
