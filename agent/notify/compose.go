package notify

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// compose returns the message for a decision. changed are the records of its changes, and repeated those of the open
// alarms that it names.
func (s situation) compose(d decision) (m Message, changed, repeated []record) {
	clusterName := s.view.ClusterName
	st := content{status: s.view.ClusterStatus, now: s.now, reminder: d.reason == mustRemind,
		escalated: map[subject]bool{}, warnedIncidents: s.warnedIncidents}
	events := []Event{}
	inMessage := map[subject]bool{}
	again := false
	incidents := s.sharedIncidents(d.changes)
	for _, c := range d.changes {
		e := s.eventOf(c)
		r := s.recordOf(c, e)
		r.Incident = incidents[c.subject]
		if !r.isAlarm() {
			r = r.withOtherIncidents(s.incidentsOf(c.subject))
		}
		events = append(events, e)
		changed = append(changed, r)
		inMessage[c.subject] = true
		clusterName = c.Cluster
		again = again || c.maybeSent
		if r.isAlarm() {
			st.alarms = append(st.alarms, s.findingOf(c.observation, r))
			st.escalated[c.subject] = s.escalates(c, r.Incident)
			st.requiredStableTime = max(st.requiredStableTime, time.Duration(r.Stable)*time.Millisecond)
		} else {
			st.ends = append(st.ends, s.endOf(c, e))
		}
	}
	open := slices.DeleteFunc(slices.Clone(changed), func(r record) bool { return !r.isAlarm() })
	for _, r := range sortedRecords(s.ledger.sent) {
		key := r.subject()
		if !r.isAlarm() || inMessage[key] || key.Cluster != clusterName {
			continue
		}
		o := s.view.observationOf(key)
		_, tried := s.ledger.attempted[key] // people may have another state than r, so only a change can correct that
		switch {
		case r.isOneOff():
		case st.reminder && r.hasState(o.state) && !tried && s.routesSelect(change{subject: key, observation: o}, r.Severity):
			st.alarms = append(st.alarms, s.findingOf(o, r))
		case o.state.isProblem(), o.state == flapping:
			st.open = append(st.open, s.findingOf(o, r))
		}
		if s.listsAsOpen(r) {
			open = append(open, r)
			repeated = append(repeated, s.repeatedRecord(r, st.reminder))
		}
	}
	st.status.ClusterName = clusterName
	st.incidents = s.incidentsAfter(changed)
	m = newMessage(st, events, eventsOf(open))
	m.MayBeCutOff = s.view.Partition.Exists()
	m.More = d.leftOut
	m.Again = again
	m.Repeat = awa.Seconds(s.options.repeat)
	return m, changed, repeated
}

// eventsOf returns the events of records. If there are too many for a message, the worst come first.
func eventsOf(records []record) []Event {
	slices.SortFunc(records, func(a, b record) int { return compareSubjects(a.subject(), b.subject()) })
	if len(records) > MaxEvents {
		slices.SortStableFunc(records, func(a, b record) int { return diagnosis.CompareSeverity(b.Severity, a.Severity) })
	}
	events := make([]Event, len(records))
	for i, r := range records {
		events[i] = r.Event
	}
	return events
}

// alarmOf returns the alarm that people have, or may have, for a subject. It is zero if there is none.
func (s situation) alarmOf(key subject) record {
	if sent := s.ledger.sent[key]; sent.state() != fine {
		return sent
	}
	if tried := s.ledger.attempted[key]; tried.isAlarm() {
		return tried
	}
	return record{}
}

// escalates reports whether an alarm must alert people although its incident is open. incident is its shared one, or "".
func (s situation) escalates(c change, incident string) bool {
	sent := s.ledger.sent[c.subject]
	if sent.isAlarm() && (c.isOneOff() || c.stateRank() > sent.stateRank() || s.isNewOutage(c)) {
		return true
	}
	returnsToOwn := sent.Incident != "" && incident == "" // which may still have a warning from before the cut
	return c.event.Severity == awa.SeverityCritical && (s.wasWarning(c) || returnsToOwn)
}

// wasWarning reports whether people have, or may have, a warning about a subject. The ledger lacks what an agent has sent
// just before it went away.
func (s situation) wasWarning(c change) bool {
	sent, tried := s.ledger.sent[c.subject], s.ledger.attempted[c.subject]
	mayBeReplaced := sent.isAlarm() && s.alarmMayBeEnded(c)
	return sent.Severity == awa.SeverityWarning || tried.Severity == awa.SeverityWarning || mayBeReplaced
}

// eventOf returns the script's event for a change.
func (s situation) eventOf(c change) Event {
	e := c.event
	alarm := s.alarmOf(c.subject)
	if e.Severity != awa.SeverityOK {
		e = e.withWords(c.finding)
	}
	endsMaintenance := alarm.state() == maintained && c.state == fine
	if alarm.isAlarm() || endsMaintenance { // it is the same problem
		e.Host = alarm.Host
		e.Port = alarm.Port
		e.Labels = alarm.Labels
		if alarm.Verdict != e.Verdict {
			e.Before = alarm.Verdict
		}
	}
	endsOutage := alarm.state() != fine || e.Before != awa.Online
	if c.state == fine && endsOutage && e.Kind != awa.EventSettled { // the watcher also counts the time that it missed
		from, to := s.problemPeriod(c.observation, alarm)
		e.Lasted = awa.Seconds(durationOf(from, to))
		e.Away = 0
	}
	return e
}

// recordOf returns the record of a change that is sent with the event e.
func (s situation) recordOf(c change, e Event) record {
	r := record{Event: e, Cluster: c.Cluster, By: s.team.own, Stamp: s.ledger.nextStamp(c.subject, s.now)}
	r.Occurrence = s.ledger.sent[c.subject].Occurrence
	if c.hasOccurrence() {
		next := c.finding.Occurrence
		if r.Occurrence != nil {
			next.At = max(next.At, r.Occurrence.At+1)
		}
		r.Occurrence = &next
	}
	if c.state == fine { // an end only needs its subject
		bare := awa.Event{At: e.At, Kind: e.Kind, NodeID: e.NodeID, Node: e.Node, Code: e.Code}
		r.Event = Event{Event: bare, Peer: e.Peer, Severity: e.Severity}
		r.EndsAlarm = s.ledger.sent[c.subject].isAlarm()
		return r
	}
	f := c.finding
	r.Reminded = s.now.UnixMilli()
	r.Observer = f.Observer
	r.CutOff = f.CutOff
	r.Changes = f.Changes
	r.Redundant = f.Redundant
	if r.isAlarm() {
		r.Stable = s.requiredStableTime(c).Milliseconds()
	}
	if from, _ := s.problemPeriod(c.observation, r); !from.IsZero() && c.state != flapping {
		r.Began = from.UnixMilli()
	}
	return r
}

// repeatedRecord returns the record of an open alarm after a message that names it. It is newer than an end that another
// agent may have sent meanwhile, because the receiver now takes the problem for open again.
func (s situation) repeatedRecord(r record, reminder bool) record {
	r.Stamp = s.ledger.nextStamp(r.subject(), s.now)
	if s.isResponsible(r) {
		r.By = s.team.own
	}
	if reminder {
		r.Reminded = s.now.UnixMilli()
	}
	return r
}

// problemPeriod returns when the problem of an alarm began and ended. Each is zero unless an agent watched it.
func (s situation) problemPeriod(o observation, alarm record) (from, to time.Time) {
	if alarm.Kind == "" { // there was none
		alarm.Verdict = o.worstFinding.Verdict
		alarm.CutOff = o.worstFinding.CutOff
	}
	watched := o.findingSpan
	if alarm.Verdict != "" && diagnosis.IsDead(alarm.Verdict) {
		watched = o.deadSpan
	}
	switch {
	case watched.cutOff && alarm.CutOff == "": // the node may have been back long before this agent could see it
		return time.Time{}, time.Time{}
	case watched.hasGap:
		return time.Time{}, watched.to
	case watched.from.IsZero() && s.confirmsStart(o, alarm):
		return time.UnixMilli(alarm.Began), watched.to
	}
	return watched.from, watched.to
}

// confirmsStart reports whether the start in an alarm is that of the present problem, which this process didn't see begin.
// The watcher must remember the same start from before the restart, and no message from meanwhile may be missing.
func (s situation) confirmsStart(o observation, alarm record) bool {
	agrees := time.UnixMilli(alarm.Began).Sub(o.worstFinding.Since).Abs() <= ledgerSyncTime
	return alarm.Began != 0 && alarm.CutOff == "" && agrees && !s.team.mayHaveSent(alarm, s.now)
}

// durationOf returns the length of a period, or 0 if it is unknown.
func durationOf(from, to time.Time) time.Duration {
	if from.IsZero() || to.IsZero() {
		return 0
	}
	return max(0, to.Sub(from))
}

// findingOf returns the present finding of an open alarm, with the start that an agent watched.
func (s situation) findingOf(o observation, alarm record) diagnosis.Finding {
	f := o.finding
	if o.isOneOff() { // the node's own agent has watched it
		return f
	}
	if !alarm.hasState(o.state) {
		alarm.Began = 0
	}
	alarm.Verdict = f.Verdict
	alarm.CutOff = f.CutOff
	f.Since, _ = s.problemPeriod(o, alarm)
	if f.IsFlapping() {
		f.Since = time.Time{}
	}
	return f
}

// endOf returns the end of a problem for people. e is the script's event for it.
func (s situation) endOf(c change, e Event) end {
	alarm := s.alarmOf(c.subject)
	result := end{finding: alarm.finding(), event: e, alarmWasSent: s.ledger.sent[c.subject].state() != fine}
	if alarm.state() == fine { // people got no alarm from this agent
		result.finding = c.worstFinding
	}
	result.finding.Observer = cmp.Or(result.finding.Observer, s.view.Agent)
	wasCutOff := c.state == fine && s.hasUnsentPartitionAlarm(c)
	if wasCutOff {
		result.finding.CutOff = s.view.Agent
	}
	result.finding = s.view.Ending(c.subject, result.finding)
	result.lasted = durationOf(s.problemPeriod(c.observation, alarm))
	hasRebooted := c.hasPlannedReturn && alarm.state() == fine && !s.mayHaveOpenAlarm(c)
	result.isRoutine = hasRebooted || (wasCutOff && s.wasOwnNodeReportedSince(alarm.At))
	result.isStable = c.finding.IsFlapping() || (alarm.Stable > 0 && c.stableFor(s.view) >= minStableTime)
	result.maintainedNode = s.view.MaintainedNode(c.subject)
	if c.Code == diagnosis.NotChecked && s.view.Node(c.Name) == nil { // people must not read that it is checked again
		result.event.Kind = awa.EventRemoved
		if s.view.hasNodeID(alarm.NodeID) {
			result.event.Why = renamed
		}
	}
	result.crash = s.explainingCrash(c)
	return result
}

// finding returns as much of an alarm's finding as the words for its end need. The records of released versions have
// no cause.
func (r record) finding() diagnosis.Finding {
	f := diagnosis.Finding{Cause: diagnosis.Cause(r.Cause), Verdict: r.Verdict, Code: r.Code, Observer: r.Observer,
		CutOff: r.CutOff, Redundant: r.Redundant}
	if f.Cause != "" {
		return f
	}
	_, isCheck := r.Code.CheckName()
	switch {
	case isCheck:
		f.Cause = diagnosis.CheckFails
	case r.Code != "":
		f.Cause = diagnosis.Cause(r.Code)
	case r.Kind == awa.EventFlapping:
		f.Cause = diagnosis.Flapping
	case r.Verdict == awa.Unreachable:
		f.Cause = diagnosis.Unreachable
	default:
		f.Cause = diagnosis.NoAnswer
	}
	return f
}
