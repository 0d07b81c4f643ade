package watch

import (
	"context"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// NotReached returns whether other agents failed to reach this agent, as of the last background sweep. It is zero if
// they reach it.
func (m *Monitor) NotReached() diagnosis.NotReached {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.notReachedBy
}

// updateNotReached determines whether most of the agents that this agent reaches can't reach it in return. Their ping
// answers may predate this agent's start, so it asks some of them for a fresh ping.
func (m *Monitor) updateNotReached(ctx context.Context, result Result) {
	uid := m.cfg.Self().UID
	found, isReachedByAny := m.notReached(ctx, result, uid)
	if ctx.Err() != nil { // the answers are incomplete
		return
	}
	m.mu.Lock()
	before := m.notReachedBy
	m.notReachedBy = found
	switch {
	case found.Of > 0 && !isReachedByAny:
		m.lockout = lockout{uid: uid}
	case isReachedByAny && m.lockout.lasts():
		m.lockout.ended = time.Now()
	}
	m.mu.Unlock()
	if found.Addr == before.Addr {
		return
	}
	if found.Addr == "" {
		m.cfg.Log.Info("other agents can reach this server again", "addr", before.Addr)
	} else {
		m.cfg.Log.Warn("other agents can't reach this server", "addr", found.Addr, "by", found.By, "of", found.Of,
			"stage", string(found.Stage), "error", found.Error)
	}
}

// lockout is the last period in which no other agent reached this agent, although it reached them.
type lockout struct {
	uid   string // of this agent, or "" if there was no such period
	ended time.Time
}

func (l lockout) lasts() bool { return l.uid != "" && l.ended.IsZero() }

// aliveFor corrects the time for which a node has been reached, because this agent always reaches itself.
func (l lockout) aliveFor(entry *awa.Node, reachedFor time.Duration) time.Duration {
	switch {
	case l.uid == "" || l.uid != entry.UID:
		return reachedFor
	case l.lasts():
		return 0
	}
	return min(reachedFor, time.Since(l.ended))
}

// backAt corrects the time of a node's last return in the same way.
func (l lockout) backAt(entry *awa.Node, seen time.Time) time.Time {
	if l.uid == entry.UID && l.ended.After(seen) {
		return l.ended
	}
	return seen
}

// notReached returns who misses this agent, if most agents do, and whether any agent reaches it.
func (m *Monitor) notReached(ctx context.Context, result Result, uid string) (diagnosis.NotReached, bool) {
	own := slices.IndexFunc(result.Nodes, func(n awa.NodeStatus) bool { return n.Node.UID == uid })
	if own < 0 || uid == "" || result.Nodes[own].Node.IsOutboundOnly() {
		return diagnosis.NotReached{}, false
	}
	entry := result.Nodes[own].Node
	found := diagnosis.NotReached{Addr: entry.Addr()}
	agents := awa.CountAgents(result.Nodes)
	var doubters []*awa.Node
	for _, n := range result.Nodes {
		if !hasAnswered(&n) || n.Node.ID == entry.ID || n.Self.NotOnline() == nil {
			continue
		}
		if slices.Contains(n.Node.ClosedPaths(), entry.ID) { // it is not expected to reach this agent
			continue
		}
		missesUs := slices.Contains(n.Self.NotOnline(), entry.ID)
		if !missesUs && !awa.WatchShareOf(n.Node.UID, agents).Has(entry.ID) {
			continue // the node's agent does not ping this agent
		}
		found.Of++
		if missesUs {
			doubters = append(doubters, new(n.Node))
			found.By = append(found.By, n.Node.Name)
		}
	}
	if found.Of == 0 {
		return m.notReachedByCheckIns(result, entry)
	}
	isReachedByAny := len(doubters) < found.Of
	if 2*len(doubters) <= found.Of {
		return diagnosis.NotReached{}, isReachedByAny
	}
	opinions := m.askAboutSelf(ctx, entry.ID, doubters[:min(len(doubters), agentsAsked)])
	away := slices.DeleteFunc(slices.Clone(opinions), (*verdict.Evidence).IsAnswer)
	if 2*len(away) <= len(opinions) {
		return diagnosis.NotReached{}, isReachedByAny
	}
	found.Verdict = away[0].Opinion(entry.ID).Verdict
	found.Stage = away[0].Stage
	found.Error = away[0].Error
	return found, isReachedByAny
}

// notReachedByCheckIns is notReached for an agent that only outbound-only agents watch. They can't be asked, but their
// check-ins go on over open connections. After an outage, the first check-ins still say that they miss this agent, so a
// miss counts only once it has outlasted their sweeps.
//
// See TestLockout_ofAHubIsToldByTheHub in package notify.
func (m *Monitor) notReachedByCheckIns(result Result, own awa.Node) (diagnosis.NotReached, bool) {
	found := diagnosis.NotReached{Addr: own.Addr()}
	for i := range result.Nodes {
		n := &result.Nodes[i].Node
		c, ok := m.checkIns.lastOf(n.UID)
		if !ok || !n.IsOutboundOnly() {
			continue
		}
		found.Of++
		if !c.missesUsSince.IsZero() && c.at.Sub(c.missesUsSince) > m.cfg.Watch+m.timing.ProbeTime {
			found.By = append(found.By, n.Name)
			found.Since = diagnosis.Earlier(found.Since, m.cfg.Clock().Add(-time.Since(c.missesUsSince)))
		}
	}
	isReachedByAny := len(found.By) < found.Of
	if 2*len(found.By) <= found.Of {
		return diagnosis.NotReached{}, isReachedByAny
	}
	return found, isReachedByAny
}

// askAboutSelf asks some agents to ping this agent, whose node has the given id. It returns only their conclusive
// results.
func (m *Monitor) askAboutSelf(ctx context.Context, id uint64, agents []*awa.Node) []*verdict.Evidence {
	s := newSweep(ctx, m, scope{isPart: true, ids: []uint64{id}, onlyObserves: true})
	t := s.taskOf(id)
	if t == nil {
		return nil
	}
	q := inquiry{s: s, questions: []question{{t, t.enqueue(agents)}}, deadline: s.began.Add(m.cfg.PingTimeout * 3 / 2)}
	q.run()
	return slices.DeleteFunc(t.Opinions, func(e *verdict.Evidence) bool { return !e.IsCertain() })
}
