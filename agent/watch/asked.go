package watch

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// failureLasts is how long at most this agent's failure to reach an assigned node is reused for other agents. They all
// ask in every sweep, and must not each wait for a silent node.
const failureLasts = 10 * time.Second

// Probe pings nodes on behalf of another agent that got no answer from them. It returns within the given time (0
// means Config.PingTimeout), asks no other agents, and does not update the sightings. Unlisted ids and nodes
// without a result are omitted.
func (w *Watcher) Probe(ctx context.Context, ids []uint64, within time.Duration) []awa.Opinion {
	if within <= 0 {
		within = w.cfg.PingTimeout
	}
	ends := time.Now().Add(within)
	wait, cancel := context.WithDeadline(ctx, ends)
	defer cancel()
	select {
	case w.probeSlots <- struct{}{}:
		defer func() { <-w.probeSlots }()
	case <-wait.Done():
		return []awa.Opinion{}
	}
	ids = slices.Sorted(slices.Values(ids))
	s := newSweep(ctx, w, scope{onlyObserves: true, only: func(n awa.Node) bool {
		_, wanted := slices.BinarySearch(ids, n.ID)
		return wanted
	}})
	s.deadline = ends
	s.pingAll(s.indices(s.needsProbe))
	all := make([]awa.Opinion, 0, len(s.statuses))
	for i, st := range s.statuses {
		provesNothing := s.starved[i] && s.timedOut[i]
		if !st.Since.IsZero() && !provesNothing {
			all = append(all, w.opinionOf(st))
		}
	}
	return all
}

// opinionOf returns the result of a ping for another agent, with the goodbye that explains it.
func (w *Watcher) opinionOf(st awa.NodeStatus) awa.Opinion {
	o := awa.Opinion{ID: st.Node.ID, Verdict: st.Verdict, Stage: st.Stage, Error: st.Error, RTT: st.RTT,
		Symptom: st.Symptom, Age: st.Age}
	w.mu.Lock()
	defer w.mu.Unlock()
	if reach := w.reachability[st.Node.ID]; reach != nil && st.Verdict != awa.Online && !reach.isOffline {
		o.Witness = reach.witness
	}
	if g := w.sightingOf(st.Node); g != nil && g.Goodbye != nil && st.Verdict == awa.Offline {
		o.Goodbye = &awa.Goodbye{Reason: g.Goodbye.Reason, Instance: g.Goodbye.Instance}
		o.GoodbyeAgo = max(0, w.cfg.Clock().Sub(g.Goodbye.At))
	}
	return o
}

// needsProbe reports whether this agent must probe node i to have an opinion. If it is an assigned node that has just
// failed, it sets that status instead.
func (s *sweep) needsProbe(i int) bool {
	if s.assigned[i] == nil {
		return true
	}
	if !s.own.HasLabels(s.nodes[i].From()) {
		return false
	}
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	reach := s.w.reachabilityOf(s.nodes[i])
	age := time.Since(reach.failureAt)
	if age > min(2*s.w.cfg.Watch, failureLasts) {
		return true
	}
	s.statuses[i] = reach.failure
	s.statuses[i].Age += age
	return false
}
