package verdict

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Explain returns the rule of a decision, and the evidence that it had. agent is this agent's name.
func Explain(r *Record, round *Round, d Decision, agent string, now time.Time) *awa.Explanation {
	why := &awa.Explanation{Rule: string(d.Rule)}
	var shown []*Evidence
	add := func(kind awa.EvidenceKind, e *Evidence) {
		if e == nil || e.Ended.IsZero() || slices.Contains(shown, e) {
			return
		}
		shown = append(shown, e)
		item := e.describe(kind, now)
		if item.By == "" {
			item.By = agent
		}
		why.Evidence = append(why.Evidence, item)
	}
	counted := append([]*Evidence{d.Basis}, d.Opinions...)
	for _, e := range slices.Concat([]*Evidence{round.Own}, counted, round.Opinions) {
		if e != nil && !e.repeats(opinionBy(counted, e.By)) {
			add(awa.EvidenceProbe, e)
		}
	}
	add(awa.EvidenceReport, d.Report)
	add(awa.EvidenceEcho, d.Echo)
	if d.Call != nil {
		add(awa.EvidenceCall, &Evidence{Outcome: Answered, Ended: d.Call.At})
	}
	add(awa.EvidenceLastAnswer, r.witness)
	return why
}

// repeats reports whether e adds nothing to the same agent's evidence that counted, which may be nil.
func (e *Evidence) repeats(counted *Evidence) bool {
	isSameResult := counted != nil && e != counted && e.Outcome == counted.Outcome
	isShorterAttempt := !e.IsCertain() && counted.IsFailure()
	return isSameResult || isShorterAttempt
}

func (e *Evidence) describe(kind awa.EvidenceKind, now time.Time) awa.Evidence {
	if e.Reporters > 0 {
		kind = awa.EvidenceReport
	}
	outcomes := []string{NotTried: "not_tried", Answered: "answered", Silent: "silent", Failed: "failed",
		WrongAgent: "wrong_agent"}
	doubts := []string{ShortWait: "short_wait", Shortage: "shortage", Overload: "overload", Loss: "loss",
		Unconfirmed: "unconfirmed"}
	return awa.Evidence{Kind: kind, By: e.By, Outcome: outcomes[e.Outcome], Doubt: doubts[e.Doubt], Stage: e.Stage,
		Symptom: e.Symptom, Error: e.Error, RTT: e.RTT, Reporters: e.Reporters, IsHearsay: e.IsSecondhand,
		Age: (now.Sub(e.Ended) + e.Age).Round(time.Millisecond)}
}
