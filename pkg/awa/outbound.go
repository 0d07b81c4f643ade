package awa

import "time"

// KeyOutboundOnly is the JSON key that marks a node whose agent can only connect out, with the value true.
const KeyOutboundOnly = "outbound_only"

// KindOutboundOnly is in Self.Kinds if the agent can watch such nodes. Node.Kind returns KindAgent for them.
const KindOutboundOnly NodeKind = KeyOutboundOnly

// KindReported is in Self.Kinds if the agent knows Self.Devices.
//
// Deprecated: only awa-agent needs it.
const KindReported NodeKind = "reported"

// DeviceResult is an outbound-only agent's last probe of a node without an agent.
//
// Deprecated: it and its fields are internal to the agents. Use NodeStatus.
type DeviceResult struct {
	ID  uint64        `json:"id"`
	Age time.Duration `json:"age_ns"`
	RTT time.Duration `json:"rtt_ns,omitempty"`
	// The rest is set if the probe failed, as in NodeStatus.
	Stage   Stage  `json:"stage,omitempty"`
	Symptom string `json:"symptom,omitempty"` // see Cause.Name
	Error   string `json:"error,omitempty"`
}

func (d DeviceResult) check() error {
	o := Opinion{ID: d.ID, Verdict: Online, Stage: d.Stage, Error: d.Error, RTT: d.RTT, Age: d.Age}
	return CheckOpinions([]Opinion{o}, []uint64{d.ID})
}

// IsOutboundOnly reports whether nobody can connect to the node's agent, which reports to the others instead.
func (n Node) IsOutboundOnly() bool { return n.UID != "" && string(n.Extra[KeyOutboundOnly]) == "true" }

// WithOutboundOnly returns n with KeyOutboundOnly if isSet is true, and otherwise unchanged.
func (n Node) WithOutboundOnly(isSet bool) Node {
	if !isSet {
		return n
	}
	return n.withExtra(KeyOutboundOnly, true)
}
