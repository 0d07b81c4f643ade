package verdict

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// The values of Round.Belief.

// OfContact turns a contact's status of a node into this agent's. A broken path of the contact is left to the contact.
func OfContact(contact string, st awa.NodeStatus, asked, answered time.Time) *Evidence {
	if st.Verdict == awa.Unreachable && len(st.SeenBy) > 0 {
		st = awa.NodeStatus{Verdict: awa.Online, ReportedBy: st.SeenBy[:1]}
	}
	if st.Verdict == awa.Online {
		st.ReportedBy = append(slices.Clone(st.ReportedBy), contact)[:1]
		st.SeenBy = st.ReportedBy
	} else if st.Verdict != awa.Unjudged {
		st.Asked = min(st.Asked+1, awa.MaxSeenBy)
	}
	if st.Self != nil {
		st.Self = new(*st.Self)
		st.Self.Checks = st.Checks
	}
	st.AnswerTime = 0
	st.Flapping = 0 // this agent counts the changes itself
	st.FlapCause = ""
	st.Why = nil
	e := OfOpinion(contact, awa.Opinion{Verdict: st.Verdict, Stage: st.Stage, Symptom: st.Symptom, Error: st.Error,
		RTT: st.RTT, Age: st.Age})
	e.Began = asked
	e.Ended = answered
	e.Status = &st
	return &e
}

// OfLostContact returns the belief of the agent own while none of its contacts answers. lost is one of them.
func OfLostContact(own, lost string, now time.Time) *Evidence {
	return &Evidence{By: lost, Ended: now, Status: &awa.NodeStatus{
		Verdict: awa.Unjudged, Symptom: awa.CauseNoWatcher, ReportedBy: []string{lost},
		Error: own + " reaches no agent to report to",
	}}
}
