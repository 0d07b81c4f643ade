package watch

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// sighting is the past of a node's verdicts. Its times include monotonic readings, so wall clock jumps don't
// affect durations.
type sighting struct {
	// Sighting survives a restart. Its Since is the start of the verdict or of the node's agent, and its Goodbye was
	// sent by its Instance.
	awa.Sighting

	heldSince   time.Time     // start of the verdict in this run; zero if not seen in this run
	aliveSince  time.Time     // since when some agent has reached it in this run; zero if none does
	confirmedAt time.Time     // when the verdict was last confirmed
	firstMiss   time.Time     // start of the first sweep in this run in which it was not online; zero while it is
	answeredAt  time.Time     // when it last answered in this run
	self        *awa.Self     // its last answer to this agent; nil if none
	rtt         time.Duration // of that answer
	withheld    *awa.Event    // the away event, held back while its agent may be restarting
	ownOutage   bool          // the verdict began while this agent was probably cut off
	flaps       flaps
	checks      checkRecords
	crash       seenCrash
}

// addAilments adds what an agent's last answer said of its health, if other agents report it as ailing and it was not
// pinged.
func (g *sighting) addAilments(st *awa.NodeStatus) {
	if st.Verdict != awa.Online || st.Self != nil || g.self == nil {
		return
	}
	skew := time.UnixMilli(g.self.TimeMS).Sub(g.answeredAt)
	st.Ails = g.self.Health
	st.Loss = lossBy(g.self.Loss, skew)
	st.Crash = g.crash.last
	st.Checks = g.self.Checks
	st.SavedAt = g.self.SavedAtBy(skew)
}

// persistent returns the part of a node's sighting that survives a restart.
func (g *sighting) persistent() awa.Sighting {
	s := g.Sighting
	if e := g.withheld; e != nil { // save the old verdict, so that a restart doesn't lose the event
		s.Verdict = e.Before
		s.Since = e.At.Add(-time.Duration(e.Lasted))
	}
	return s
}

// Goodbye records that the agent with a uid is being stopped. It ignores an agent that is
// not on the list or has not been pinged yet.
func (w *Watcher) Goodbye(uid, instance string, why awa.StopReason) {
	w.checkIns.noteGoodbye(uid, instance)
	at := w.cfg.Clock()
	nodes := w.cfg.Nodes()
	i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.UID == uid && uid != "" })
	if i < 0 {
		return
	}
	n := nodes[i]
	w.mu.Lock()
	g := w.nodeOf(&n)
	if g == nil || g.Verdict == "" || g.isDuplicateGoodbye(instance) {
		w.mu.Unlock()
		return
	}
	g.Goodbye = &awa.Goodbye{At: at, Reason: why, Instance: instance}
	w.mu.Unlock()
	w.report([]change{{status: &awa.NodeStatus{Node: n}, event: awa.Event{
		At: at, Kind: awa.EventStopped, NodeID: n.ID, Node: n.Name, Why: why.String(), StopReason: why,
	}}})
}

// isDuplicateGoodbye reports whether the node has a goodbye already, and that is from the same process or the node is
// still away.
func (g *sighting) isDuplicateGoodbye(instance string) bool {
	if g.Goodbye == nil {
		return false
	}
	return g.Goodbye.Instance == instance || g.Verdict != awa.Online
}
