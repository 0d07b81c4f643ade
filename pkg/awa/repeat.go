package awa

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
)

// fingerprintSize is how many bytes of the hash are kept. That is enough to distinguish edits that share a key by
// mistake, and an attacker gains nothing from a collision.
const fingerprintSize = 12

// ignoredKeys are the data keys that a fingerprint ignores. Author and time differ between repetitions of an edit, and
// "changed" is never read.
var ignoredKeys = []string{"by", "at", "changed"}

// Made reports whether this edit, which has the same key as c, is the edit that made c. If c has no fingerprint,
// the edit matches if c did everything that it requests.
func (p ParsedEdit) Made(c Change) bool {
	if p.edit.Action != c.Action {
		return false
	}
	if c.Asked != "" {
		return p.fingerprint() == c.Asked
	}
	was, err := parseData([]byte(c.Data), true)
	if err != nil {
		return false
	}
	if id := p.data.node.ID; id != 0 && id != was.node.ID {
		return false
	}
	done := was.asked()
	for key, value := range p.data.asked() {
		got, written := done[key]
		if written && got != value {
			return false
		}
		// A CREATE or UPDATE writes an empty value by leaving the key out.
		if !written && !isEmpty(value) {
			return false
		}
	}
	return true
}

// fingerprint returns a hash of everything the edit requests, independent of its JSON formatting.
func (p ParsedEdit) fingerprint() string {
	e := p.edit
	asked := p.data.asked()
	b, err := json.Marshal(struct {
		Action    Action
		ID        uint64
		IfChanged uint64
		Keys      []string
		Asked     map[string]string
	}{e.Action, e.ID, e.IfChanged, slices.Sorted(maps.Keys(asked)), asked})
	if err != nil {
		panic(err) // strings and numbers always encode
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:fingerprintSize])
}

// asked returns the requested keys with their values in canonical form.
func (d data) asked() map[string]string {
	all := map[string]string{}
	for key, value := range d.fields {
		if slices.Contains(ignoredKeys, key) {
			continue
		}
		if key == "port" && string(value) != "null" {
			all[key] = d.node.Port.String() // sent as a number or as a string
		} else {
			all[key] = canonical(value)
		}
	}
	return all
}

// canonical returns raw with sorted object keys and no whitespace. Numbers are unchanged.
func canonical(raw json.RawMessage) string {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil {
		return string(raw)
	}
	b, err := json.Marshal(v)
	if err != nil {
		return string(raw)
	}
	return string(b)
}

// isEmpty reports whether value is equivalent to omitting an optional key.
func isEmpty(value string) bool { return value == "null" || value == `""` || value == "{}" }
