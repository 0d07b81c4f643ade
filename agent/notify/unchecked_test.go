package notify

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// setSymptom makes all agents see a node with a symptom: always if that is awa.CauseCantPing, and otherwise while the
// node is offline. awa.CauseOther ends that.
func (w *world) setSymptom(s *server, symptom awa.Cause) {
	w.change(fmt.Sprintf("%s has the symptom %q", s.node.Name, symptom.Name()), func() { s.symptom = symptom })
}

// withSymptoms returns the result of a sweep with the symptoms of setSymptom. The caller holds w.mu.
func (w *world) withSymptoms(nodes []awa.NodeStatus) []awa.NodeStatus {
	nodes = slices.Clone(nodes)
	for i, n := range nodes {
		switch symptom := w.servers[n.Node.ID-1].symptom; {
		case symptom == awa.CauseCantPing:
			nodes[i] = awa.NodeStatus{Node: n.Node, Verdict: awa.Unjudged, Symptom: symptom, Error: awa.ErrCantPing.Error()}
		case symptom != awa.CauseOther && n.Verdict == awa.Offline:
			nodes[i].Symptom = symptom
		}
	}
	return nodes
}

func TestNotChecked_isOneMessageWithAnEnd(t *testing.T) {
	withPhone(t, 2, 1000, func(w *world, p phone) {
		setAll := func(symptom awa.Cause) {
			w.change("ping changes", func() {
				for _, s := range w.servers[2:] {
					s.symptom = symptom
				}
			})
		}
		setAll(awa.CauseCantPing)
		alarm := p.want(80*time.Second, "n1: t1-t1000 are not checked / n1 can't send ping. Since 00:00. / "+
			"On n1, run awa-agent doctor / 2 of 1002 online.")
		e := alarm[0].Events[0]
		if e.Kind != awa.EventRaised || e.Code != notChecked || e.Verdict != "" || e.Severity != awa.SeverityWarning {
			t.Errorf("the script gets %+v", e)
		}
		setAll(awa.CauseOther)
		p.want(time.Minute, "n1: t1-t1000 are being checked again after 1 min / All 1002 online.")
	})
}

func TestNotChecked_keepsTheAlarmOfTheNode(t *testing.T) {
	withPhone(t, 3, 1, func(w *world, p phone) {
		t1 := w.named("t1")
		w.powerOff(t1)
		p.want(2*time.Minute, "n1: t1 is offline / *")
		w.setSymptom(t1, awa.CauseCantPing)
		alarm := p.want(2*time.Minute, "n1: t1 is not checked / * / 3 of 4 online.")
		if !slices.ContainsFunc(alarm[0].Open, func(e Event) bool { return e.Verdict == awa.Offline }) {
			t.Errorf("the node's alarm is not open: %s", eventsText(alarm[0].Open))
		}
		w.setSymptom(t1, awa.CauseOther)
		p.want(2*time.Minute, "n1: t1 is being checked again after * / Still open: t1 is offline: no answer*")

		w.setSymptom(t1, awa.CauseCantPing)
		w.powerOn(t1)
		p.want(2*time.Minute, "n1: t1 is not checked / *")
		w.setSymptom(t1, awa.CauseOther) // no agent saw when it returned, so the outage has no duration
		p.want(2*time.Minute, "n1: t1 is back / t1 is being checked again after *. / All 4 online.")
	})
}

func TestNotChecked_endsWithMaintenanceOrRemoval(t *testing.T) {
	withPhone(t, 3, 1, func(w *world, p phone) {
		t1 := w.named("t1")
		w.setSymptom(t1, awa.CauseCantPing)
		p.want(time.Minute, "n1: t1 is not checked / *")
		w.maintain(t1, 2*time.Minute)
		p.want(time.Minute, "n1: t1 is under maintenance / *")
		p.want(2*time.Minute, "n1: t1 is not checked / *")
		w.change("t1 is removed", func() { t1.listed = false })
		p.want(time.Minute, "n1: t1 was removed from the node list / All 3 online.")
	})
}

func TestAlarm_pingComesAndGoes(t *testing.T) {
	withPhone(t, 3, 0, func(w *world, p phone) {
		n3 := w.named("n3")
		w.setSymptom(n3, awa.CauseOnlyPing)
		w.powerOff(n3)
		p.want(time.Minute, "n1: n3 is offline / Answers ping, but not on port 25483. Since 00:00. / "+
			"Check the firewall of n3, then its console: it may be hung. / *")
		for _, symptom := range []awa.Cause{awa.CauseOther, awa.CauseOnlyPing, awa.CauseOther} {
			w.setSymptom(n3, symptom)
			p.want(time.Minute)
		}
	})
}

func TestNodeEvent_hasNoPortForPing(t *testing.T) {
	n := awa.NodeStatus{Node: awa.Node{Name: "ups1", Port: awa.DefaultPort}.WithPing(), Verdict: awa.Offline}
	if e := nodeEvent(&n, awa.Event{}, time.Now()); e.Port != nil {
		t.Errorf("the port is %v", *e.Port)
	}
}

// The node may have been back while it was not checked, so its outage has no duration.
func TestNotChecked_interruptsAnOutage(t *testing.T) {
	withPhone(t, 3, 1, func(w *world, p phone) {
		t1 := w.named("t1")
		w.powerOff(t1)
		p.want(2*time.Minute, "n1: t1 is offline / *")
		w.setSymptom(t1, awa.CauseCantPing)
		p.want(2*time.Minute, "n1: t1 is not checked / *")
		w.setSymptom(t1, awa.CauseOther)
		p.want(2*time.Minute, "n1: t1 is being checked again after *")
		w.powerOn(t1)
		p.want(soon, "n1: t1 is back / All 4 online.")
	})
}

func TestAlarm_failingCheckIsRemoved(t *testing.T) {
	withPhone(t, 3, 0, func(w *world, p phone) {
		w.setCheck(w.named("n2"), awa.CheckCritical)
		p.want(time.Minute, "n1: The raid check on n2 is critical / *")
		w.setCheck(w.named("n2"), "")
		p.want(time.Minute, "n1: The raid check on n2 was removed / All 3 online.")
	})
}
