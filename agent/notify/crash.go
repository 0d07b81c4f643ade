package notify

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// An unexpected reboot is news, not a state that people must watch. They are told of each one once, in the message that
// ends the outage if there is one, and hear neither reminders nor an end. For scripts and incidents it is a health code
// like any other, which is cleared when the warning is over.

// crashID tells the unexpected reboots of a node apart.
type crashID struct {
	// Boot is awa.Crash.Boot.
	Boot string `json:"boot"`
	// Back orders the crashes. It is awa.Crash.Back, but in a record always later than the crash before, like a stamp.
	Back int64 `json:"back"`
}

// following returns the id for a record that replaces one with another crash, which may be nil.
func (id crashID) following(previous *crashID) *crashID {
	if previous != nil {
		id.Back = max(id.Back, previous.Back+1)
	}
	return &id
}

// laterCrash returns the later of two crashes, each of which may be nil.
func laterCrash(a, b *crashID) *crashID {
	if a == nil || (b != nil && b.Back > a.Back) {
		return b
	}
	return a
}

// crashSubject returns the subject of a node's unexpected reboots.
func (key subject) crashSubject() subject {
	return subject{cluster: key.cluster, code: awa.UnexpectedReboot, name: key.name}
}

// isCrash reports whether the change is an unexpected reboot, and not the end of its warning.
func (c change) isCrash() bool { return c.code == awa.UnexpectedReboot && c.state == raised }

// isUntold reports whether the channel has not been sent a crash.
func (s situation) isUntold(c change) bool {
	told := s.ledger.sent[c.subject].Crash
	if told == nil {
		return true
	}
	isCurrent := s.view.nodes[c.name].Self != nil // in a long list, the crash may be from an old answer
	return c.crash.Boot != told.Boot && (isCurrent || c.crash.Back > told.Back)
}

// wasTriedBeforeMaintenance reports whether a change is a crash whose failed attempt a maintenance may have replaced in
// the ledger.
func (s situation) wasTriedBeforeMaintenance(c change) bool {
	sent := s.ledger.sent[c.subject]
	return c.isCrash() && sent.state() == maintained && c.finding.Since.Before(sent.At)
}

// withCrashes adds the unexpected reboots of the nodes whose outages end, even if it is not this agent's turn.
func (s situation) withCrashes(changes []change) []change {
	isDue := map[subject]bool{}
	for _, c := range changes {
		isDue[c.subject] = true
	}
	all := slices.Clone(changes)
	for _, c := range changes {
		if c.node == 0 || c.state != fine || isDue[c.crashSubject()] {
			continue
		}
		if crash, differs := s.compare(c.crashSubject()); differs && crash.isCrash() {
			all = append(all, crash)
		}
	}
	slices.SortFunc(all, func(a, b change) int { return compareSubjects(a.subject, b.subject) })
	return all
}

// isCrashOfOthers reports whether a change is a crash that is better sent with the end of its node's alarm, or by the
// agent that has sent the node's previous crash.
func (s situation) isCrashOfOthers(c change) bool {
	_, tried := s.ledger.tried[c.subject]
	if !c.isCrash() || tried {
		return false
	}
	outage := s.ledger.last(subject{cluster: c.cluster, node: c.finding.Nodes[0].ID, name: c.name})
	previous := s.ledger.sent[c.subject]
	return outage.state().isProblem() || (previous.state() != fine && s.team.hasRunningSender(previous))
}

// crashBehind returns the finding about the unexpected reboot that explains the end of a node's problem, or nil.
// isNews is set if the channel has not been sent that reboot.
func (s situation) crashBehind(c change) (f *diagnosis.Finding, isNews bool) {
	crash := change{subject: c.crashSubject(), observation: s.view.of(c.crashSubject())}
	if c.node == 0 || c.state != fine || !crash.isCrash() {
		return nil, false
	}
	isNews = s.isUntold(crash)
	alarm := s.alarmOf(c.subject)
	began := earlier(c.steady.since, c.problem.since)
	switch {
	case alarm.state() == flapping:
		return nil, false
	case alarm.isAlarm():
		began = alarm.At
	case c.rebooted && !c.awaited: // a message about that reboot would only say less
		return &crash.finding, isNews
	}
	if !isNews || crash.finding.Since.Before(began.Add(-learnTime)) {
		return nil, false
	}
	return &crash.finding, true
}

// crashEndings tells of outages that ended with an unexpected reboot, unless the story has that as an alarm. It doesn't
// on a channel that gets no warnings.
func (s story) crashEndings(ends []end) (all []ending) {
	isAlarm := map[string]bool{}
	for _, f := range s.alarms {
		if f.Cause == diagnosis.Crashed {
			isAlarm[f.Name()] = true
		}
	}
	var untold []diagnosis.Finding
	for _, e := range ends {
		if e.crashIsNews && !isAlarm[e.crash.Name()] {
			untold = append(untold, *e.crash)
		}
	}
	for _, f := range diagnosis.Group(untold, s.status.Nodes) {
		details := append(s.details(f), f.Advice().String())
		all = append(all, ending{headline: f.Headline(), details: details, line: f.Line(), subjects: len(f.Nodes)})
	}
	return all
}
