package notify

import (
	"cmp"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Sweep is what a background sweep saw.
type Sweep struct {
	// Status has all nodes. Its SweptAt is when the sweep began.
	Status awa.ClusterStatus
	// Findings are the diagnosis of Status.
	Findings []diagnosis.Finding
	// Interval is the usual time between sweeps.
	Interval time.Duration
}

// subject is what a problem is about. A rename makes it a different subject, because receivers know problems by name.
type subject struct {
	cluster string // the cluster name
	node    uint64 // 0 for a health code or a local check
	code    awa.HealthCode
	name    string // of the node, or of the agent that has the code
}

func subjectOf(cluster string, f diagnosis.Finding) subject {
	if f.Verdict == "" {
		return subject{cluster, 0, f.Code, f.Name()}
	}
	return subject{cluster, f.Nodes[0].ID, "", f.Name()}
}

func compareSubjects(a, b subject) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.code, b.code), strings.Compare(a.name, b.name))
}

// state is what a message says about a subject. A second message with the same state is not needed.
type state string

// The states other than a verdict or the state of a local check.
const (
	fine       state = "fine"
	raised     state = "raised" // a health code is active
	flapping   state = "flapping"
	blocked    state = "blocked" // a node is offline, but its agent runs
	maintained state = "maintenance"
	// undecided is never sent: the sweep can't show the state, or an announced restart or reboot has time left.
	undecided state = "undecided"
)

// isProblem reports whether the subject is wrong right now.
func (s state) isProblem() bool {
	return s != fine && s != flapping && s != maintained && s != undecided
}

// observation is a subject's state in a sweep, with as much of its past as messages need.
type observation struct {
	state state
	// finding is the present finding. If there is none, it is the last one, and zero if this agent saw none.
	finding diagnosis.Finding
	// worst is the most severe finding of the latest problem.
	worst diagnosis.Finding
	// event describes the state for the script.
	event Event

	steady  run // of the state
	problem run // of states that are problems, whichever; kept after its end
	// away is the latest time with a finding other than flapping, and dead its latest part in which no agent reached
	// the node. Announced reboots and maintenance count.
	away, dead span
	// interrupted is the state, with its run, from before the sweeps that can't show the subject.
	interrupted struct {
		state state
		run   run
	}
	// flapsSince is when the subject began to flap, or zero.
	flapsSince time.Time
	// People are told that a node is fine even if they got no alarm, if it has rebooted, or was awaited: under a
	// maintenance that lasts until it is online.
	rebooted, awaited bool
}

// run is a number of sweeps in a row.
type run struct {
	since  time.Time // of the first
	sweeps int
}

// span is a period of time, as far as this agent watched it.
type span struct {
	active bool
	// from and to are zero if this agent didn't see the start, or hasn't seen the end.
	from, to time.Time
	// cutOff is set if this agent may have been cut off during the span.
	cutOff bool
}

// next returns the span after a sweep. watched is set if this agent knew the subject's state in the sweep before.
func (s span) next(active, cutOff, watched bool, at time.Time) span {
	switch {
	case active && !s.active && watched:
		s = span{from: at}
	case active && !s.active:
		s = span{}
	case !active && s.active && watched:
		s.to = at
	}
	s.active = active
	s.cutOff = s.cutOff || active && cutOff
	return s
}

// view is what this agent knows after a sweep. It is not modified.
type view struct {
	awa.ClusterStatus
	at     time.Time // when the sweep ended
	sweeps int       // since this agent began to watch
	since  time.Time // when it began to watch
	cutOff bool      // nothing answered this agent
	long   bool      // no agent pings the whole list
	// subjects has those with a finding, now or lately.
	subjects map[subject]observation
	nodes    map[string]*awa.NodeStatus // by name
}

const (
	// remembered is how long a subject is observed after its problem, so that a late message has the duration.
	remembered = time.Hour
	// lateSweep is how much longer than two intervals a pause between sweeps may be before it is a gap in the watch.
	lateSweep = 15 * time.Second
)

// tracker turns sweeps into views. It is not safe for concurrent use.
type tracker struct {
	last   *view
	events map[uint64]awa.Event // each node's latest change of status
	// announced has the nodes whose agents have said goodbye and not returned. rebooted has those that have returned
	// from a reboot since the last sweep, with whether they announced it.
	announced, rebooted map[uint64]bool
}

func newTracker() *tracker {
	return &tracker{events: map[uint64]awa.Event{}, announced: map[uint64]bool{}, rebooted: map[uint64]bool{}}
}

// add records the watcher's events, which supply the details of later messages.
func (t *tracker) add(events []awa.Event) {
	for _, e := range events {
		if e.Kind == awa.EventStopped {
			t.announced[e.NodeID] = true
		}
		if e.Kind == awa.EventRebooted {
			t.rebooted[e.NodeID] = t.announced[e.NodeID]
		}
		if e.Verdict == awa.Online {
			delete(t.announced, e.NodeID)
		}
		if e.Verdict != "" {
			t.events[e.NodeID] = e
		}
	}
}

// update returns the view after a sweep that ended at the time now.
func (t *tracker) update(s Sweep, now time.Time) *view {
	before := t.last
	if before == nil || now.Sub(before.at) > 2*s.Interval+lateSweep {
		before = &view{since: now}
	}
	v := &view{ClusterStatus: s.Status, at: now, sweeps: before.sweeps + 1, since: before.since,
		cutOff:   diagnosis.NetworkOf(s.Status, now).CutOff == s.Status.Agent,
		subjects: map[subject]observation{}, nodes: make(map[string]*awa.NodeStatus, len(s.Status.Nodes))}
	v.long = len(v.Nodes) > awa.WatchAllMost && awa.CountAgents(v.Nodes) > awa.WatchAllMost
	for i := range v.Nodes {
		v.nodes[v.Nodes[i].Node.Name] = &v.Nodes[i]
	}
	for _, f := range s.Findings {
		key := subjectOf(v.ClusterName, f)
		if _, twice := v.subjects[key]; !twice && f.Severity != awa.SeverityOK { // twice: two unlisted agents
			v.subjects[key] = t.withFinding(before, v, key, f)
		}
	}
	for key, o := range before.subjects {
		_, hasFinding := v.subjects[key]
		if !hasFinding && (o.state != fine || now.Sub(o.steady.since) < remembered) {
			v.subjects[key] = t.withoutFinding(before, v, key)
		}
	}
	t.noteReboots(before, v)
	t.forgetRemoved(v)
	t.last = v
	return v
}

// withFinding returns the observation of a subject that has a finding.
func (t *tracker) withFinding(before, v *view, key subject, f diagnosis.Finding) observation {
	old := before.subjects[key]
	o := old.next(stateOf(f), &f, before.watched(key), v.at)
	o.event = alarmEvent(f, v.nodes[key.name], t.events[key.node], o.steady.since)
	if o.state == maintained {
		o.event = maintenanceEvent(o.event, o.steady.since)
	}
	return o
}

// withoutFinding returns the observation of a subject that had a finding.
func (t *tracker) withoutFinding(before, v *view, key subject) observation {
	old := before.subjects[key]
	s := v.stateWithoutFinding(key)
	if s != fine { // nothing new is known
		if old.interrupted.state == "" {
			old.interrupted.state, old.interrupted.run = old.state, old.steady
		}
		if s != old.state {
			old.steady = run{since: v.at}
		}
		old.state = s
		old.steady.sweeps++
		old.event = maintenanceEvent(old.event, old.steady.since)
		return old
	}
	o := old.next(fine, nil, before.watched(key), v.at)
	o.event = v.endEvent(key, t.events[key.node], o.steady.since)
	o.event.Announced = old.event.Announced
	if old.state == maintained && key.node != 0 {
		_, o.awaited = old.finding.Nodes[0].UntilOnline()
	}
	return o
}

// noteReboots makes news of the servers that have rebooted, which may have happened between two sweeps.
func (t *tracker) noteReboots(before, v *view) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		announced, rebooted := t.rebooted[n.Node.ID]
		if !rebooted || n.Verdict != awa.Online {
			continue
		}
		delete(t.rebooted, n.Node.ID)
		key := subject{v.ClusterName, n.Node.ID, "", n.Node.Name}
		o := v.of(key)
		if o.state != fine || n.Node.InMaintenance(v.at) {
			continue
		}
		o.steady, o.rebooted = run{v.at, 1}, true
		o.event = v.endEvent(key, t.events[key.node], v.at)
		o.event.Announced = announced
		if !before.subjects[key].away.active {
			o.problem, o.worst, o.awaited = run{since: v.at}, diagnosis.Finding{}, false
		}
		v.subjects[key] = o
	}
}

// forgetRemoved forgets the events of nodes that have left the list.
func (t *tracker) forgetRemoved(v *view) {
	for id, e := range t.events {
		if n := v.nodes[e.Node]; n == nil || n.Node.ID != id {
			delete(t.events, id)
			delete(t.announced, id)
			delete(t.rebooted, id)
		}
	}
}

// stateOf returns the state of a subject that has a finding.
func stateOf(f diagnosis.Finding) state {
	switch {
	case f.Maintained:
		return maintained
	case !f.Grace.IsZero(), f.Verdict == awa.Unjudged:
		return undecided
	}
	return stateOfCause(f.Cause, f.Verdict, f.CheckState)
}

func stateOfCause(cause diagnosis.Cause, verdict awa.Verdict, check awa.CheckState) state {
	switch {
	case cause == diagnosis.Flapping, cause == diagnosis.CheckFlapping:
		return flapping
	case verdict == awa.Offline && (cause == diagnosis.Blocked || cause == diagnosis.Moved):
		return blocked
	}
	return cmp.Or(state(verdict), state(check), raised)
}

// next returns the observation after a sweep at the time at. f is nil without a finding. watched is set if this agent
// knew the subject's state in the sweep before.
func (o observation) next(s state, f *diagnosis.Finding, watched bool, at time.Time) observation {
	if o.interrupted.state != "" && o.state == undecided { // the state may have lasted all that time
		o.state, o.steady = o.interrupted.state, o.interrupted.run
	}
	o.interrupted.state = ""
	away := f != nil && !f.IsFlapping()
	cutOff := away && f.CutOff != ""
	// A node that is still silent when the network returns must be confirmed again: it may only be a moment later.
	if s != o.state || f != nil && f.CutOff != o.finding.CutOff {
		o.steady, o.rebooted, o.awaited = run{since: at}, false, false
	}
	o.steady.sweeps++
	networkReturned := away && !cutOff && o.finding.CutOff != ""
	switch {
	case s.isProblem() && !o.state.isProblem(), s.isProblem() && o.problem.sweeps == 0:
		o.problem = run{at, 1}
	case s.isProblem() && networkReturned:
		o.problem.sweeps = 1
	case s.isProblem():
		o.problem.sweeps++
	case away && !o.away.active:
		o.problem = run{since: at}
	}
	if away && (!o.away.active || diagnosis.CompareSeverity(f.Severity, o.worst.Severity) >= 0) {
		o.worst = *f
	}
	o.away = o.away.next(away, cutOff, watched, at)
	o.dead = o.dead.next(away && f.Verdict != "" && diagnosis.IsDead(f.Verdict), cutOff, watched, at)
	switch {
	case f == nil || f.Changes == 0:
		o.flapsSince = time.Time{}
	case o.flapsSince.IsZero():
		o.flapsSince = at
	}
	if f != nil {
		o.finding = *f
	}
	o.state = s
	return o
}

// of returns the observation of a subject, also of one that this agent has never seen as a problem.
func (v *view) of(key subject) observation {
	if o, ok := v.subjects[key]; ok {
		return o
	}
	o := observation{state: v.stateWithoutFinding(key), steady: run{v.since, v.sweeps}}
	o.event = v.endEvent(key, awa.Event{}, v.at)
	if o.state == maintained {
		o.event = maintenanceEvent(o.event, v.at)
	}
	return o
}

// watched reports whether the view shows the state of a subject.
func (v *view) watched(key subject) bool {
	n := v.nodes[key.name]
	switch {
	case v.sweeps == 0, key.cluster != v.ClusterName:
		return false
	case key.code == "":
		return n != nil
	}
	return n == nil || !diagnosis.Undecided(n, key.code)
}

// stateWithoutFinding returns the state of a subject that has no finding in the view.
func (v *view) stateWithoutFinding(key subject) state {
	n := v.nodes[key.name]
	switch {
	case key.code == "", key.cluster != v.ClusterName, n == nil, !diagnosis.Undecided(n, key.code):
		return fine
	case n.Node.InMaintenance(v.at):
		return maintained
	}
	return undecided
}
