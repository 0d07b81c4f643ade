package notify

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// How long messages wait. With the default interval, these add up to less than the minute of the package's rule.
const (
	// minSweeps is how many sweeps a state must last.
	minSweeps = 2
	// flapHold is how long a state of a flapping subject must be seen. Sweeps see at least that much of 45 s.
	flapHold = 34 * time.Second
	// recoveryHold is how long another agent's NOT_NOTIFIED must last, because it has the code when it returns from an
	// outage of its network, until its first message is through.
	recoveryHold = 30 * time.Second
	// gatherSweeps is how many sweeps a message waits for changes that are due within gatherTime, so that a dead rack is
	// one message.
	gatherSweeps = 2
	gatherTime   = 10 * time.Second
	// An agent that is not on duty waits standbySweeps more, and standbyStep more for each agent before it that sees the
	// same, at most lastPlace. Each of those sweeps counts as at least the default interval.
	standbySweeps = 3
	standbyStep   = 2
	lastPlace     = 2
	// learnTime is how long it can take to learn of another agent's message.
	learnTime = 15 * time.Second
	// newsLasts is how long something that is not a problem is worth sending.
	newsLasts = 2 * time.Minute
)

// situation is all that a decision depends on.
type situation struct {
	view    *view
	ledger  ledger
	team    team
	options options
	now     time.Time
	// waiting is from the previous decision.
	waiting map[subject]wait
	// failed has the states that the last attempt failed to send, and retryAt is when the next attempt may begin.
	failed  map[subject]state
	retryAt time.Time
	// troubled is set if the channel has failed since the sweep began.
	troubled bool
}

// options are a channel's settings.
type options struct {
	after  time.Duration // how long a problem must last
	repeat time.Duration // the time between reminders, 0 for none
	routes Routes        // which alarms it gets
	// noDeputies is set if an agent that fails can't ask others to deliver, so the next agent steps in.
	noDeputies bool
}

// wait is since when a subject's state has been ready to send.
type wait struct {
	state state
	since time.Time
	sweep int // see view.sweeps
	place int // how many agents were before this one when it began
	// yields is set if more agents came before this one while the shortest wait lasted.
	yields bool
	// told is the time of the event that people had been sent last.
	told time.Time
}

// reason is why a channel gets a message now, or doesn't.
type reason string

// The reasons for a message.
const (
	hasChanged reason = "changed"
	mustRemind reason = "reminder"
)

// The reasons for none.
const (
	upToDate    reason = "up to date"
	unconfirmed reason = "a change has not lasted long enough"
	othersFirst reason = "another agent is on duty"
	gathering   reason = "more changes are about to be due"
	retryPause  reason = "pause after a failure"
)

// decision is the result of decide.
type decision struct {
	reason reason
	// changes are the subjects to send, sorted. They are under one cluster name. leftOut counts those for the next message.
	changes []change
	leftOut int
	waiting map[subject]wait
}

func (d decision) mustSend() bool { return d.reason == hasChanged || d.reason == mustRemind }

// change is a subject whose state differs from what people were told.
type change struct {
	subject
	observation
	// maybeSent is set if people may have been told already.
	maybeSent bool
}

// decide returns what a channel must be sent now.
func decide(s situation) decision {
	d := decision{reason: upToDate, waiting: map[subject]wait{}}
	moreSoon := false
	firstReady := s.view.sweeps
	for _, key := range s.subjects() {
		c, differs := s.compare(key)
		if !differs {
			if w, known := s.waiting[key]; known && s.wasOnlyRepeated(key, w) {
				d.waiting[key] = w
			}
			continue
		}
		if left := s.holdLeft(c); left > 0 {
			d.reason = unconfirmed
			moreSoon = moreSoon || left <= gatherTime
			continue
		}
		w, isTurn := s.turn(c)
		d.waiting[key] = w
		if !isTurn {
			d.reason = othersFirst
			continue
		}
		d.changes = append(d.changes, c)
		firstReady = min(firstReady, w.sweep)
	}
	d.changes = s.withCrashes(d.changes)
	if len(d.changes) == 0 && !s.reminderIsDue() {
		return d
	}
	isNew := func(c change) bool { return s.failed[c.subject] != c.state }
	switch {
	case s.now.Before(s.retryAt) && !slices.ContainsFunc(d.changes, isNew):
		d.reason = retryPause
	case len(d.changes) == 0:
		d.reason = mustRemind
	case moreSoon && s.view.sweeps-firstReady < gatherSweeps:
		d.reason = gathering
	default:
		d.reason = hasChanged
		d.changes, d.leftOut = firstBatch(d.changes, s.view.ClusterName)
	}
	return d
}

// subjects returns those that the view or the ledger has, in order.
func (s situation) subjects() []subject {
	all := slices.Collect(maps.Keys(s.view.subjects))
	all = slices.AppendSeq(all, maps.Keys(s.ledger.tried))
	for key, r := range s.ledger.sent {
		if r.state() != fine {
			all = append(all, key)
		}
	}
	slices.SortFunc(all, compareSubjects)
	return slices.Compact(all)
}

// compare reports whether this agent has something to send about a subject.
func (s situation) compare(key subject) (c change, differs bool) {
	c = change{subject: key, observation: s.view.of(key)}
	sent := s.ledger.sent[key]
	_, tried := s.ledger.tried[key]
	isOpen := sent.state() != fine
	isSame := isOpen && c.state == sent.state() && !c.savedAgain(sent, s.view.at)
	if c.isCrash() {
		isSame = !s.isUntold(c)
	}
	c.maybeSent = tried || isSame || s.mayBeRepeat(c)
	switch {
	case !s.canJudge(c):
		return c, false
	case c.isCrash():
		isTask := !s.team.inReserve || s.isOwn(key)
		return c, tried || (!isSame && isTask && s.isRouted(c))
	case isOpen && s.team.hasRunningSender(sent): // its sender changes and ends it, unless this agent sees worse
		isWorse := diagnosis.CompareSeverity(c.event.Severity, sent.Severity) > 0
		return c, isWorse && c.state.isProblem() && !s.team.inReserve
	case tried:
		return c, true
	case s.team.inReserve && !s.isOwn(key):
		return c, false
	case isOpen:
		return c, !isSame || s.mayBeEnded(c)
	case !s.isRouted(c):
		return c, false
	case c.state.isProblem():
		return c, true
	}
	return c, s.team.onDuty() && s.isNews(c)
}

// mayBeRepeat reports whether people may have been sent a change that the ledger doesn't have.
func (s situation) mayBeRepeat(c change) bool {
	sent := s.ledger.sent[c.subject]
	lostItsSender := sent.state() != fine && s.team.leftWhileSending(sent)
	endsAgain := sent.reopened && c.state == fine
	return s.team.releasedLeader || s.mayHaveAlarm(c) || lostItsSender || endsAgain || s.wasTriedBeforeMaintenance(c)
}

// isRouted reports whether the channel gets a change of a subject that has no alarm there. For an end, the alarm that
// another agent may have sent decides.
func (s situation) isRouted(c change) bool {
	severity := c.event.Severity
	if c.state == fine && s.mayHaveAlarm(c) {
		severity = c.worst.Severity
	}
	return s.selects(c.subject, severity)
}

// selects reports whether the channel's routes select a subject at a severity.
func (s situation) selects(key subject, severity awa.Severity) bool {
	if peer := s.view.nodes[key.peer]; peer != nil && s.options.routes.Select(&peer.Node, severity) {
		return true
	}
	if n := s.view.nodes[key.name]; n != nil {
		return s.options.routes.Select(&n.Node, severity)
	}
	if last := s.view.subjects[key].finding; key.node != 0 && len(last.Nodes) > 0 { // it has left the list
		return s.options.routes.Select(&last.Nodes[0], severity)
	}
	return s.options.routes.Select(nil, severity)
}

// canJudge reports whether the view has anything to say against the ledger.
func (s situation) canJudge(c change) bool {
	isOwnTrouble := c.code == awa.NotNotified && c.name == s.view.Agent && s.troubled // it would arrive once it is untrue
	// An agent always sees itself online, even if no other agent does.
	notReached := s.view.subjects[subject{cluster: c.cluster, code: awa.NotReached, name: c.name}].state.isProblem()
	isOwnAbsence := c.node != 0 && c.name == s.view.Agent && notReached
	return c.state != undecided && !s.recordIsNewer(c.subject) && !isOwnTrouble && !isOwnAbsence
}

// recordIsNewer reports whether this agent has learned a subject's record since the sweep began.
func (s situation) recordIsNewer(key subject) bool {
	return !s.ledger.sent[key].learnedAt.Before(s.view.SweptAt)
}

// mayHaveAlarm reports whether an agent that has gone away may have sent an alarm for the subject's latest problem.
func (s situation) mayHaveAlarm(c change) bool {
	until := s.now
	if !c.state.isProblem() {
		until = c.steady.since.Add(learnTime)
	}
	return c.problem.sweeps > 0 && s.isUnrecorded(c) && s.team.lostSender(c.problem.since, until, c.name)
}

// mayBeEnded reports whether the open alarm may be about an earlier problem, which an agent that has gone away has ended.
func (s situation) mayBeEnded(c change) bool {
	return c.state.isProblem() && s.isUnrecorded(c) && s.team.mayHaveSent(s.ledger.sent[c.subject].learnedAt)
}

// isUnrecorded reports whether the subject's latest problem began after its record.
func (s situation) isUnrecorded(c change) bool {
	return s.ledger.sent[c.subject].learnedAt.Before(c.problem.since)
}

// isNews reports whether people want to hear of a subject that is neither a problem now nor has an alarm. Each agent
// sees a different past, so only the one on duty asks.
func (s situation) isNews(c change) bool {
	if c.state != fine {
		return c.state == flapping
	}
	mayBeOpen := s.mayHaveAlarm(c) && c.steady.since.Sub(c.problem.since) >= s.options.after
	hasReturned := (c.rebooted || c.awaited) && s.isUnrecorded(c)
	return (mayBeOpen || hasReturned) && s.now.Sub(c.steady.since) < newsLasts
}

// isOwn reports whether this agent told people last of a subject, or tried to, and the subject is not settled.
func (s situation) isOwn(key subject) bool {
	_, tried := s.ledger.tried[key]
	sent := s.ledger.sent[key]
	ownsAlarm := sent.By == s.team.own && sent.state() != fine
	return tried || ownsAlarm
}

// holdLeft returns how much longer a change must last before it is sent.
func (s situation) holdLeft(c change) time.Duration {
	const nextSweep = time.Nanosecond
	lastSent := s.ledger.last(c.subject)
	isNewAlarm := !lastSent.state().isProblem() && c.state.isProblem()
	lasting := c.steady
	since := c.steady.since
	if isNewAlarm { // a problem is sent even if its state keeps changing
		problem := c.problem
		if !s.selects(c.subject, awa.SeverityWarning) {
			problem = c.critical
		}
		since = problem.since
		lasting.sweeps = max(lasting.sweeps, problem.sweeps/2)
	}
	left := func(hold time.Duration, since time.Time) time.Duration { return hold - s.view.at.Sub(since) }
	var most time.Duration
	switch {
	case c.state == flapping && !lastSent.isAlarm():
		return left(s.options.after, c.flapsSince)
	case c.state == flapping && lastSent.Changes == 0: // the start of the flapping
		return 0
	case !c.flapsSince.IsZero() && c.state != maintained:
		most = left(flapHold, since)
	case c.code == awa.NotNotified && c.name != s.view.Agent && isNewAlarm:
		most = left(recoveryHold, since)
	}
	if isNewAlarm && !c.isCrash() { // a crash is over when it is found
		most = max(most, left(s.options.after, earlier(since, c.finding.Since)))
	}
	if lasting.sweeps < minSweeps {
		most = max(most, nextSweep)
	}
	return most
}

// earlier returns the earlier time. b may be zero for unknown.
func earlier(a, b time.Time) time.Time {
	if !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// later returns the later time.
func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// turn returns since when a change that is ready has waited, and whether it is this agent's turn to send it.
func (s situation) turn(c change) (w wait, isTurn bool) {
	w, known := s.waiting[c.subject]
	isNew := !known || w.state.isProblem() != c.state.isProblem()
	if isNew {
		w = s.newWait(c)
	}
	isOthers := s.isCrashOfOthers(c)
	if !isOthers && (s.team.onDuty() || s.isOwn(c.subject)) {
		return w, true
	}
	before := slices.DeleteFunc(slices.Clone(s.team.ahead), func(m teammate) bool { return !s.seesToo(m, c) })
	stepsIn := s.options.noDeputies && len(before) == 1
	isBusy := func(m teammate) bool {
		keepsTrying := m.channel.State == awa.ChannelFailing && !stepsIn
		return m.answered() && (m.channel.State == awa.ChannelSending || keepsTrying)
	}
	place := len(before)
	if isOthers {
		place++
	}
	place = min(place, lastPlace)
	if isNew || slices.ContainsFunc(before, isBusy) {
		w = s.newWait(c)
		w.place = place
	}
	if place <= w.place {
		return w, s.hasWaited(w, place)
	}
	// An agent before this one has seen the change later, and so has begun its wait later. The two waits must not end
	// together: if there is time left for that agent to go first, this one takes the last place, or else keeps its own.
	w.yields = w.yields || !s.hasWaited(w, 0)
	if w.yields {
		return w, s.hasWaited(w, lastPlace)
	}
	return w, s.hasWaited(w, w.place)
}

// hasWaited reports whether a wait is over for an agent in a place.
func (s situation) hasWaited(w wait, place int) bool {
	sweeps := standbySweeps + standbyStep*place
	minWait := time.Duration(sweeps) * awa.DefaultWatch * 9 / 10
	return s.view.sweeps-w.sweep >= sweeps && s.now.Sub(w.since) >= minWait
}

func (s situation) newWait(c change) wait {
	return wait{state: c.state, since: s.now, sweep: s.view.sweeps, told: s.ledger.sent[c.subject].At}
}

// wasOnlyRepeated reports whether a subject's record is too new to judge, but only because a message has named its alarm
// as open. The wait then continues, or a busy sender would keep the others from ever stepping in.
func (s situation) wasOnlyRepeated(key subject, w wait) bool {
	sent := s.ledger.sent[key]
	return s.recordIsNewer(key) && sent.isAlarm() && sent.At.Equal(w.told)
}

// seesToo reports whether a teammate probably sees the same change.
func (s situation) seesToo(m teammate, c change) bool {
	n := s.view.nodes[c.name]
	if n == nil || !c.state.isProblem() {
		return true
	}
	misses, known := m.misses(n)
	return !known || misses == (n.Verdict != awa.Online)
}

// isResponsible reports whether this agent is the one to repeat and end an alarm.
func (s situation) isResponsible(r record) bool {
	inherits := s.team.onDuty() && !s.team.hasRunningSender(r)
	return r.By == s.team.own || inherits
}

// listsAsOpen reports whether this agent lists an alarm as open. Another agent may have ended it without this one
// knowing, so it must see the same, or be responsible for the alarm and not cut off.
func (s situation) listsAsOpen(r record) bool {
	inCharge := s.isResponsible(r) && !s.view.cutOff
	return inCharge || s.view.of(r.subject()).state == r.state()
}

// reminderIsDue reports whether an alarm has not been repeated in time. Other messages don't count.
func (s situation) reminderIsDue() bool {
	if s.options.repeat == 0 || s.view.sweeps < minSweeps {
		return false
	}
	for _, r := range s.ledger.sent {
		isRecent := s.now.Sub(time.UnixMilli(r.Reminded)).Abs() < s.options.repeat
		if !r.isAlarm() || r.Code == awa.UnexpectedReboot || isRecent {
			continue
		}
		state := s.view.of(r.subject()).state
		lasts := state != fine && state != maintained
		if lasts && s.selects(r.subject(), r.Severity) && s.isResponsible(r) && s.listsAsOpen(r) {
			return true
		}
	}
	return false
}

// firstBatch returns the changes for one message, and counts the rest. A message has one cluster name, and the
// problems under an old name end first. If there are too many, the worst go first.
func firstBatch(changes []change, clusterName string) (batch []change, leftOut int) {
	if i := slices.IndexFunc(changes, func(c change) bool { return c.cluster != clusterName }); i >= 0 {
		oldName := changes[i].cluster
		changes = slices.DeleteFunc(changes, func(c change) bool { return c.cluster != oldName })
	}
	if len(changes) <= MaxEvents {
		return changes, 0
	}
	slices.SortStableFunc(changes, func(a, b change) int {
		return diagnosis.CompareSeverity(b.event.Severity, a.event.Severity)
	})
	return changes[:MaxEvents], len(changes) - MaxEvents
}
