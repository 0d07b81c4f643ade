package awa

import (
	"encoding/json"
	"maps"
	"slices"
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

// KeyICMP is the JSON key that marks a node of KindPing, with the value true.
const KeyICMP = "icmp"

// kindRow has the properties of a kind of node without an agent.
type kindRow struct {
	kind     NodeKind
	key      string // marks such a node in Node.Extra; its value is true, except for KeyTCP
	usesPort bool
}

// kinds has all kinds except KindAgent. If a node has the keys of several, the first row applies.
var kinds = [...]kindRow{
	{kind: KindTCP, key: KeyTCP, usesPort: true},
	{kind: KindPing, key: KeyICMP},
}

// KindMarks has the keys with the value true that show a node's kind in a status, which omits Node.Extra.
type KindMarks struct {
	ICMP bool `json:"icmp,omitempty"`
}

// Marks returns the marks of a node of this kind.
func (k NodeKind) Marks() KindMarks {
	return KindMarks{
		ICMP: k == KindPing,
	}
}

// WithMarks returns n as a node of the marked kind. Without a mark, it returns n unchanged.
func (n Node) WithMarks(marks KindMarks) Node {
	if marks == (KindMarks{}) {
		return n
	}
	for _, row := range kinds {
		if row.kind.Marks() == marks {
			return n.withExtra(row.key, true)
		}
	}
	return n
}

// Kind returns how n is watched. A node becomes KindAgent when an agent registers for it.
func (n Node) Kind() NodeKind {
	if n.UID != "" {
		return KindAgent
	}
	if len(n.TCP()) > 0 {
		return KindTCP
	}
	for _, row := range kinds {
		if row.kind != KindTCP && string(n.Extra[row.key]) == "true" {
			return row.kind
		}
	}
	return KindAgent
}

// WithPing returns n as a node of KindPing.
func (n Node) WithPing() Node { return n.withExtra(KeyICMP, true) }

// Key returns the JSON key that marks a node of this kind, or "" for KindAgent.
func (k NodeKind) Key() string { return k.row().key }

// UsesPort reports whether Node.Port means anything for a node of this kind.
func (k NodeKind) UsesPort() bool { return k.row().usesPort }

// IsCounted reports whether a server may count the probes of this kind, and block their sender. Only three agents
// probe such a node, and they reuse their results, so a result has an age. That is so for all nodes without an agent.
func (k NodeKind) IsCounted() bool { return k != KindAgent }

func (k NodeKind) row() kindRow {
	for _, row := range kinds {
		if row.kind == k {
			return row
		}
	}
	return kindRow{kind: KindAgent, usesPort: true}
}

// KindKeys returns the JSON keys that mark nodes without an agent, one for each kind.
func KindKeys() []string {
	var keys []string
	for _, row := range kinds {
		keys = append(keys, row.key)
	}
	return keys
}

// LaterKinds returns the value of Self.Kinds for an agent of this version.
func LaterKinds() []NodeKind {
	var later []NodeKind
	for _, row := range kinds {
		if row.kind != KindTCP && row.kind != KindPing {
			later = append(later, row.kind)
		}
	}
	return append(later, KindOutboundOnly, KindReported)
}

// Knows reports whether the agent's version knows a kind. If not, it takes a node of that kind for a dead agent.
func (s Self) Knows(kind NodeKind) bool {
	switch kind {
	case KindAgent:
		return true
	case KindTCP:
		return s.TCP
	case KindPing:
		return s.Ping
	}
	return slices.Contains(s.Kinds, kind)
}

// checkExtraKeys validates the keys of an edit that this version knows, but keeps in Node.Extra.
func checkExtraKeys(extra map[string]json.RawMessage) error {
	isSet := func(key string) bool { return extra[key] != nil && string(extra[key]) != "null" }
	var marks []string
	for _, row := range kinds {
		if !isSet(row.key) {
			continue
		}
		if row.kind != KindTCP && string(extra[row.key]) != "true" {
			return Faultf(ErrBadInput, "%s must be true, or null to remove it", row.key)
		}
		marks = append(marks, row.key)
	}
	if len(marks) > 1 {
		return Faultf(ErrBadInput, "%s and %s can't be combined: set one of them to null", marks[0], marks[1])
	}
	if isSet(KeyOutboundOnly) && string(extra[KeyOutboundOnly]) != "true" {
		return Faultf(ErrBadInput, "%s must be true, or null to remove it", KeyOutboundOnly)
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

// CountAgents returns how many of the nodes are meant to have an agent that others ping.
func CountAgents(nodes []NodeStatus) (agents int) {
	for i := range nodes {
		if nodes[i].Node.Kind() == KindAgent && !nodes[i].Node.IsOutboundOnly() {
			agents++
		}
	}
	return agents
}
