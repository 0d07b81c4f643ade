package awa

import (
	"strconv"
	"time"
)

// Notified is the record of a sent notification that older agents exchange.
//
// Deprecated: agents no longer exchange these records.
type Notified struct {
	NodeID   uint64     `json:"node_id,omitempty"`
	Code     HealthCode `json:"code,omitempty"`
	Agent    string     `json:"agent,omitempty"`
	Verdict  Verdict    `json:"verdict,omitempty"`
	Instance string     `json:"instance,omitempty"`
	Flapping bool       `json:"flapping,omitempty"`
	Raised   bool       `json:"raised,omitempty"`
	At       time.Time  `json:"at"`
	By       string     `json:"by"`
	Done     bool       `json:"done,omitempty"`
}

// Key identifies the node or health code that the record is about.
func (n Notified) Key() string {
	if n.Code != "" {
		return "code " + string(n.Code) + " " + n.Agent
	}
	return "node " + strconv.FormatUint(n.NodeID, 10)
}

// Same reports whether n and o are equal apart from At, By and Done.
func (n Notified) Same(o Notified) bool {
	n.At = o.At
	n.By = o.By
	n.Done = o.Done
	return n == o
}

// Newer reports whether n is more recent than o.
func (n Notified) Newer(o Notified) bool { return n.At.After(o.At) }

// MaxNotified limits the records in a request or an answer.
//
// Deprecated: see Notified.
const MaxNotified = 2 * MaxNodes

// CheckNotified returns nil.
//
// Deprecated: see Notified.
func CheckNotified([]Notified) error { return nil }
