package awa

import (
	"encoding/json"
	"maps"
)

// NodeKind is the way in which a node is watched. Later versions may add kinds, so compare with KindAgent to find
// the nodes without an agent.
type NodeKind string

// The kinds of node.
const (
	// KindAgent is a node that is meant to have an agent, even if none has registered yet.
	KindAgent NodeKind = "agent"
	// KindTCP is a node without an agent that is watched by its ports. See Node.TCP.
	KindTCP NodeKind = "tcp"
	// KindPing is a node without an agent that is watched by ICMP echo. Its Port is not used.
	KindPing NodeKind = "ping"
)

// Kind returns how n is watched. A node becomes KindAgent when an agent registers for it.
func (n Node) Kind() NodeKind {
	switch {
	case n.UID != "":
		return KindAgent
	case len(n.TCP()) > 0:
		return KindTCP
	case string(n.Extra[KeyICMP]) == "true":
		return KindPing
	}
	return KindAgent
}

// KeyICMP is the JSON key that marks a node of KindPing, with the value true.
const KeyICMP = "icmp"

// WithPing returns n as a node of KindPing.
func (n Node) WithPing() Node { return n.withExtra(KeyICMP, true) }

// checkExtraKeys validates the keys of an edit that this version knows, but keeps in Node.Extra.
func checkExtraKeys(extra map[string]json.RawMessage) error {
	isSet := func(key string) bool { return extra[key] != nil && string(extra[key]) != "null" }
	switch {
	case isSet(KeyICMP) && string(extra[KeyICMP]) != "true":
		return Faultf(ErrBadInput, "icmp must be true, or null to remove it")
	case isSet(KeyICMP) && isSet(KeyTCP):
		return Faultf(ErrBadInput, "tcp and icmp exclude each other: set one of them to null")
	}
	if isSet(KeyTCP) {
		if _, err := readPorts(extra[KeyTCP]); err != nil {
			return err
		}
	}
	if isSet(KeyGroups) {
		if _, err := readGroups(extra[KeyGroups]); err != nil {
			return err
		}
	}
	if isSet(KeyFrom) {
		if _, err := readFrom(extra[KeyFrom]); err != nil {
			return err
		}
	}
	return nil
}

// withExtra returns n with a key added to a copy of Extra. value must be encodable as JSON.
func (n Node) withExtra(key string, value any) Node {
	extra := map[string]json.RawMessage{}
	maps.Copy(extra, n.Extra)
	extra[key], _ = json.Marshal(value)
	n.Extra = extra
	return n
}

// CountAgents returns how many of the nodes are meant to have an agent.
func CountAgents(nodes []NodeStatus) (agents int) {
	for i := range nodes {
		if nodes[i].Node.Kind() == KindAgent {
			agents++
		}
	}
	return agents
}
