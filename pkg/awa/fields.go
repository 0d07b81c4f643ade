package awa

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// nodeField describes one JSON key of a node, as used in changes and edits.
type nodeField struct {
	key      string
	optional bool   // an edit may leave it out, and null removes it
	later    bool   // unknown to the first release, which accepts any value
	kind     string // the expected type, for error messages
	at       func(n *Node) any
	check    func(n *Node) error
}

// nodeFields lists all Node fields except Extra and Changed, which only the list sets. This read-only table drives
// decoding, checking, merging and comparing nodes. Do not add entries: see TestNodeFields_released.
var nodeFields = [...]nodeField{
	field("id", "the number of a node", func(n *Node) *uint64 { return &n.ID }, checkID),
	field("name", "a string", func(n *Node) *string { return &n.Name }, CheckName),
	field("host", "a string", func(n *Node) *string { return &n.Host }, CheckHost),
	field("port", "", func(n *Node) *Port { return &n.Port }, Port.check),
	optional(field("uid", "a string", func(n *Node) *string { return &n.UID }, CheckUID)),
	optional(field("labels", "an object of strings", func(n *Node) *map[string]string { return &n.Labels },
		CheckLabels)),
	optional(field("maintenance", "a string", func(n *Node) *string { return &n.Maintenance }, checkMaintenance)),
	later(field("reason", "a string", func(n *Node) *string { return &n.Reason }, checkReason)),
	later(field("ephemeral", "a string", func(n *Node) *string { return &n.Ephemeral }, CheckEphemeral)),
	later(field("configured", "an array of strings", func(n *Node) *[]string { return &n.Configured },
		checkConfigured)),
}

// field returns the nodeField for the Node field that at points to. check is not called for the zero value of an
// optional field. kind is "" if the value's own UnmarshalJSON returns a good enough error.
func field[T any](key, kind string, at func(*Node) *T, check func(T) error) nodeField {
	return nodeField{
		key: key, kind: kind,
		at:    func(n *Node) any { return at(n) },
		check: func(n *Node) error { return check(*at(n)) },
	}
}

func optional(f nodeField) nodeField {
	f.optional = true
	return f
}

// later marks a field as optional and as unknown to the first release.
func later(f nodeField) nodeField {
	f.later = true
	return optional(f)
}

// fieldOf returns the field with a key, or nil.
func fieldOf(key string) *nodeField {
	for i := range nodeFields {
		if nodeFields[i].key == key {
			return &nodeFields[i]
		}
	}
	return nil
}

// valueIn returns the field of n.
func (f *nodeField) valueIn(n *Node) reflect.Value { return reflect.ValueOf(f.at(n)).Elem() }

// isZero reports whether the field of n is unset or empty.
func (f *nodeField) isZero(n *Node) bool {
	v := f.valueIn(n)
	isCollection := v.Kind() == reflect.Map || v.Kind() == reflect.Slice
	return v.IsZero() || (isCollection && v.Len() == 0)
}

// text returns the field of n as text, or "" if it is unset.
func (f *nodeField) text(n *Node) string {
	if f.isZero(n) {
		return ""
	}
	if words, ok := f.at(n).(*[]string); ok {
		return strings.Join(*words, " ")
	}
	return fmt.Sprint(f.valueIn(n))
}

// read reads and checks the field's value into a node.
func (f *nodeField) read(n *Node, value json.RawMessage) error {
	if err := json.Unmarshal(value, f.at(n)); err != nil {
		if f.kind == "" {
			return err
		}
		return fmt.Errorf("%s must be %s", f.key, f.kind)
	}
	return f.checkIn(n)
}

// checkIn validates the field's value in n.
func (f *nodeField) checkIn(n *Node) error {
	if f.optional && f.isZero(n) {
		return nil
	}
	return f.check(n)
}

func checkID(id uint64) error {
	if id == 0 {
		return errors.New("id must be the number of a node")
	}
	return nil
}

func (p Port) check() error {
	if p == 0 {
		return errors.New("port must be a number from 1 to 65535")
	}
	return nil
}

// The bounds of Node.Ephemeral.
const (
	MinEphemeral = time.Minute
	MaxEphemeral = 366 * 24 * time.Hour
)

// CheckEphemeral returns an error if s is not a valid Node.Ephemeral.
func CheckEphemeral(s string) error {
	if d, err := time.ParseDuration(s); err != nil || d < MinEphemeral || d > MaxEphemeral {
		return fmt.Errorf("ephemeral must be a time from 1m to 8784h, such as 72h, and not %q", Clip(s))
	}
	return nil
}

func checkMaintenance(until string) error {
	if _, err := time.Parse(time.RFC3339, until); err != nil {
		return errors.New("maintenance must be the time at which it ends, such as 2026-11-23T18:00:00Z")
	}
	return nil
}

func checkReason(s string) error { return checkLine("the reason", s, MaxReason) }

// MarshalJSON writes the known keys, then the unknown ones.
func (n Node) MarshalJSON() ([]byte, error) { return joinObjects(NodeFields(n), n.Extra) }

// UnmarshalJSON is the inverse of MarshalJSON. Keys are case-sensitive, as in a change's data. An invalid value of
// a field marked later is dropped, because it may come from a version that doesn't know the field.
func (n *Node) UnmarshalJSON(b []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(b, &fields); err != nil {
		return err
	}
	var read Node
	for _, f := range nodeFields {
		value, ok := fields[f.key]
		if !ok {
			continue
		}
		delete(fields, f.key)
		if f.later {
			if err := f.read(&read, value); err != nil {
				f.valueIn(&read).SetZero()
			}
		} else if err := json.Unmarshal(value, f.at(&read)); err != nil {
			return fmt.Errorf("%s: %w", f.key, err)
		}
	}
	if value, ok := fields["changed"]; ok {
		delete(fields, "changed")
		if err := json.Unmarshal(value, &read.Changed); err != nil {
			return fmt.Errorf("changed: %w", err)
		}
	}
	if len(fields) > 0 {
		read.Extra = fields
	}
	*n = read
	return nil
}

// joinObjects encodes the keys of first, which must have some, and those of second as one JSON object.
func joinObjects(first, second any) ([]byte, error) {
	b, err := json.Marshal(first)
	if err != nil {
		return nil, err
	}
	more, err := json.Marshal(second)
	if err != nil || string(more) == "{}" || string(more) == "null" {
		return b, err
	}
	more[0] = ','
	return append(b[:len(b)-1], more...), nil
}
