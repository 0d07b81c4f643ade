package awa

import (
	"cmp"
	"time"
)

// Explanation says how an agent came to its verdict on a node.
type Explanation struct {
	// Rule names the rule that decided, such as "nobody_reaches". Later versions can have other rules.
	Rule     string
	Evidence []Evidence
}

// Evidence is one thing that an agent knew when it decided.
type Evidence struct {
	Kind EvidenceKind
	// By names the agent that has seen it. IsHearsay is set if that agent has it from a third.
	By        string
	IsHearsay bool
	// Outcome is "answered", "silent", "failed", "wrong_agent" or "not_tried".
	Outcome string
	// Doubt is why it proves nothing by itself: "short_wait", "shortage", "overload", "loss", "unconfirmed" or "".
	Doubt     string
	Age       time.Duration
	Reporters int // how many agents are behind an EvidenceReport

	// The rest is as in NodeStatus.
	Stage   Stage
	Symptom Cause
	Error   string
	RTT     time.Duration
}

// EvidenceKind is where Evidence comes from.
type EvidenceKind string

// The kinds of Evidence.
const (
	EvidenceProbe      EvidenceKind = "probe"       // an attempt to reach the node in the way that its entry says
	EvidenceEcho       EvidenceKind = "echo"        // ICMP echo to the server of a silent agent
	EvidenceCall       EvidenceKind = "call"        // a request from the node's agent
	EvidenceReport     EvidenceKind = "report"      // the ping answers of other agents, in a long list
	EvidenceLastAnswer EvidenceKind = "last_answer" // the newest answer that is known
)

func (x *Explanation) check() error {
	if x == nil {
		return nil
	}
	return cmp.Or(
		checkWord("rule", x.Rule, false),
		checkRange("the size of evidence", len(x.Evidence), MaxSeenBy),
		checkEach("evidence", x.Evidence, Evidence.check),
	)
}

func (e Evidence) check() error {
	return cmp.Or(
		checkWord("kind", string(e.Kind), false),
		checkNameIn("by", e.By, true),
		checkWord("outcome", e.Outcome, false),
		checkWord("doubt", e.Doubt, true),
		checkWord("stage", string(e.Stage), true),
		checkRange("age_ms", e.Age, MaxNumber), // a last answer can be of any age
		checkRange("reporters", e.Reporters, MaxRead),
		checkRange("rtt_ms", e.RTT, MaxRTT),
	)
}
