package watch

import (
	"context"
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// missing returns the ids of at most awa.MaxSees nodes that did not answer this agent, either in this sweep or, for
// nodes in its share, at their last ping.
func (s *sweep) missing() []uint64 {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	ids := []uint64{}
	for i := range s.statuses {
		t, st := &s.tasks[i], &s.statuses[i]
		wasPinged := t.probes || t.inShare || t.asking != nil || t.branch != nil
		hasFailed := st.Verdict != awa.Online && st.Verdict != awa.Unjudged && st.Verdict != ""
		hasNoWay := t.HasAgent && t.node.OnlyWitness != "" // see hasListener
		if hasNoWay || (wasPinged && hasFailed && st.Told == 0) {
			ids = append(ids, st.Node.ID)
		}
	}
	return ids[:min(len(ids), awa.MaxSees)]
}

// ailing returns the ids of at most awa.MaxSees nodes that answered with a health code or a check that is not OK or flaps.
func ailing(nodes []awa.NodeStatus) []uint64 {
	var ids []uint64
	for i := range nodes {
		if isAiling(&nodes[i]) {
			ids = append(ids, nodes[i].Node.ID)
		}
	}
	return ids[:min(len(ids), awa.MaxSees)]
}

// isAiling reports whether a node answered with a problem.
func isAiling(n *awa.NodeStatus) bool {
	isFlapping := func(c awa.CheckResult) bool { return c.Flapping > 0 }
	return n.Verdict == awa.Online && n.Self != nil && (showsAilment(n.Self) || slices.ContainsFunc(n.Checks, isFlapping))
}

// showsAilment reports whether an answer, which may be nil, has a problem.
func showsAilment(self *awa.Self) bool {
	if self == nil {
		return false
	}
	notOK := func(c awa.CheckResult) bool { return c.State != awa.CheckOK }
	hasCrashed := self.Crash.Warns(time.Unix(self.Time, 0))
	return hasCrashed || self.Loss.IsLossy() || len(self.Health) > 0 || slices.ContainsFunc(self.Checks, notOK)
}

// Rumors are the reports about other nodes that an agent includes in its ping answers. They must not be modified.
type Rumors struct {
	Sees   []uint64  // see awa.Self
	Ailing []uint64  // likewise
	Hears  awa.IDSet // likewise
}

// Rumors returns Run's latest findings, or the zero Rumors until its first sweep ends.
func (w *Watcher) Rumors() Rumors {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rumors
}

// publish adds the results of a sweep's first pings to the rumors. Recovered nodes are removed when the sweep ends.
func (w *Watcher) publish(missing []uint64, hears awa.IDSet) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rumors.Hears = hears
	if w.rumors.Sees != nil { // nil until this agent has pinged its whole share
		w.rumors.Sees = union(w.rumors.Sees, missing)
	}
}

// union returns the lowest awa.MaxSees ids of a and b in order. It never returns nil.
func union(a, b []uint64) []uint64 {
	all := append([]uint64{}, slices.Concat(a, b)...)
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), awa.MaxSees)]
}

// NotReached returns Run's latest finding on whether other agents can reach this agent.
func (w *Watcher) NotReached() diagnosis.NotReached {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.notReachedBy
}

// checkReached determines whether most of the agents that this agent reaches can't reach it in return. Their ping
// answers may predate this agent's start, so it asks some of them for a fresh ping.
func (w *Watcher) checkReached(ctx context.Context, result Result) {
	found := w.notReached(ctx, result)
	if ctx.Err() != nil { // the answers are incomplete
		return
	}
	w.mu.Lock()
	before := w.notReachedBy
	w.notReachedBy = found
	w.mu.Unlock()
	if found.Addr == before.Addr {
		return
	}
	if found.Addr == "" {
		w.cfg.Log.Info("other agents can reach this server again", "addr", before.Addr)
	} else {
		w.cfg.Log.Warn("other agents can't reach this server", "addr", found.Addr, "by", found.By, "of", found.Of,
			"stage", string(found.Stage), "error", found.Error)
	}
}

func (w *Watcher) notReached(ctx context.Context, result Result) diagnosis.NotReached {
	ours := w.cfg.Self()
	own := slices.IndexFunc(result.Nodes, func(n awa.NodeStatus) bool { return n.Node.UID == ours.UID })
	if own < 0 || ours.UID == "" || result.Nodes[own].Node.IsOutboundOnly() {
		return diagnosis.NotReached{}
	}
	entry := result.Nodes[own].Node
	found := diagnosis.NotReached{Addr: entry.Addr()}
	agents := awa.CountAgents(result.Nodes)
	var doubters []*awa.Node
	for _, n := range result.Nodes {
		canBeAsked := n.Verdict == awa.Online && n.Node.ID != entry.ID && !n.Node.IsOutboundOnly()
		if !canBeAsked || n.Self == nil || n.Self.NotOnline() == nil {
			continue
		}
		missesUs := slices.Contains(n.Self.NotOnline(), entry.ID)
		if !missesUs && !awa.WatchShareOf(n.Node.UID, agents).Has(entry.ID) {
			continue // it does not ping this agent
		}
		found.Of++
		if missesUs {
			doubters = append(doubters, new(n.Node))
			found.By = append(found.By, n.Node.Name)
		}
	}
	if 2*len(doubters) <= found.Of {
		return diagnosis.NotReached{}
	}
	opinions := w.askAboutSelf(ctx, entry.ID, doubters[:min(len(doubters), agentsAsked)])
	away := slices.DeleteFunc(slices.Clone(opinions), (*verdict.Evidence).IsAnswer)
	if 2*len(away) <= len(opinions) {
		return diagnosis.NotReached{}
	}
	found.Verdict = away[0].Opinion(entry.ID).Verdict
	found.Stage = away[0].Stage
	found.Error = away[0].Error
	return found
}

// askAboutSelf returns the certain opinions of some agents on this agent's node.
func (w *Watcher) askAboutSelf(ctx context.Context, id uint64, agents []*awa.Node) []*verdict.Evidence {
	s := newSweep(ctx, w, scope{isPart: true, ids: []uint64{id}, onlyObserves: true})
	t := s.taskOf(id)
	if t == nil {
		return nil
	}
	q := inquiry{s: s, questions: []question{{t, t.enqueue(agents)}}, ends: s.began.Add(w.cfg.PingTimeout * 3 / 2)}
	q.run()
	return slices.DeleteFunc(t.Opinions, func(e *verdict.Evidence) bool { return !e.IsCertain() })
}
