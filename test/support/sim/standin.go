package sim

import (
	"context"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// standInLag is how old the reports of a stand-in are: a share sweep, and the wait for its silent nodes.
const standInLag = 4 * time.Second

// selfOfStandIn returns the ping answer of an agent that runs nothing. It reports the truth about its share.
func (w *World) selfOfStandIn(s *server) awa.Self {
	self := w.now().selfOf(s)
	self.Instance = self.Boot
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.lately(standInLag)[0]; s.reports.of != m {
		s.reports = w.reportsOf(m, s)
	}
	self.Sees = s.reports.missing
	self.Ailing = s.reports.ailing
	return self
}

// reports is what a stand-in says of its share.
type reports struct {
	of              *moment
	missing, ailing []uint64
}

func (w *World) reportsOf(m *moment, s *server) reports {
	if !m.of(s).works() { // an agent reports nothing until its first sweep has ended
		return reports{of: m}
	}
	r := reports{of: m, missing: []uint64{}}
	share := awa.WatchShareOf(m.of(s).node.UID, w.options.Agents+w.options.StandIns)
	for _, other := range w.servers {
		st := m.of(other)
		switch {
		case other.hasAgent() && !share.Has(st.node.ID), !m.mayTry(s, other):
		case !m.mayAnswer(s, other):
			r.missing = append(r.missing, st.node.ID)
		case st.diskFull, st.check != "" && st.check != awa.CheckOK, st.warnsOfCrash(time.Now()):
			r.ailing = append(r.ailing, st.node.ID)
		}
	}
	r.missing = r.missing[:min(len(r.missing), awa.MaxSees)]
	return r
}

// opinionsOfStandIn returns the truth about nodes, after the time that pings would take.
func (w *World) opinionsOfStandIn(ctx context.Context, s *server, ids []uint64, within time.Duration) (all []awa.Opinion) {
	m := w.now()
	var took time.Duration
	for _, id := range ids {
		node := w.servers[id-1]
		roundTrip := m.roundTrip(s, node)
		switch {
		case !m.mayTry(s, node):
		case m.mayAnswer(s, node) && roundTrip < within:
			all = append(all, awa.Opinion{ID: id, Verdict: awa.Online, RTT: roundTrip, Self: w.selfPastClosedPath(node)})
			took = max(took, roundTrip)
		default:
			took = min(within, awa.DefaultPingTimeout)
			all = append(all, awa.Opinion{ID: id, Verdict: awa.Offline, Stage: awa.StageConnect,
				Symptom: awa.CauseNoAnswer, Error: awa.NoAnswerWithin + took.String()})
		}
	}
	pause(ctx, took)
	return all
}

// selfPastClosedPath returns a node's ping answer if any agent's path to the node is accepted as closed, and else nil.
func (w *World) selfPastClosedPath(node *server) *awa.Self {
	m := w.now()
	isClosedFor := func(agent *server) bool { return slices.Contains(m.of(agent).node.ClosedPaths(), m.of(node).node.ID) }
	switch {
	case !slices.ContainsFunc(w.agents(), isClosedFor):
		return nil
	case node.isStandIn:
		return new(w.selfOfStandIn(node))
	}
	return new(m.of(node).process.self())
}
