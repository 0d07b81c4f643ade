package awa

// KeyOutboundOnly is the JSON key that marks a node whose agent can only connect out, with the value true.
const KeyOutboundOnly = "outbound_only"

// KindOutboundOnly is in Self.Kinds if the agent can watch such nodes. Node.Kind returns KindAgent for them.
const KindOutboundOnly NodeKind = KeyOutboundOnly

// IsOutboundOnly reports whether nobody can connect to the node's agent, which reports to the others instead.
func (n Node) IsOutboundOnly() bool { return n.UID != "" && string(n.Extra[KeyOutboundOnly]) == "true" }

// WithOutboundOnly returns n with KeyOutboundOnly if isSet is true, and otherwise unchanged.
func (n Node) WithOutboundOnly(isSet bool) Node {
	if !isSet {
		return n
	}
	return n.withExtra(KeyOutboundOnly, true)
}
