package notify

import (
	"maps"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// learnTime is how long it can take to learn of another agent's message.
const learnTime = 15 * time.Second

// situation is all that a decision depends on.
type situation struct {
	view    *view
	ledger  ledger
	team    team
	options options
	now     time.Time
	// waiting is from the previous decision.
	waiting map[subject]wait
	// warned has the ids of the incidents for which this process may last have delivered a warning. The ledger doesn't show
	// that if another agent sent at the same time.
	warned map[string]bool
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
	gathering   reason = "more recoveries may follow"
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
	var changes []change
	for _, key := range s.subjects() {
		if c, differs := s.compare(key); differs {
			changes = append(changes, c)
		} else if w, known := s.waiting[key]; known && s.wasOnlyRepeated(key, w) {
			d.waiting[key] = w
		}
	}
	d.changes = s.withNews(s.withStragglers(s.due(changes, &d)))
	if len(d.changes) == 0 && !s.reminderIsDue() {
		return d
	}
	isNew := func(c change) bool { return s.failed[c.subject] != c.state }
	switch {
	case s.now.Before(s.retryAt) && !slices.ContainsFunc(d.changes, isNew):
		d.reason = retryPause
	case len(d.changes) == 0:
		d.reason = mustRemind
	default:
		d.reason = hasChanged
		d.changes, d.leftOut = firstBatch(d.changes, s.view.ClusterName)
	}
	return d
}

// due returns the changes that this agent must send now. It notes in d why the others wait.
func (s situation) due(changes []change, d *decision) (due []change) {
	var pending []change
	causes := map[diagnosis.Cause]bool{}
	expectsMore := s.expectsMore(changes)
	for _, c := range changes {
		isDue := false
		switch {
		case !s.hasLasted(c):
			d.reason = unconfirmed
		case c.isGathered() && expectsMore:
			d.reason = gathering
		default:
			d.waiting[c.subject], isDue = s.turn(c)
			d.reason = othersFirst
		}
		if !isDue || s.isOldRefusal(c) {
			pending = append(pending, c)
			continue
		}
		due = append(due, c)
		if s.isBad(c) {
			causes[c.finding.Cause] = true
		}
	}
	for _, c := range pending {
		joinsAlarm := len(causes) > 0 && c.isGathered() && s.goesFirst(c)
		if (joinsAlarm && s.hasLasted(c)) || s.goesAlong(c, causes) {
			due = append(due, c)
		}
	}
	return due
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
	isSame := isOpen && sent.says(c.state) && !s.isNewOutage(c)
	if c.occurs() {
		isSame = !s.isUnsent(c)
	}
	c.maybeSent = tried || isSame || sent.hidesMessage || s.othersMayHaveSent(c)
	switch {
	case !s.canJudge(c):
		return c, false
	case c.occurs():
		isTask := !s.team.inReserve || s.isOwn(key)
		return c, tried || (!isSame && isTask && s.isRouted(c))
	case isOpen && s.team.hasRunningSender(sent): // its sender changes and ends it, unless this agent must step in
		isWorse := diagnosis.CompareSeverity(c.event.Severity, sent.Severity) > 0
		stepsIn := isWorse || s.isNewOutage(c) || (!isSame && s.missedReminder(sent))
		return c, stepsIn && c.state.isProblem() && !s.team.inReserve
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

// isUnsent reports whether the channel has not been sent the occurrence of a change.
func (s situation) isUnsent(c change) bool {
	sent := s.ledger.sent[c.subject]
	if sent.Occurrence == nil { // released versions store only some
		return !sent.isAlarm() || c.finding.Since.After(time.UnixMilli(sent.Stamp))
	}
	return c.finding.Occurrence.Follows(*sent.Occurrence)
}

// othersMayHaveSent reports whether an agent whose ledger this one can't fetch may have sent a change.
func (s situation) othersMayHaveSent(c change) bool {
	sent := s.ledger.sent[c.subject]
	return s.team.releasedLeader || s.mayHaveAlarm(c) || (sent.state() != fine && s.team.leftWhileSending(sent))
}

// isRouted reports whether the channel gets a change of a subject that has no alarm there. For an end, the alarm that
// another agent may have sent decides.
func (s situation) isRouted(c change) bool {
	severity := c.event.Severity
	if c.state == fine && s.mayHaveAlarm(c) {
		severity = c.worst.Severity
	}
	return s.selects(c, severity)
}

// selects reports whether the channel's routes select a change at a severity: by its node, by the other end of its path,
// or by a node whose problem it explains.
func (s situation) selects(c change, severity awa.Severity) bool {
	routes := s.options.routes
	isSelected := func(f diagnosis.Finding) bool {
		return len(f.Nodes) > 0 && routes.Select(&f.Nodes[0], f.Severity) && routes.Select(&f.Nodes[0], severity)
	}
	peer, n := s.view.Node(c.Peer), s.view.Node(c.Name)
	switch {
	case peer != nil && routes.Select(&peer.Node, severity), slices.ContainsFunc(c.finding.Explains, isSelected):
		return true
	case n != nil:
		return routes.Select(&n.Node, severity)
	case c.Node != 0 && len(c.finding.Nodes) > 0: // it has left the list
		return routes.Select(&c.finding.Nodes[0], severity)
	}
	return routes.Select(nil, severity)
}

// canJudge reports whether the view has anything to say against the ledger.
func (s situation) canJudge(c change) bool {
	isOwnTrouble := c.Code == awa.NotNotified && c.Name == s.view.Agent && s.troubled // it would arrive once it is untrue
	// An agent always sees itself online, even if no other agent does.
	notReached := s.view.subjects[subject{Cluster: c.Cluster, Code: awa.NotReached, Name: c.Name}].state.isProblem()
	isOwnAbsence := c.Node != 0 && c.Name == s.view.Agent && notReached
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
	return c.problem.sweeps > 0 && s.isUnrecorded(c) && s.team.lostSender(c.problem.since, until, c.Name)
}

// mayBeEnded reports whether the open alarm may be about an earlier problem, which an agent that has gone away has ended.
func (s situation) mayBeEnded(c change) bool {
	learnedBy := c.problem.since.Add(learnTime)
	return c.state.isProblem() && s.isUnrecorded(c) && s.team.mayHaveSent(s.ledger.sent[c.subject], learnedBy)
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
	return (s.mayBeOpen(c) || (c.hasReturned && s.isUnrecorded(c))) && s.now.Sub(c.steady.since) < relapseWithin
}

// mayBeOpen is like mayHaveAlarm for a problem that is over, which must have lasted long enough for an alarm.
func (s situation) mayBeOpen(c change) bool {
	hold := max(s.options.after, c.worst.Cause.Policy().Hold)
	if hold == 0 && c.worst.IsOutage() {
		hold = s.view.sureAfter()
	}
	wasNearlyDue := c.steady.since.Sub(c.problem.since) >= hold-s.view.Interval
	return wasNearlyDue && s.mayHaveAlarm(c)
}

// isOwn reports whether this agent told people last of a subject, or tried to, and the subject is not settled.
func (s situation) isOwn(key subject) bool {
	_, tried := s.ledger.tried[key]
	sent := s.ledger.sent[key]
	ownsAlarm := sent.By == s.team.own && sent.state() != fine
	return tried || ownsAlarm
}

// isResponsible reports whether this agent is the one to repeat and end an alarm.
func (s situation) isResponsible(r record) bool {
	inherits := s.team.onDuty() && !s.team.hasRunningSender(r)
	return r.By == s.team.own || inherits
}

// listsAsOpen reports whether this agent lists an alarm as open. Another agent may have ended it without this one
// knowing, so it must see the same, or be responsible for the alarm and not cut off. It never lists itself as away.
func (s situation) listsAsOpen(r record) bool {
	isOwnAbsence := r.Verdict != "" && r.Node == s.view.Agent
	inCharge := s.isResponsible(r) && !s.view.Partition.Exists() && !isOwnAbsence
	return inCharge || r.says(s.view.of(r.subject()).state)
}

// reminderIsDue reports whether an alarm has not been repeated in time. Other messages don't count.
func (s situation) reminderIsDue() bool {
	if s.options.repeat == 0 || s.view.sweeps < minSweeps {
		return false
	}
	for _, r := range s.ledger.sent {
		isRecent := s.now.Sub(time.UnixMilli(r.Reminded)).Abs() < s.options.repeat
		if !r.isAlarm() || r.isOnce() || isRecent {
			continue
		}
		c := change{subject: r.subject(), observation: s.view.of(r.subject())}
		lasts := c.state != fine && c.state != maintained
		if lasts && s.selects(c, r.Severity) && s.isResponsible(r) && s.listsAsOpen(r) {
			return true
		}
	}
	return false
}

// missedReminder reports whether an alarm's reminder is overdue. That happens when its sender no longer sees the problem.
func (s situation) missedReminder(r record) bool {
	return s.options.repeat > 0 && r.isAlarm() && s.now.Sub(time.UnixMilli(r.Reminded)) > s.options.repeat+learnTime
}

// firstBatch returns the changes for one message, and counts the rest. A message has one cluster name, and the
// problems under an old name end first. If there are too many, the worst go first.
func firstBatch(changes []change, clusterName string) (batch []change, leftOut int) {
	if i := slices.IndexFunc(changes, func(c change) bool { return c.Cluster != clusterName }); i >= 0 {
		oldName := changes[i].Cluster
		changes = slices.DeleteFunc(changes, func(c change) bool { return c.Cluster != oldName })
	}
	if len(changes) <= MaxEvents {
		return changes, 0
	}
	slices.SortStableFunc(changes, func(a, b change) int {
		return diagnosis.CompareSeverity(b.event.Severity, a.event.Severity)
	})
	return changes[:MaxEvents], len(changes) - MaxEvents
}
