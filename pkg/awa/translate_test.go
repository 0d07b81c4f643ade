package awa

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	"are-we-alive/test/support/testaid"
)

// olderProgram decides edits like the first release (commit d12ac39), which knows only some fields of a node. It
// keeps other keys as they were sent, until null removes them.
type olderProgram struct {
	nodes map[uint64]map[string]json.RawMessage
	made  []Change
}

// olderKeys are the keys that the first release knows, in the order in which it writes them.
var olderKeys = []string{"id", "name", "host", "port", "uid", "labels", "maintenance"}

func (o *olderProgram) decide(t *testing.T, e Edit) {
	t.Helper()
	var sent, stamps map[string]json.RawMessage
	testaid.NoError(t, json.Unmarshal(e.Data, &sent))
	stamps = maps.Clone(sent)
	node := map[string]json.RawMessage{"id": json.RawMessage(fmt.Sprint(len(o.nodes) + 1))}
	if e.Action == Update {
		var id uint64
		testaid.NoError(t, json.Unmarshal(sent["id"], &id))
		node = o.nodes[id]
	}
	delete(sent, "by")
	delete(sent, "at")
	maps.Copy(node, sent)
	maps.DeleteFunc(node, func(key string, value json.RawMessage) bool {
		empty := slices.Contains([]string{`""`, "{}"}, string(value)) && slices.Contains(olderKeys, key)
		return empty || string(value) == "null"
	})
	var id uint64
	testaid.NoError(t, json.Unmarshal(node["id"], &id))
	o.nodes[id] = node
	data := ""
	add := func(key string, value json.RawMessage) {
		if value != nil {
			data += fmt.Sprintf(",%q:%s", key, value)
		}
	}
	for _, key := range olderKeys {
		add(key, node[key])
	}
	for _, key := range slices.Sorted(maps.Keys(node)) {
		if !slices.Contains(olderKeys, key) {
			add(key, node[key])
		}
	}
	add("by", stamps["by"])
	add("at", stamps["at"])
	o.made = append(o.made, Change{ID: uint64(len(o.made) + 1), Action: e.Action, Data: "{" + data[1:] + "}"})
}

// After translation, the changes of an older program are identical to this version's, whatever values were sent for
// the keys that it doesn't know.
func TestTranslate(t *testing.T) {
	values := map[string][]string{ // valid values for each optional key
		"uid":          {`"0123456789abcdef0123456789abcdef"`},
		"labels":       {`{"role":"db"}`},
		"maintenance":  {`"2026-11-23T18:00:00Z"`},
		"reason":       {`"new disk"`, `"a \u0026 b"`},
		"ephemeral":    {`"72h"`},
		"configured":   {`["ephemeral","labels.role"]`},
		"cluster_name": {`"prod"`, `"test"`},
		"rack":         {`"r1"`, `{"a":[1,2]}`, `7`},
	}
	for _, f := range nodeFields {
		if f.optional && values[f.key] == nil {
			t.Errorf("the field %s needs a value here", f.key)
		}
		if f.later == slices.Contains(olderKeys, f.key) {
			t.Errorf("the first release knows %s: %v", f.key, f.later)
		}
	}
	for key, good := range values {
		sent := append(good, "null")
		if !slices.Contains(olderKeys, key) {
			sent = append(sent, `""`, "5", `"no such value"`, `[]`, `{}`)
		}
		for _, first := range sent {
			for _, second := range sent {
				if key == "cluster_name" && second == first { // awa-agent doesn't resend the current cluster name
					second = "null"
				}
				t.Run(key+" "+first+" then "+second, func(t *testing.T) {
					testTranslate(t,
						`{"name":"a","host":"h","port":"1"}`,
						`{"name":"b","host":"h","port":"2","by":"ops","reason":"x","configured":["ephemeral"],"ephemeral":"1h"}`,
						`{"id":1,"name":"a","host":"h","port":"1","`+key+`":`+first+`,"by":"ops","at":"now"}`,
						`{"id":1,"name":"a","host":"h2","port":"1"}`,
						`{"id":2,"name":"b","host":"h2","port":"1","reason":"","ephemeral":null}`,
						`{"id":1,"name":"a","host":"h3","port":"1","`+key+`":`+second+`}`,
						`{"id":1,"name":"a","host":"h4","port":"1"}`)
				})
			}
		}
	}
}

// testTranslate decides the same edits with both programs, and compares their changes.
func testTranslate(t *testing.T, edits ...string) {
	older, list := olderProgram{nodes: map[uint64]map[string]json.RawMessage{}}, NewList()
	d := list.Draft()
	for i, text := range edits {
		e := Edit{Action: Update, Data: []byte(text)}
		if i < 2 {
			e.Action = Create
		}
		older.decide(t, e)
		p, err := Entry{Edit: e}.Parse()
		testaid.NoError(t, err)
		if _, _, err := d.DecideParsed(p, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	var once, twice Translator
	for i, c := range d.Changes() {
		translated := once.Translate(older.made[i])
		if translated.Data != c.Data {
			t.Errorf("change %d is translated to %s, and this program makes it %s", c.ID, translated.Data, c.Data)
		}
		if again := twice.Translate(translated); again != translated {
			t.Errorf("a second translation of %s makes it %s", translated.Data, again.Data)
		}
		if !c.Same(older.made[i]) {
			t.Errorf("%s is not the same as %s", older.made[i].Data, c.Data)
		}
	}
	if once.ClusterName != d.Head().ClusterName {
		t.Errorf("the cluster is called %q, and for this program %q", once.ClusterName, d.Head().ClusterName)
	}
}
