package awa

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Difference is a field that differs between two versions of a node.
type Difference struct {
	Field    string // "host", "label role"
	From, To string // "" if unset
}

// Differences returns the fields that differ between before and after. Each label counts as a field.
func Differences(before, after Node) []Difference {
	var all []Difference
	add := func(field, from, to string) {
		if from != to {
			all = append(all, Difference{field, from, to})
		}
	}
	for _, f := range nodeFields {
		if f.key != "labels" {
			add(f.key, f.text(&before), f.text(&after))
		}
	}
	for _, key := range bothKeys(before.Labels, after.Labels) {
		add("label "+key, before.Labels[key], after.Labels[key])
	}
	for _, key := range bothKeys(before.Extra, after.Extra) {
		add(key, string(before.Extra[key]), string(after.Extra[key]))
	}
	return all
}

// DifferencesText formats Differences, such as "host 10.0.0.3 → 10.0.0.4".
func DifferencesText(before, after Node) string {
	var parts []string
	for _, d := range Differences(withoutUnusedPort(before), withoutUnusedPort(after)) {
		if before.Extra[d.Field] != nil || after.Extra[d.Field] != nil {
			d.From, d.To = jsonText(d.From), jsonText(d.To)
		}
		parts = append(parts, fmt.Sprintf("%s %s → %s", d.Field, cmp.Or(d.From, "none"), cmp.Or(d.To, "none")))
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing was changed")
}

// jsonText returns a JSON value as people type it, without quotes, escapes and brackets: "22,443", "site=b".
func jsonText(raw string) string {
	var (
		text   string
		list   []json.RawMessage
		object map[string]json.RawMessage
		parts  []string
	)
	switch {
	case json.Unmarshal([]byte(raw), &text) == nil:
		return CleanText(text)
	case json.Unmarshal([]byte(raw), &list) == nil:
		for _, item := range list {
			parts = append(parts, jsonText(string(item)))
		}
	case json.Unmarshal([]byte(raw), &object) == nil:
		for _, key := range slices.Sorted(maps.Keys(object)) {
			parts = append(parts, CleanText(key)+"="+jsonText(string(object[key])))
		}
	default:
		return raw
	}
	return strings.Join(parts, ",")
}

// withoutUnusedPort returns n without its port if its kind uses none.
func withoutUnusedPort(n Node) Node {
	if !n.Kind().UsesPort() {
		n.Port = 0
	}
	return n
}

// bothKeys returns the keys of both maps, sorted.
func bothKeys[V any](a, b map[string]V) []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(all)
	return slices.Compact(all)
}
