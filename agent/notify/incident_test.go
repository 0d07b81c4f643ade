package notify

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// What happens to a pager's incidents if the messages of two agents cross.

// told returns the record of a message about n9. second is when it was sent.
func told(by string, second int64, severity awa.Severity, incident string) sentEvent {
	r := sentEvent{By: by, Stamp: start.UnixMilli() + 1000*second, Incident: incident,
		NodeID: 9,
		Node:   "n9"}
	r.At = time.UnixMilli(r.Stamp)
	r.Severity = severity
	return r
}

func TestLedger_unknownIncidentIsClosed(t *testing.T) {
	alarm := told("n1", 1, awa.SeverityCritical, "cut")
	before := ledger{}.withSent([]sentEvent{alarm}, start)
	after := before.withSent([]sentEvent{told("n2", 2, awa.SeverityOK, "")}, start).withOrphanedIncidents(before, start)
	if after.attempted[alarm.subject()].Incident != "cut" {
		t.Errorf("n2 has ended the alarm without knowing its incident, and nobody will close that: %+v", after)
	}
}

func TestLedger_repeatKeepsIncident(t *testing.T) {
	theirs := told("n2", 2, awa.SeverityCritical, "")
	repeat := theirs
	repeat.Stamp++
	l := ledger{}.withSent([]sentEvent{told("n1", 1, awa.SeverityCritical, "cut"), theirs, repeat}, start)
	if got := l.sent[theirs.subject()].incidents(); !slices.Contains(got, "cut") {
		t.Errorf("after the reminder of n2, the end closes only %q", got)
	}
}

func TestLedger_overtakenAttemptIsSentAgain(t *testing.T) {
	attempt := told("n1", 1, awa.SeverityCritical, "")
	l := ledger{}.withAttempted([]sentEvent{attempt}).withSent([]sentEvent{told("n2", 2, awa.SeverityWarning, "")}, start)
	if !l.sent[attempt.subject()].replacedOtherMessage {
		t.Error("the attempt of n1 may have arrived, and the ledger has forgotten that")
	}
}

func TestIncident_escalatesWarningThatTheLedgerLacks(t *testing.T) {
	s, d := decideAfter(5, bigCluster(9, "n1"))
	s.warnedIncidents = map[string]bool{incidentOf("", subject{Node: 9, Name: "n9"}): true}
	if m, _, _ := s.compose(d); !m.content.incidentParts(true)[0].text.Escalates {
		t.Error("the death of n9 only updates the incident of its warning")
	}
}

func TestIncident_escalatesWhenNodeLeavesCut(t *testing.T) {
	s, d := decideAfter(5, bigCluster(9, "n1"))
	_, sent, _ := s.compose(d)
	sent[0].Incident = "cut"
	s.ledger = s.ledger.withSent(sent, s.now)
	if m, _, _ := s.compose(d); !m.content.incidentParts(true)[0].text.Escalates {
		t.Error("n9 returns to its own incident, which may have a warning, and doesn't alert")
	}
}

// n1 has told people the end of an alarm. n2 didn't know that, and has since told scripts that the problem is open.
func TestLedger_outrankedAlarmForScriptsIsSentAgain(t *testing.T) {
	alarm := told("n2", 2, awa.SeverityWarning, "")
	alarm.IsScriptOnly = true
	l := ledger{}.withSent([]sentEvent{alarm}, start).withSent([]sentEvent{told("n1", 1, awa.SeverityOK, "")}, start)
	if !l.last(alarm.subject()).isAlarm() {
		t.Error("the ledger has forgotten the last message that scripts got, so nobody will end it")
	}
}

func TestLedger_attemptForPeopleOutlastsAnEndForScripts(t *testing.T) {
	attempt := told("n1", 1, awa.SeverityCritical, "")
	end := told("n2", 2, awa.SeverityOK, "")
	end.IsScriptOnly = true
	l := ledger{}.withAttempted([]sentEvent{attempt}).withSent([]sentEvent{end}, start)
	if !l.last(attempt.subject()).isAlarm() {
		t.Error("people may have got the alarm of n1, and will never hear its end")
	}
	if l = l.withDelivered([]sentEvent{end}, nil, start); len(l.attempted) > 0 {
		t.Error("the attempt outlasts this agent's own message, so that would be sent forever")
	}
}
