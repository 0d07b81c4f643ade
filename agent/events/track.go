package events

import (
	"cmp"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

const (
	// firstSweep is how long after its start an agent may take to learn what changed while it was not running.
	firstSweep = 10 * time.Second
	// stopTime is how long a node may stay online after its goodbye. A later outage has another cause.
	stopTime = 2 * time.Minute
)

// track has the layers of one node's past. Each ignores the others, and the time in which this agent was not running.
type track struct {
	*trackSet
	states  steps[state]
	planned steps[bool]     // whether a stop was announced, and the agent was neither back nor overdue
	crashes steps[*episode] // as the node has reported them; they count only in gaps
	stop    *awa.Goodbye    // nil unless the agent has announced a stop and is not back
	faults  []fault
	joined  *moment // nil unless an event has it
	// firstOnline is the first event that has the node online, or nil. A crash soon after it can replace its step in states.
	firstOnline *moment
	maintenances
	codes
}

// state is what the pings of a node showed.
type state struct {
	kind    SpanKind // Unwatched, Online, Down or Flapping
	episode *episode // set for Down and Flapping
	// away is how long a flapping node was not online until the next step. It is unknown unless measured is set.
	away     time.Duration
	measured bool
	// isHindsight is set if this agent knows of an outage without having watched: its own server's, or a crash.
	isHindsight bool
}

// episode is the time from a node's failure to its return, or from the start of its flapping to the end.
type episode struct {
	*cause
	began   moment        // set for Down
	back    awa.EventKind // see awa.Outage.Return
	crashed bool
	killed  *awa.Kill
	away    time.Duration // of a flapping node, as last reported
	// ownLineUntil is when the agents' own line ceases to be a possible cause. It is nil if it never was one.
	ownLineUntil *moment
}

// cause is why an episode began; see awa.Outage.
type cause struct {
	verdict    awa.Verdict
	name       string
	detail     string
	stopReason awa.StopReason
}

// fault is an event that reports a crash or a killed agent.
type fault struct {
	at              moment
	crashed, killed bool
	unseen          bool // its downtime is unknown
}

// add adds the node's next event.
func (t *track) add(e *awa.Event, at moment) {
	switch {
	case e.Kind == awa.EventMaintenance:
		t.beginMaintenance(e, at)
	case e.Kind == awa.EventMaintenanceEnded:
		t.endMaintenance(at-time.Duration(e.Lasted), at)
	case e.Kind == awa.EventRaised:
		t.raise(e, at)
	case e.Kind == awa.EventCleared:
		t.clear(e, at)
	case e.Kind == awa.EventJoined:
		t.joined = new(at)
	case e.Kind == awa.EventStopped:
		t.announce(at, e.Announced())
	case e.Verdict != "":
		t.addVerdict(asAlive(e), at)
	}
}

// asAlive returns the event of an unreachable node as that of an online one, because some agent reaches it.
func asAlive(e *awa.Event) *awa.Event {
	if e.Verdict != awa.Unreachable {
		return e
	}
	alive := *e
	alive.Verdict = awa.Online
	if e.Kind == awa.EventUnreachable {
		alive.Kind = awa.EventOnline
	}
	return &alive
}

// addVerdict adds an event that has a verdict.
func (t *track) addVerdict(e *awa.Event, at moment) {
	t.endAtGap(at)
	last := t.states.last()
	switch {
	case last.value.kind != Unwatched:
	case e.Kind == awa.EventSettled: // the event of its start was dropped
		t.states.set(max(at-time.Duration(e.Lasted), last.at), t.flapping())
	case e.Before != "":
		t.states.set(max(at-time.Duration(e.Lasted), last.at), t.stateOf(&awa.Event{Verdict: e.Before}))
	}
	if t.states.last().value.kind == Flapping {
		t.addFlapping(e, at)
		return
	}
	t.addOwnBoot(e)
	if last = t.states.last(); last.value.kind == Online && e.Away > 0 {
		t.fail(&awa.Event{Verdict: awa.Offline, StopReason: e.StopReason}, max(at-time.Duration(e.Away), min(last.at, at)))
	}
	if e.Crashed || e.Killed != nil {
		hasDowntime := t.addCrash(e, at) || t.states.last().value.kind == Down
		t.faults = append(t.faults, fault{at, e.Crashed, e.Killed != nil, !hasDowntime})
	}
	if e.Verdict == awa.Online {
		t.comeBack(e, at)
		if t.firstOnline == nil {
			t.firstOnline = new(at)
		}
	}
	t.skipFirstSweep(at)
	switch {
	case e.Kind == awa.EventFlapping:
		t.states.set(at, t.flapping())
	case e.Verdict == awa.Online, e.Verdict == awa.Unjudged:
		t.states.set(at, t.stateOf(e))
	default:
		t.fail(e, at)
	}
}

// endAtGap ends flapping with this agent's first restart in it, because a new process doesn't know of it.
func (t *track) endAtGap(at moment) {
	last := t.states.last()
	if last.value.kind != Flapping {
		return
	}
	end := never
	for i := len(t.gaps) - 1; i >= 0 && t.gaps[i].to > last.at; i-- {
		if !t.gaps[i].isSameProcess {
			end = max(t.gaps[i].from, last.at)
		}
	}
	if end <= at {
		t.states.set(end, state{})
	}
}

// skipFirstSweep drops the verdict from before a gap, if the first sweep after the gap disagrees.
func (t *track) skipFirstSweep(at moment) {
	g := t.lastGap()
	if t.states.last().at < g.to && g.to < at && at-g.to <= firstSweep {
		t.states.set(g.to, state{})
	}
}

// flapping returns the state of a node that begins to flap.
func (t *track) flapping() state {
	return state{kind: Flapping, episode: &episode{cause: &cause{name: string(diagnosis.Flapping)}}}
}

// addFlapping adds an event of a flapping node. It has the time away since the flapping began.
func (t *track) addFlapping(e *awa.Event, at moment) {
	last := &t.states[len(t.states)-1].value
	flaps := last.episode
	if e.Kind == awa.EventFlapping || e.Kind == awa.EventSettled {
		last.away = max(0, time.Duration(e.Away)-flaps.away)
		last.measured = true
		flaps.away += last.away
	}
	if e.Kind == awa.EventFlapping {
		t.states.set(at, state{kind: Flapping, episode: flaps})
		return
	}
	if e.Verdict == awa.Online {
		t.endStop(at)
	}
	t.states.set(at, t.stateOf(e))
}

// fail adds an event whose node is not online. It continues an outage, unless the node was online before.
func (t *track) fail(e *awa.Event, at moment) {
	last := t.states.last().value
	if last.kind == Online && t.stop != nil && at-t.moment(t.stop.At) > stopTime {
		t.endStop(t.moment(t.stop.At))
	}
	reason := e.Announced()
	switch {
	case t.stop == nil && reason != "": // another agent passed the goodbye on
		t.announce(at, reason)
	case t.stop != nil && last.kind == Online && at < t.moment(t.stop.At): // it counts from the last answer
		t.announce(at, t.stop.Reason)
	}
	if last.kind == Down {
		return
	}
	begins := *e
	if t.stop != nil {
		begins.StopReason = t.stop.Reason
	}
	t.states.set(at, t.stateOf(&begins))
}

// comeBack adds to the present outage how it ended.
func (t *track) comeBack(e *awa.Event, at moment) {
	if last := t.states.last(); last.value.kind == Down {
		outage := last.value.episode
		if e.Kind != awa.EventFlapping {
			outage.back = e.Kind
		}
		outage.crashed = e.Crashed
		outage.killed = e.Killed
		if t.stop == nil && e.StopReason != "" { // the goodbye arrived after the outage was seen
			t.announce(last.at, e.StopReason)
			outage.cause = t.causeOf(&awa.Event{Verdict: outage.verdict, Cause: outage.name, Detail: outage.detail,
				StopReason: e.StopReason})
		}
	}
	t.endStop(at)
}

// announce makes the downtime from a moment on planned, until the agent is overdue.
func (t *track) announce(at moment, reason awa.StopReason) {
	t.stop = &awa.Goodbye{At: t.time(at), Reason: reason}
	t.planned.set(at, reason != awa.StopRebootLoop)
	switch reason {
	case awa.StopRestart:
		t.planned.set(at+awa.RestartGrace, false)
	case awa.StopReboot:
		t.planned.set(at+awa.RebootGrace, false)
	}
}

func (t *track) endStop(at moment) {
	if t.stop != nil {
		t.planned.set(at, false)
		t.stop = nil
	}
}

// stateOf returns the state that an event begins.
func (t *track) stateOf(e *awa.Event) state {
	switch e.Verdict {
	case awa.Online, awa.Unreachable:
		return state{kind: Online}
	case awa.Unjudged:
		return state{}
	}
	return state{kind: Down, episode: &episode{cause: t.causeOf(e), began: t.moment(e.At)}}
}

// pingCauses has the causes that a failed ping alone shows, for stored events without Event.Cause.
var pingCauses = map[awa.Cause]diagnosis.Cause{
	awa.CauseNoAnswer: diagnosis.NoAnswer, awa.CauseRefused: diagnosis.AgentDown, awa.CauseTimeout: diagnosis.Hung,
	awa.CauseNoSuchHost: diagnosis.NameUnknown, awa.CauseNoNetwork: diagnosis.NoNetwork,
	awa.CauseNameServer: diagnosis.NoNameServer, awa.CauseNameServerDown: diagnosis.NoNameServer,
}

// causeOf returns the cause of the outage that an event begins.
func (r *trackSet) causeOf(e *awa.Event) *cause {
	key := cause{e.Verdict, e.Cause, cmp.Or(e.Detail, e.Why), e.StopReason}
	if known := r.causes[key]; known != nil {
		return known
	}
	c := key
	if name, ok := pingCauses[e.PingCause()]; ok {
		c.name = string(name)
		c.detail = diagnosis.Finding{Cause: name, Nodes: make([]awa.Node, 1)}.EventDetail()
	}
	r.causes[key] = &c
	return &c
}

// finish adds what the node's present status has and the events don't: what began before them, or has no event yet.
func (t *track) finish(n *awa.NodeStatus) {
	t.endAtGap(0)
	t.finishMaintenance(n.Node)
	t.finishFailing(n)
	last := t.states.last()
	isKnown := n.Verdict != awa.Unjudged || n.NotChecked()
	if n.Verdict != "" && isKnown && !n.Since.IsZero() && n.Flapping == 0 {
		e := &awa.Event{Verdict: n.Verdict}
		since := t.moment(n.Since)
		isNewer := since > last.at && last.value.kind != Flapping
		present := t.stateOf(e)
		if present.kind != last.value.kind && (isNewer || last.value.kind == Unwatched) {
			if present.kind == Down {
				e.Why = n.Failure()
				t.fail(e, max(since, last.at))
			} else {
				t.states.set(max(since, last.at), present)
			}
		}
	}
	if t.stop == nil && n.Goodbye != nil {
		t.announce(t.moment(n.Goodbye.At), n.Goodbye.Reason)
	}
}

// firstUp returns when the node was first online, or never.
func (t *track) firstUp() moment {
	first := never
	if t.firstOnline != nil {
		first = *t.firstOnline
	}
	for _, s := range t.states {
		if s.value.kind == Online || s.value.kind == Flapping {
			return min(first, s.at)
		}
	}
	return first
}

// finishRemoved adds the verdict that a node had at its removal, if the event that began it is missing.
func (t *track) finishRemoved(removal *awa.Event) {
	last := t.states.last()
	if removal.Before == "" || last.value.kind != Unwatched {
		return
	}
	since := max(t.moment(removal.At.Add(-time.Duration(removal.Lasted))), last.at)
	t.states.set(since, t.stateOf(&awa.Event{At: t.time(since), Verdict: removal.Before}))
	if t.stop == nil && removal.StopReason != "" {
		t.announce(since, removal.StopReason)
	}
}
