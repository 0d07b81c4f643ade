package notify

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// An unexpected reboot is reported in the recovery message, instead of "is back".

// crashSubject returns the subject of the unexpected reboots of a change's node.
func (c change) crashSubject() subject {
	return subject{Cluster: c.Cluster, Code: awa.UnexpectedReboot, Name: c.Name}
}

// awaitsEndOfOutage reports whether news about a node waits, because people still take the node for dead or unstable.
func (s situation) awaitsEndOfOutage(c change) bool {
	n := s.view.Node(c.Name)
	if n == nil {
		return false
	}
	outage := s.ledger.sent[subject{Cluster: c.Cluster, Node: n.Node.ID, Name: c.Name}]
	return outage.Severity == awa.SeverityCritical || outage.state() == flapping
}

// withCrashes adds the unexpected reboots of the nodes whose outages end, even if it is not this agent's turn.
func (s situation) withCrashes(changes []change) []change {
	isDue := map[subject]bool{}
	for _, c := range changes {
		isDue[c.subject] = true
	}
	all := slices.Clone(changes)
	for _, c := range changes {
		if c.Node == 0 || c.state != fine || isDue[c.crashSubject()] {
			continue
		}
		if crash, differs := s.compare(c.crashSubject()); differs && crash.isOneOff() {
			all = append(all, crash)
		}
	}
	slices.SortFunc(all, func(a, b change) int { return compareSubjects(a.subject, b.subject) })
	return all
}

// explainingCrash returns the finding about the unexpected reboot that explains the end of a node's problem, or nil.
func (s situation) explainingCrash(c change) *diagnosis.Finding {
	crash := change{subject: c.crashSubject(), observation: s.view.observationOf(c.crashSubject())}
	if c.Node == 0 || c.state != fine || !crash.isOneOff() {
		return nil
	}
	alarm := s.alarmOf(c.subject)
	began := diagnosis.Earlier(c.stateStreak.since, c.problemStreak.since)
	switch {
	case alarm.state() == flapping:
		return nil
	case alarm.isAlarm():
		began = alarm.At
	}
	if !s.isUnsent(crash) || crash.finding.Since.Before(began.Add(-ledgerSyncTime)) {
		return nil
	}
	return &crash.finding
}
