package awa

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// Every field of Node must be in nodeFields, under its JSON key. Edits would ignore a field that is missing there.
func TestNodeFields(t *testing.T) {
	notInTable := []string{"changed", "-"} // only the list sets Changed; "-" is Extra
	node := reflect.TypeFor[Node]()
	seen := 0
	for f := range node.Fields() {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if slices.Contains(notInTable, key) {
			continue
		}
		seen++
		entry := fieldOf(key)
		if entry == nil {
			t.Errorf("the field %s has no line in nodeFields with the key %q", f.Name, key)
			continue
		}
		var n Node
		if at := reflect.ValueOf(entry.at(&n)).Pointer(); at != reflect.ValueOf(&n).Elem().FieldByIndex(f.Index).Addr().Pointer() {
			t.Errorf("the line %q in nodeFields is not about the field %s", key, f.Name)
		}
		if optional := strings.HasSuffix(f.Tag.Get("json"), ",omitempty"); optional != entry.optional {
			t.Errorf("%s: optional is %v, and its tag says %v", key, entry.optional, optional)
		}
	}
	if !t.Failed() && seen != len(nodeFields) {
		t.Errorf("%d of the %d lines of nodeFields are fields of a node", seen, len(nodeFields))
	}
}

// Released voters write unknown keys unchanged, after the known ones. If this version wrote such a key differently, the
// lists would diverge during an upgrade.
func TestNodeFields_released(t *testing.T) {
	released := []string{"id", "name", "host", "port", "uid", "labels", "maintenance", "reason", "ephemeral", "configured"}
	for i, f := range nodeFields {
		if i >= len(released) || f.key != released[i] {
			t.Errorf("%s must stay in Extra: see Add a field to a node in docs/dev/recipes.md", f.key)
		}
	}
	const sent = `{"id":1,"name":"a","host":"h","port":"1","zone":"","later":{"b": 1, "a":"<"},"gone":null}`
	const want = `{"id":1,"name":"a","host":"h","port":"1","later":{"b":1,"a":"\u003c"},"zone":""}`
	d := NewList().Draft()
	create := Edit{Action: Create, Data: []byte(`{"name":"a","host":"h","port":1,"gone":1}`)}
	if _, _, err := d.Decide(create, 1, 1); err != nil {
		t.Fatal(err)
	}
	if c, _, err := d.Decide(Edit{Action: Update, Data: []byte(sent)}, 2, 1); err != nil || c.Data != want {
		t.Errorf("unknown keys are written as %s (%v), want %s", c.Data, err, want)
	}
}

// Every field survives an edit, and a round trip through JSON.
func TestNodeFields_edit(t *testing.T) {
	full := Node{
		ID: 1, Name: "n1", Host: "10.0.0.1", Port: 25483, UID: strings.Repeat("ab", 16),
		Labels: map[string]string{"role": "web"}, Maintenance: "2026-11-23T18:00:00Z", Reason: "new disk",
		Ephemeral: "72h", Configured: []string{"ephemeral", "labels.role"},
		Extra: map[string]json.RawMessage{"unknown": []byte(`"r1"`)},
	}
	b, err := json.Marshal(full)
	testaid.NoError(t, err)
	for _, f := range nodeFields {
		if f.isZero(&full) || !strings.Contains(string(b), fmt.Sprintf("%q:", f.key)) {
			t.Errorf("the node full has no %s: add one", f.key)
		}
	}
	create := strings.Replace(string(b), `"id":1,`, "", 1)
	d := NewList().Draft()
	c, decided, err := d.Decide(Edit{Action: Create, Data: []byte(create)}, 1, 1)
	testaid.NoError(t, err)
	full.Changed = 1
	read, _, _, err := c.Node()
	if err != nil || !reflect.DeepEqual(read, full) || !reflect.DeepEqual(decided, full) {
		t.Errorf("the edit made %+v, which reads as %+v (%v)", decided, read, err)
	}
	var stored Node
	b, err = json.Marshal(full)
	if err == nil {
		err = json.Unmarshal(b, &stored)
	}
	if err != nil || !reflect.DeepEqual(stored, full) {
		t.Errorf("%s reads as %+v (%v)", b, stored, err)
	}
}
