package verdict

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// Round is what one sweep has collected about a node.
type Round struct {
	Began time.Time
	// Own is this agent's attempt, or nil if it planned none.
	Own *Evidence
	// Opinions has one entry for each agent that was asked, those that probe the node all the time first.
	Opinions []*Evidence
	// Belief is a contact's verdict, which an outbound-only agent uses in place of its own attempt. It has a Status, or
	// is nil.
	Belief *Evidence
	// Report sums up what the ping answers of a long list say of the node, or is nil.
	Report *Evidence
	// Call is the last request of the node's agent since it first missed a ping, or nil.
	Call *Call
	// Echo is the ICMP echo to the server of a silent agent, or nil. It changes the cause, but never the verdict.
	Echo *Evidence

	// ReusesOpinions is set if nobody was asked because of Record.HasRecentOpinions.
	ReusesOpinions bool
	IsSelf         bool
	// AcceptsPings is set for an ordinary agent, which every agent pings in each sweep. Other nodes are probed only by
	// some agents, which cache their results, so the results differ in age.
	AcceptsPings bool
	// IsOutboundOnly is set for a node whose answers are check-ins. AcceptsPings is not set then.
	IsOutboundOnly bool
	// StoppedInstance is the instance id of an outbound-only node's process that has said goodbye, or "".
	StoppedInstance string
	// HasLeft is set if the node is temporary, and its agent has said that it leaves.
	HasLeft bool
	// NeedNotReach is set if this agent need not reach the node: it is not one of the node's watchers, the path is lossy,
	// or the node is a website that this agent has never reached.
	NeedNotReach bool
	// MayNotProbe is set if this agent may not probe the node, because it lacks the node's labels or has given up
	// a website.
	MayNotProbe bool
	// IsPathClosed is set if an administrator has accepted that this agent doesn't reach the node's agent.
	IsPathClosed bool
	// AnswerLasts is the age up to which an answer can make the node online. 0 leaves that to the rules.
	AnswerLasts time.Duration
	// AbsentWitness names the only agent that could reach a node that this agent can't, if that agent is now offline.
	AbsentWitness string
	// IsUndisputed is set if nothing outside the Record speaks against an earlier answer: no goodbye, no report of
	// another agent, and no outage that has just begun.
	IsUndisputed bool
}

// Call is a request from the agent of a node.
type Call struct {
	At   time.Time
	From string // the IP address, or "" if it is unknown
}

// wasTried reports whether this agent has missed the node, or asked others about it.
func (round *Round) wasTried() bool {
	return round.Own.IsMiss() || round.cantPing() || len(round.Opinions) > 0
}

func (round *Round) cantPing() bool {
	return round.Own != nil && round.Own.Symptom == awa.CauseCantPing
}

// has reports whether this agent's attempt or an opinion matches.
func (round *Round) has(matches func(*Evidence) bool) bool {
	return (round.Own != nil && matches(round.Own)) || slices.ContainsFunc(round.Opinions, matches)
}

// hasMiss reports whether the node was tried, and no agent got an answer.
func (round *Round) hasMiss() bool {
	return round.has((*Evidence).IsMiss) && !round.has((*Evidence).IsAnswer)
}

// isOutdated reports whether a decision makes the node online by an answer that no longer counts.
func (round *Round) isOutdated(d Decision) bool {
	isJustBelieved := d.Basis == round.Belief && d.IsNew // the contact has applied the limit
	return d.Verdict == awa.Online && !isJustBelieved && round.hasExpired(d.Basis)
}

// hasExpired reports whether an answer is too old for the round, or is the check-in of a process that has stopped.
func (round *Round) hasExpired(e *Evidence) bool {
	age := e.Age + max(0, round.Began.Sub(e.Ended))
	if round.IsOutboundOnly {
		hasStopped := round.StoppedInstance != "" && e.Self != nil && e.Self.Instance == round.StoppedInstance
		return age > CheckInLasts || hasStopped
	}
	return round.AnswerLasts > 0 && age > round.AnswerLasts
}
