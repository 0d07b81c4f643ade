package awa

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

func TestEdit_Check(t *testing.T) {
	good := map[Action][]string{
		Create: {
			`{"name":"n1","host":"h","port":1}`,
			`{"name":"n1","host":"h","port":"1","uid":"0123456789abcdef0123456789abcdef","labels":{"a":"b"},` +
				`"maintenance":"2026-11-23T18:00:00+01:00","by":"me","at":"now","x":{"y":[1]}}`,
			` {"name":"n1","host":"::1","port":1,"uid":null,"labels":null,"maintenance":null,"changed":"ours"} `,
		},
		Update: {
			`{"id":1,"name":"n1","host":"h","port":1}`,
			`{"id":1,"name":"n1","host":"h","port":1,"cluster_name":"Web-1"}`,
			`{"id":1,"name":"n1","host":"h","port":1,"cluster_name":null}`,
			`{"id":1,"name":"n1","host":"h","port":1,"ephemeral":"1m","by":"` + strings.Repeat("x", MaxLabelValue) + `"}`,
			`{"id":1,"name":"n1","host":"h","port":1,"ephemeral":"8784h","by":"John Doe"}`,
			`{"id":1,"name":"n1","host":"h","port":1,"reason":"` + strings.Repeat("x", MaxReason) + `"}`,
			withConfigured(MaxLabels + 1),
		},
		Delete: {`{"id":1}`, `{"id":18446744073709551615,"by":"me"}`},
	}
	for action, all := range good {
		for _, data := range all {
			if err := (Edit{Action: action, Data: []byte(data), Key: "k"}).Check(); err != nil {
				t.Errorf("Check(%s %s) = %v, want nil", action, data, err)
			}
		}
	}
	bad := map[string]struct {
		action Action
		data   string
		words  string
	}{
		"no data":                {Create, ``, "not a JSON object"},
		"null":                   {Create, `null`, "not a JSON object"},
		"a list":                 {Create, `[]`, "not a JSON object"},
		"cut off":                {Create, `{"name":"n1"`, "not a JSON object"},
		"two objects":            {Create, `{}{}`, "not a JSON object"},
		"no UTF-8":               {Delete, "{\"id\":1,\"x\":\"\xff\"}", "not UTF-8"},
		"too long":               {Delete, `{"id":1,"x":"` + strings.Repeat("x", MaxData) + `"}`, "16384 are allowed"},
		"no action":              {"", `{"id":1}`, `"" is not an action`},
		"an unknown action":      {"delete", `{"id":1}`, `"delete" is not an action`},
		"no name":                {Create, `{"host":"h","port":1}`, "CREATE must contain name"},
		"a null name":            {Create, `{"name":null,"host":"h","port":1}`, "not a name for a node"},
		"no host":                {Create, `{"name":"n1","port":1}`, "CREATE must contain host"},
		"no port":                {Create, `{"name":"n1","host":"h"}`, "CREATE must contain port"},
		"no id":                  {Update, `{"name":"n1","host":"h","port":1}`, "UPDATE must contain id"},
		"an id and no name":      {Update, `{"id":1,"host":"h","port":1}`, "UPDATE must contain name"},
		"nothing to delete":      {Delete, `{}`, "DELETE must contain id"},
		"id 0":                   {Delete, `{"id":0}`, "id must be the number"},
		"a null id":              {Delete, `{"id":null}`, "id must be the number"},
		"a negative id":          {Delete, `{"id":-1}`, "id must be the number"},
		"an id in quotes":        {Delete, `{"id":"1"}`, "id must be the number"},
		"an id in capitals":      {Delete, `{"ID":1}`, "DELETE must contain id"},
		"a huge id":              {Delete, `{"id":18446744073709551616}`, "id must be the number"},
		"a name of another type": {Create, `{"name":1,"host":"h","port":1}`, "name must be a string"},
		"a bad host":             {Create, `{"name":"n1","host":"h h","port":1}`, "is not a host"},
		"a port out of range":    {Create, `{"name":"n1","host":"h","port":65536}`, "is not a port"},
		"a null port":            {Create, `{"name":"n1","host":"h","port":null}`, `"null" is not a port`},
		"a bad uid":              {Create, `{"name":"n1","host":"h","port":1,"uid":"x"}`, "is not a uid"},
		"labels of another type": {action: Create, data: `{"name":"n1","host":"h","port":1,"labels":{"a":1}}`,
			words: "labels must be an object of strings"},
		"a bad label":          {Create, `{"name":"n1","host":"h","port":1,"labels":{"a b":""}}`, "not a name for a label"},
		"a label of bad bytes": {Create, `{"name":"n1","host":"h","port":1,"labels":{"a":"\ud800"}}`, "not UTF-8"},
		"maintenance for ever": {Create, `{"name":"n1","host":"h","port":1,"maintenance":"ever"}`,
			"the time at which it ends"},
		"a long reason": {Create, `{"name":"n1","host":"h","port":1,"reason":"` + strings.Repeat("x", MaxReason+1) + `"}`,
			"the reason has 256 bytes"},
		"ephemeral too short":  {Create, `{"name":"n1","host":"h","port":1,"ephemeral":"59s"}`, "from 1m to 8784h"},
		"ephemeral too long":   {Create, `{"name":"n1","host":"h","port":1,"ephemeral":"8784h1s"}`, "from 1m to 8784h"},
		"configured too often": {Create, withConfigured(MaxLabels + 2), "configured names 66 things: at most 65 are allowed"},
		"a cluster's bad name": {Update, `{"id":1,"name":"n1","host":"h","port":1,"cluster_name":"a b"}`,
			"not a name for a cluster"},
		"a long by":          {Delete, `{"id":1,"by":"` + strings.Repeat("x", MaxLabelValue+1) + `"}`, "by must be at most 255"},
		"by of another type": {Delete, `{"id":1,"by":1}`, "by must be a string"},
		"control characters": {Delete, `{"id":1,"at":"\u0000"}`, "no control characters"},
	}
	for name, c := range bad {
		t.Run(name, func(t *testing.T) {
			err := Edit{Action: c.action, Data: []byte(c.data)}.Check()
			if !errors.Is(err, ErrBadInput) || !strings.Contains(err.Error(), c.words) {
				t.Errorf("got %v", err)
			}
		})
	}
	for _, key := range []string{" ", "a b", "a\n", "ä", "\x00", strings.Repeat("x", MaxKey+1)} {
		if err := (Edit{Action: Delete, Data: []byte(`{"id":1}`), Key: key}).Check(); !errors.Is(err, ErrBadInput) {
			t.Errorf("the key %q: %v", key, err)
		}
	}
}

// withConfigured returns the data of an edit with n entries in "configured".
func withConfigured(n int) string {
	return `{"id":1,"name":"n1","host":"h","port":1,"configured":["ephemeral"` + strings.Repeat(`,"labels.a"`, n-1) + `]}`
}

func TestParsedEdit_WithKey(t *testing.T) {
	p, err := Edit{Action: Delete, Data: []byte(`{"id":1}`)}.Parse()
	testaid.NoError(t, err)
	p = p.WithKey("a")
	if p.Edit().Key != "a" {
		t.Errorf("the key is %q", p.Edit().Key)
	}
	p = p.WithKey("b")
	if p.Edit().Key != "a" {
		t.Errorf("a key became %q", p.Edit().Key)
	}
}

// If a change has no fingerprint, Made compares the edit with the change's data.
func TestParsedEdit_Made(t *testing.T) {
	was := Change{ID: 2, Action: Update, Data: `{"id":1,"name":"n1","host":"h","port":"7","labels":{"a":"b","c":"d"},` +
		`"by":"me","at":"now"}`}
	for name, test := range map[string]struct {
		action Action
		data   string
		want   bool
	}{
		"the same":             {Update, `{"id":1,"name":"n1","host":"h","port":"7"}`, true},
		"the port as a number": {Update, `{"id":1,"name":"n1","host":"h","port":7}`, true},
		"by another":           {Update, `{"id":1,"name":"n1","host":"h","port":7,"by":"you","at":"later"}`, true},
		"written otherwise":    {Update, `{"labels": {"c":"d", "a":"b"},"id":1,"name":"n1","host":"h","port":7}`, true},
		"what is empty":        {Update, `{"id":1,"name":"n1","host":"h","port":7,"reason":"","x":null,"y":{}}`, true},
		"a removal":            {Delete, `{"id":1}`, false},
		"another node":         {Update, `{"id":2,"name":"n1","host":"h","port":7}`, false},
		"another port":         {Update, `{"id":1,"name":"n1","host":"h","port":8}`, false},
		"other labels":         {Update, `{"id":1,"name":"n1","host":"h","port":7,"labels":{"a":"b"}}`, false},
		"one thing more":       {Update, `{"id":1,"name":"n1","host":"h","port":7,"reason":"disk"}`, false},
	} {
		p, err := Edit{Action: test.action, Data: []byte(test.data)}.Parse()
		testaid.NoError(t, err)
		if got := p.Made(was); got != test.want {
			t.Errorf("%s: Made = %t, want %t", name, got, test.want)
		}
		was := was
		was.Asked = p.fingerprint()
		if !p.Made(was) && test.action == Update {
			t.Errorf("%s: it did not make the change with its fingerprint", name)
		}
	}
}

// A CREATE matches its change, although only the change has a node id.
func TestParsedEdit_Made_create(t *testing.T) {
	p, err := Edit{Action: Create, Data: []byte(`{"name":"n1","host":"h","port":7}`)}.Parse()
	testaid.NoError(t, err)
	if !p.Made(Change{ID: 1, Action: Create, Data: `{"id":1,"name":"n1","host":"h","port":"7"}`}) {
		t.Error("it did not make the change")
	}
}

func TestParsedEdit_Stamped(t *testing.T) {
	at := time.Date(2026, 11, 23, 18, 0, 0, 0, time.FixedZone("", 3600))
	for data, want := range map[string]string{
		`{"id":1}`:                     `{"by":"me","at":"2026-11-23T17:00:00Z","id":1}`,
		`{"id":1,"by":"you"}`:          `{"by":"you","at":"2026-11-23T17:00:00Z","id":1}`,
		`{"id":1,"by":"you","at":"x"}`: `{"by":"you","at":"x","id":1}`,
	} {
		p, err := Edit{Action: Delete, Data: []byte(data)}.Parse()
		if err == nil {
			p, err = p.Stamped("me", at)
		}
		if err != nil || string(p.Edit().Data) != want {
			t.Errorf("%s: got %s, %v", data, p.Edit().Data, err)
		}
	}
	full := `{"id":1,"x":"` + strings.Repeat("x", MaxData-len(`{"id":1,"x":""}`)) + `"}`
	p, err := Edit{Action: Delete, Data: []byte(full)}.Parse()
	testaid.NoError(t, err)
	if _, err := p.Stamped("me", at); !errors.Is(err, ErrBadInput) {
		t.Errorf("data that is too large with its stamps: %v", err)
	}
}

// An edit that passes Check is either decided or refused with a Fault. Applying a decided change to another list gives
// the same nodes.
func FuzzEdit_Check(f *testing.F) {
	for _, data := range []string{
		`{"id":1}`, `{"name":"n1","host":"h","port":1}`,
		`{"id":1,"name":"n2","host":"::1","port":"7","labels":{"a":"b"},"x":{"y":null}}`,
		`{"id":1,"name":"n1","host":"h","port":1,"uid":null,"labels":null,"maintenance":""}`, `{"id":1,"id":2}`, `[]`, `{`,
		`{"x":"<\u2028>"}`, `{"id":1,"ID":2,"Name":"x","by":"\u0000"}`,
	} {
		for _, action := range []Action{Create, Update, Delete, "MOVE"} {
			f.Add(string(action), data, "k")
		}
	}
	f.Fuzz(func(t *testing.T, action, data, key string) {
		e := Edit{Action: Action(action), Data: []byte(data), Key: key}
		checked := e.Check()
		var fault *Fault
		if checked != nil && (!errors.As(checked, &fault) || fault.Code != ErrBadInput) {
			t.Fatalf("Check gives %v", checked)
		}
		one, other := NewList(), NewList()
		first := Edit{Action: Create, Data: []byte(`{"name":"n1","host":"h","port":1,"labels":{"a":"b"},"x":1}`)}
		a, b := one.Draft(), other.Draft()
		c, _, err := a.Decide(first, 1, 1)
		if err != nil || b.Apply(c) != nil {
			t.Fatal(err)
		}
		c, n, err := a.Decide(e, 2, 1)
		if err != nil {
			notAFault := checked == nil && !errors.As(err, &fault)
			if notAFault || a.State() != 1 {
				t.Fatalf("Decide gives %v at change %d", err, a.State())
			}
			return
		}
		if checked != nil {
			t.Fatalf("Check refuses with %v what is decided", checked)
		}
		if err := b.Apply(c); err != nil {
			t.Fatalf("%+v can't be applied: %v", c, err)
		}
		a.Commit()
		b.Commit()
		if got, want := fmt.Sprintf("%+v", other.Nodes()), fmt.Sprintf("%+v", one.Nodes()); got != want {
			t.Fatalf("the lists differ:\n%s\n%s", got, want)
		}
		again, _, _, err := c.Node()
		if err != nil || (action != string(Delete) && toJSON(t, again) != toJSON(t, n)) {
			t.Fatalf("the change says %+v, %v; Decide %+v", again, err, n)
		}
	})
}

func FuzzChange_Node(f *testing.F) {
	f.Add("UPDATE", `{"id":3,"name":"n1","host":"h","port":"1","x":1}`)
	f.Add("DELETE", `{"id":3}`)
	f.Add("CREATE", `{"id":0}`)
	f.Add("", "")
	f.Fuzz(func(t *testing.T, action, data string) {
		n, _, _, err := Change{ID: 5, Action: Action(action), Data: data}.Node()
		if err != nil {
			if !errors.Is(err, ErrBadInput) {
				t.Errorf("got %v", err)
			}
			return
		}
		validFields := CheckName(n.Name) == nil && CheckHost(n.Host) == nil && n.Port != 0
		needsFields := Action(action) != Delete
		if n.ID == 0 || n.Changed != 5 || (needsFields && !validFields) {
			t.Errorf("%s gives %+v", data, n)
		}
	})
}

func toJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	testaid.NoError(t, err)
	return string(b)
}

func TestParsedEdit_From(t *testing.T) {
	long := strings.Repeat("é", MaxLabelValue/2)
	for by, want := range map[string]string{
		"": "10.0.0.9", "me": "me from 10.0.0.9", "expiry": "expiry from 10.0.0.9",
		long: strings.Repeat("é", (MaxLabelValue-len(" from 10.0.0.9"))/2) + " from 10.0.0.9",
	} {
		p, err := Edit{Action: Delete, Data: fmt.Appendf(nil, `{"id":1,"by":%q}`, by)}.Parse()
		if err == nil {
			p, err = p.From("10.0.0.9").Stamped("10.0.0.9", time.Now())
		}
		testaid.NoError(t, err)
		if _, got, _, err := (Change{ID: 1, Action: Delete, Data: string(p.Edit().Data)}).Node(); err != nil || got != want {
			t.Errorf("%q: %q, %v, want %q", by, got, err, want)
		}
	}
}

// The canonical form must never change, because stored fingerprints depend on it.
func TestCanonical(t *testing.T) {
	for raw, want := range map[string]string{
		`"n1"`: `"n1"`, `-1.50e+3`: `-1.50e+3`, `null`: `null`, `"<\u0041\/ä"`: `"\u003cA/ä"`,
		`{"b":[1, "2"], "a":{"d":1.0,"c":true}}`: `{"a":{"c":true,"d":1.0},"b":[1,"2"]}`,
	} {
		if got := canonical(json.RawMessage(raw)); got != want {
			t.Errorf("%s becomes %s, want %s", raw, got, want)
		}
	}
}

// olderProgram decides edits like a program with format 1, which knows only some fields of a node. It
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
