package notify

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// If a node's outage ends with an unexpected reboot, the recovery message reports the reboot instead of saying that the
// node is back.

// crashSubject returns the subject of the unexpected reboots of a change's node.
func (c change) crashSubject() subject {
	return subject{Cluster: c.Cluster, Code: awa.UnexpectedReboot, Name: c.Name}
}

// awaitsEndOfOutage reports whether a one-off message about a node, such as its unexpected reboot, must wait because an
// alarm that calls the node dead or unstable is still open.
func (s situation) awaitsEndOfOutage(c change) bool {
	n := s.view.Node(c.Name)
	if n == nil {
		return false
	}
	outage := s.ledger.sent[subject{Cluster: c.Cluster, Node: n.Node.ID, Name: c.Name}]
	return outage.Severity == awa.SeverityCritical || outage.state() == flapping
}

// withCrashes adds a node's unexpected reboot to the changes if they end that node's outage, so that one message has
// both. It does so even if another agent would normally send the reboot.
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

// explainingCrash returns the finding about an unexpected reboot that caused the outage which c ends, or nil if there
// is no such reboot or it was already sent.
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
