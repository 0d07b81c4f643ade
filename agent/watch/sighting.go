package watch

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// sighting is the remembered status of a node. Its times include monotonic readings, so wall clock jumps don't
// affect durations.
type sighting struct {
	// Sighting survives a restart. Its Since is the start of the verdict or of the node's agent, and its Goodbye was
	// sent by its Instance.
	awa.Sighting

	node        awa.Node  // the entry that the last result is for
	checkedAt   time.Time // start of the last sweep or ping that supported the verdict
	reachedAt   time.Time // start of the last answered ping; zero after a failure
	heldSince   time.Time // start of the verdict in this run; zero if not seen in this run
	confirmedAt time.Time // when the verdict was last confirmed
	pingedAt    time.Time // start of the ping that set confirmedAt
	ownPingAt   time.Time // start of this agent's last own ping; zero if none
	firstMiss   time.Time // start of the first unanswered ping in this run; zero while it answers
	reporters   int       // number of reports behind the verdict; 0 after an own ping
	stage       awa.Stage // where the last ping failed, and why
	errorText   string
	symptom     awa.Cause
	timedOut    bool // the ping ran out of time while it waited for the node
	calls       bool // see awa.NodeStatus, as for callsFrom
	callsFrom   string
	reportedBy  []string      // see awa.NodeStatus
	probedAt    time.Time     // when the result for a node without an agent was new; zero for other nodes
	answeredAt  time.Time     // when it last answered in this run
	self        *awa.Self     // its last answer to this agent; nil if none
	rtt         time.Duration // of that answer
	skew        time.Duration // likewise
	skewError   time.Duration // likewise
	opinion     opinion       // second opinions from the last update
	withheld    *awa.Event    // the away event, held back while its agent may be restarting
	ownOutage   bool          // the verdict began while this agent was probably cut off
	flaps       flaps
	checks      checkRecords
	crash       seenCrash
}

// sightingOf returns the sighting of n, or nil if there is none with its uid. The caller holds w.mu.
func (w *Watcher) sightingOf(n awa.Node) *sighting {
	if g := w.sightings[n.ID]; g != nil && g.UID == n.UID {
		return g
	}
	return nil
}

// last returns the node's most recent status.
func (g *sighting) last() awa.NodeStatus {
	st := awa.NodeStatus{Verdict: g.Verdict, Stage: g.stage, Error: g.errorText, Since: g.Since, Told: g.reporters,
		Asked: g.opinion.asked, SeenBy: g.opinion.seenBy, Symptom: g.symptom, Calls: g.calls, CallsFrom: g.callsFrom,
		ReportedBy: g.reportedBy}
	if !g.probedAt.IsZero() {
		st.Age = min(time.Since(g.probedAt).Round(time.Millisecond), awa.MaxAge)
	}
	g.complete(&st)
	return st
}

// Seen is how long a node has been continuously online or away.
type Seen struct {
	Online bool
	// Elsewhere is set if the node answers other agents but not this agent.
	Elsewhere bool
	// RTT is how long its last answer took.
	RTT time.Duration
	// For is the time between the first and the last sweep with this verdict. It grows only with each sweep.
	For time.Duration
}

// Seen returns the sweeps' record of n. ok is false if no sweep has a result for n yet, if n is not checked, or if its
// agent has not registered.
func (w *Watcher) Seen(n awa.Node) (seen Seen, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.sightingOf(n)
	isUnregistered := n.UID == "" && n.Kind() == awa.KindAgent
	if g == nil || isUnregistered || g.heldSince.IsZero() || g.Verdict == awa.Unjudged {
		return Seen{}, false
	}
	return Seen{
		Online:    g.Verdict == awa.Online,
		Elsewhere: g.Verdict == awa.Unreachable,
		RTT:       g.rtt,
		For:       g.confirmedAt.Sub(g.heldSince),
	}, true
}

// knownOpinion returns a recent second opinion on a node that was away, so that background sweeps need not ask
// again. It returns the zero opinion if there is none.
func (w *Watcher) knownOpinion(n awa.Node) opinion {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.sightingOf(n)
	if g == nil || time.Since(g.opinion.at) > opinionLasts {
		return opinion{}
	}
	mayPredateDeath := len(g.opinion.seenBy) > 0 && g.opinion.at.Sub(g.firstMiss) < justDied
	if mayPredateDeath {
		return opinion{}
	}
	return g.opinion
}

// recordSweep records a sweep's results, completes them from earlier sweeps, forgets removed nodes, and reports the
// changes.
func (w *Watcher) recordSweep(s *sweep) {
	var changes []change
	ownOutage := s.isOwnOutage()
	now := w.cfg.Clock()
	w.mu.Lock()
	for i := range s.statuses {
		st := &s.statuses[i]
		if st.NotChecked() && st.Since.IsZero() { // so that the time counts as neither online nor offline
			st.Since = now
		}
		if st.Since.IsZero() || s.pingedAt[i].IsZero() { // nothing was learned
			continue
		}
		g := w.sightingOf(st.Node)
		if g == nil {
			g = &sighting{Sighting: awa.Sighting{ID: st.Node.ID, UID: st.Node.UID}}
			w.sightings[st.Node.ID] = g
		}
		if g.isOutrankedBy(st, s.pingedAt[i]) {
			g.pingedAt = s.pingedAt[i]
		}
		if !s.pingedAt[i].Before(g.pingedAt) { // otherwise update keeps the result of a newer sweep
			g.noteResult(st, s.pingedAt[i])
			g.timedOut = s.timedOut[i] && st.Symptom != awa.CauseOnlyPing
			if s.isAgentless(i) {
				g.probedAt = s.pingedAt[i].Add(-st.Age)
			}
		}
		changes = append(changes, g.update(st, s.pingedAt[i], s.opinions[i], ownOutage)...)
	}
	if s.scope.only == nil && len(w.reachability) > len(s.assigned) {
		maps.DeleteFunc(w.reachability, func(id uint64, reach *reachability) bool {
			i, listed := s.index(id)
			isAssigned := listed && s.assigned[i] != nil
			return !isAssigned && reach.node.Changed <= s.ours.State // otherwise it is on a newer list
		})
	}
	if s.scope.only == nil && len(w.sightings) > len(s.nodes) {
		maps.DeleteFunc(w.sightings, func(id uint64, g *sighting) bool {
			_, listed := s.index(id)
			return !listed && g.pingedAt.Before(s.began) // otherwise it is on a newer list
		})
	}
	w.mu.Unlock()
	w.callLog.prune()
	s.explain(changes)
	w.report(changes)
}

// isOutrankedBy reports whether st is an answer, and the sighting only has later reports that agree with it. A share
// sweep records those for all nodes, and would discard the answers to a long check beside it.
func (g *sighting) isOutrankedBy(st *awa.NodeStatus, ping time.Time) bool {
	isReportedOnline := g.Verdict == awa.Online && g.reporters > 0
	return isReportedOnline && st.Verdict == awa.Online && st.Self != nil && ping.After(g.ownPingAt)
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
	at := w.cfg.Clock()
	nodes := w.cfg.Nodes()
	i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.UID == uid && uid != "" })
	if i < 0 {
		return
	}
	n := nodes[i]
	w.mu.Lock()
	g := w.sightingOf(n)
	if g == nil || g.isDuplicateGoodbye(instance) {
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
