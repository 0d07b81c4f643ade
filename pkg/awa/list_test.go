package awa

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// mustDecide adds edits, written as "CREATE {…}", to a draft. It fails the test if one is refused.
func mustDecide(t *testing.T, d *Draft, edits ...string) {
	t.Helper()
	for _, text := range edits {
		if err := tryEdit(d, text, ""); err != nil {
			t.Fatalf("edit %s: %v, want success", text, err)
		}
	}
}

func tryEdit(d *Draft, text, key string) error {
	action, data, _ := strings.Cut(text, " ")
	_, _, err := d.Decide(Edit{Action: Action(action), Data: []byte(data), Key: key}, d.State()+1, 1)
	return err
}

// listOf returns the list that results from the edits.
func listOf(t *testing.T, edits ...string) *List {
	t.Helper()
	l := NewList()
	d := l.Draft()
	mustDecide(t, d, edits...)
	d.Commit()
	return l
}

// summarize formats the nodes as "id:name@changed".
func summarize(l *List) string {
	var all []string
	for _, n := range l.Nodes() {
		all = append(all, fmt.Sprintf("%d:%s@%d", n.ID, n.Name, n.Changed))
	}
	return strings.Join(all, " ")
}

const (
	uid1 = "00000000000000000000000000000001"
	uid2 = "00000000000000000000000000000002"
)

func TestList_Decide(t *testing.T) {
	start := []string{
		`CREATE {"name":"n1","host":"h","port":1,"uid":"` + uid1 + `"}`,
		`CREATE {"name":"n2","host":"h","port":1,"uid":"` + uid2 + `"}`,
	}
	for name, c := range map[string]struct {
		edits []string
		want  string
	}{
		"create": {[]string{`CREATE {"name":"n3","host":"h","port":1}`}, "1:n1@1 2:n2@2 3:n3@3"},
		"a name that a delete freed": {[]string{`DELETE {"id":1}`, `CREATE {"name":"N1","host":"h","port":1}`},
			"2:n2@2 3:N1@4"},
		"a name that an update freed": {[]string{`UPDATE {"id":1,"name":"x","host":"h","port":1}`,
			`CREATE {"name":"n1","host":"h","port":1}`}, "1:x@3 2:n2@2 3:n1@4"},
		"its own name in capitals": {[]string{`UPDATE {"id":1,"name":"N1","host":"h","port":1}`}, "1:N1@3 2:n2@2"},
		"names that change places": {[]string{`UPDATE {"id":1,"name":"x","host":"h","port":1}`,
			`UPDATE {"id":2,"name":"n1","host":"h","port":1}`, `UPDATE {"id":1,"name":"n2","host":"h","port":1}`},
			"1:n2@5 2:n1@4"},
		"a uid that moves": {[]string{`UPDATE {"id":1,"name":"n1","host":"h","port":1,"uid":null}`,
			`UPDATE {"id":2,"name":"n2","host":"h","port":1,"uid":"` + uid1 + `"}`}, "1:n1@3 2:n2@4"},
		"created and deleted at once": {[]string{`CREATE {"name":"n3","host":"h","port":1}`, `DELETE {"id":3}`,
			`CREATE {"name":"n3","host":"h","port":1}`}, "1:n1@1 2:n2@2 4:n3@5"},
		"the same again is one change": {[]string{`UPDATE {"id":1,"name":"n1","host":"h","port":1}`}, "1:n1@3 2:n2@2"},
	} {
		t.Run(name, func(t *testing.T) {
			l := listOf(t, start...)
			d := l.Draft()
			mustDecide(t, d, c.edits...)
			if got := summarize(l); got != "1:n1@1 2:n2@2" || l.State() != 2 || l.Head().NextID != 3 {
				t.Errorf("the draft alone changes the list: %s", got)
			}
			changes := d.Changes()
			d.Commit()
			if got := summarize(l); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			// The indexes match the nodes: each name and uid is taken, and no stale entry is left.
			d = l.Draft()
			for _, n := range l.Nodes() {
				if err := tryEdit(d, fmt.Sprintf(`CREATE {"name":%q,"host":"h","port":1}`, strings.ToUpper(n.Name)),
					""); !errors.Is(err, ErrNameTaken) {
					t.Errorf("the name %s: %v", n.Name, err)
				}
				if n.UID == "" {
					continue
				}
				if err := tryEdit(d, fmt.Sprintf(`CREATE {"name":"other","host":"h","port":1,"uid":%q}`, n.UID),
					""); !errors.Is(err, ErrUIDTaken) {
					t.Errorf("the uid of %s: %v", n.Name, err)
				}
			}
			if len(l.names) != len(l.nodes) || len(l.uids) > len(l.nodes) {
				t.Errorf("%d nodes, %d names, %d uids", len(l.nodes), len(l.names), len(l.uids))
			}
			// Applying the changes to another list gives the same result.
			other := listOf(t, start...)
			d = other.Draft()
			for _, change := range changes {
				testaid.NoError(t, d.Apply(change))
			}
			d.Commit()
			if !reflect.DeepEqual(other, l) {
				t.Errorf("applied: %+v, decided: %+v", other, l)
			}
		})
	}
	for name, c := range map[string]struct {
		edit string
		code Code
	}{
		"a taken name":      {`CREATE {"name":"N1","host":"h","port":1}`, ErrNameTaken},
		"another's name":    {`UPDATE {"id":1,"name":"n2","host":"h","port":1}`, ErrNameTaken},
		"a taken uid":       {`CREATE {"name":"n3","host":"h","port":1,"uid":"` + uid1 + `"}`, ErrUIDTaken},
		"another's uid":     {`UPDATE {"id":1,"name":"n1","host":"h","port":1,"uid":"` + uid2 + `"}`, ErrUIDTaken},
		"an unknown node":   {`DELETE {"id":3}`, ErrUnknownNode},
		"an id in a create": {`CREATE {"id":3,"name":"n3","host":"h","port":1}`, ErrBadInput},
		"data that is too large": {`CREATE {"name":"n3","host":"h","port":1,"x":"` + strings.Repeat("<", 4000) + `"}`,
			ErrBadInput},
		"no action": {`MOVE {"id":1}`, ErrBadInput},
	} {
		t.Run(name, func(t *testing.T) {
			l := listOf(t, start...)
			d := l.Draft()
			if err := tryEdit(d, c.edit, "k"); !errors.Is(err, c.code) {
				t.Errorf("got %v", err)
			}
			if _, repeated := d.Repeated("k"); repeated || d.State() != 2 || d.Head().NextID != 3 || len(d.Changes()) != 0 {
				t.Error("a refused edit leaves a trace")
			}
		})
	}
}

// An edit conflicts with an earlier edit of the same batch.
func TestDraft_Decide_uidInBatch(t *testing.T) {
	d := NewList().Draft()
	mustDecide(t, d, `CREATE {"name":"n1","host":"h","port":1,"uid":"`+uid1+`"}`)
	if err := tryEdit(d, `CREATE {"name":"n2","host":"h","port":1,"uid":"`+uid1+`"}`, ""); !errors.Is(err, ErrUIDTaken) {
		t.Errorf("a uid that the edit before took: %v", err)
	}
}

// MaxData applies to the change's data, which has the node's id in addition to the edit's data.
func TestDraft_Decide_largest(t *testing.T) {
	edit := func(size int) string {
		return `CREATE {"name":"n1","host":"h","port":"1","x":"` + strings.Repeat("x", size) + `"}`
	}
	most := MaxData - len(`{"id":1,"name":"n1","host":"h","port":"1","x":""}`)
	if err := tryEdit(NewList().Draft(), edit(most), ""); err != nil {
		t.Error(err)
	}
	if err := tryEdit(NewList().Draft(), edit(most+1), ""); !errors.Is(err, ErrBadInput) {
		t.Errorf("a larger one: %v", err)
	}
}

func TestDraft_Touched(t *testing.T) {
	l := listOf(t, `CREATE {"name":"n1","host":"h","port":1}`, `CREATE {"name":"n2","host":"h","port":1}`,
		`CREATE {"name":"n3","host":"h","port":1}`)
	d := l.Draft()
	mustDecide(t, d, `DELETE {"id":3}`, `CREATE {"name":"n4","host":"h","port":1}`,
		`UPDATE {"id":1,"name":"x","host":"h","port":1}`)
	var got []string
	stop := errors.New("stop")
	err := d.Touched(func(id uint64, n *Node) error {
		if n == nil {
			got = append(got, fmt.Sprintf("%d gone", id))
			return nil
		}
		got = append(got, fmt.Sprintf("%d:%s@%d", id, n.Name, n.Changed))
		if id == 4 {
			return stop
		}
		return nil
	})
	if want := []string{"1:x@6", "3 gone", "4:n4@5"}; !reflect.DeepEqual(got, want) || err != stop {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestLoadList(t *testing.T) {
	l := listOf(t, `CREATE {"name":"n1","host":"h","port":1}`, `CREATE {"name":"n2","host":"h","port":1}`,
		`DELETE {"id":1}`)
	d := l.Draft()
	testaid.NoError(t, tryEdit(d, `CREATE {"name":"n1","host":"h","port":1}`, "k"))
	d.Commit()
	loaded, err := LoadList(4, Head{NextID: 4}, l.Nodes(), map[string]uint64{"k": 4})
	if err != nil || !reflect.DeepEqual(loaded, l) {
		t.Errorf("got %+v, %v, want %+v", loaded, err, l)
	}
	if empty, err := LoadList(0, Head{NextID: 1}, nil, nil); err != nil || !reflect.DeepEqual(empty, NewList()) {
		t.Errorf("got %+v, %v", empty, err)
	}
	n := func(id uint64, name string, changed uint64) Node { return Node{ID: id, Name: name, Changed: changed} }
	unregistered, err := LoadList(4, Head{NextID: 4}, []Node{n(1, "a", 1), n(3, "b", 4)}, nil)
	if err != nil {
		t.Fatalf("nodes without an agent: %v", err)
	}
	if node, ok := unregistered.Agent(""); ok {
		t.Errorf("%+v has no agent, and is returned as that of one", node)
	}
	for name, nodes := range map[string][]Node{
		"node 0":          {n(0, "a", 1)},
		"the next id":     {n(4, "a", 1)},
		"a later change":  {n(1, "a", 5)},
		"two of one name": {n(1, "a", 1), n(2, "A", 2)},
	} {
		if _, err := LoadList(4, Head{NextID: 4}, nodes, nil); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

// A key is remembered for exactly KeyWindow changes, regardless of when old keys are freed. The same is true for a list
// from LoadList.
func TestDraft_Repeated(t *testing.T) {
	testaid.Slow(t)
	l := NewList()
	keys := map[string]uint64{}
	const batch = KeyWindow/3 + 1
	apply := func(n int) {
		d := l.Draft()
		for range n {
			id := d.State() + 1
			c := Change{ID: id, Action: Update, Data: `{"id":1,"name":"n1","host":"h","port":"1"}`}
			if id == 1 {
				c.Action = Create
			}
			if id%1000 == 0 || id == 4*batch-KeyWindow { // that key expires exactly at the end of a batch
				c.Key = fmt.Sprint("k", id)
				keys[c.Key] = id
			}
			testaid.NoError(t, d.Apply(c))
		}
		d.Commit()
	}
	for l.State() < 5*KeyWindow {
		apply(batch)
		window := map[string]uint64{}
		for key, id := range keys {
			want := l.State()-id < KeyWindow
			if want {
				window[key] = id
			}
			got, repeated := l.Draft().Repeated(key)
			if repeated != want || (repeated && got != id) {
				t.Fatalf("at change %d, %s: got %d, %t", l.State(), key, got, repeated)
			}
		}
		loaded, err := LoadList(l.State(), l.Head(), l.Nodes(), window)
		testaid.NoError(t, err)
		for key, id := range keys {
			want := l.State()-id < KeyWindow
			got, repeated := loaded.Draft().Repeated(key)
			if repeated != want || (repeated && got != id) {
				t.Fatalf("loaded at change %d, %s: got %d, %t", l.State(), key, got, repeated)
			}
		}
	}
	if held := len(l.recent) + len(l.older); held > 4*KeyWindow/1000+10 {
		t.Errorf("%d keys are kept", held)
	}
	if _, repeated := l.Draft().Repeated(""); repeated {
		t.Error("edits without a key repeat each other")
	}
}

// An edit can require a specific change id.
func TestDraft_Decide_id(t *testing.T) {
	for id, want := range map[uint64]string{
		0: "", 3: "",
		2: "change 2 was made already with other data: read the list up to change 2 and ask for change 3",
		4: "change 4 does not follow change 2",
	} {
		l := listOf(t, `CREATE {"name":"n1","host":"h","port":1}`, `CREATE {"name":"n2","host":"h","port":1}`)
		c, _, err := l.Draft().Decide(Edit{Action: Delete, Data: []byte(`{"id":1,"by":"me"}`), ID: id}, 1, 1)
		if want == "" && (err != nil || c.ID != 3 || c.Data != `{"id":1,"by":"me"}` || c.Asked != "") {
			t.Errorf("asked for %d: got %+v, %v", id, c, err)
		}
		if want != "" && (err == nil || err.Error() != want) {
			t.Errorf("asked for %d: %v, want %s", id, err, want)
		}
	}
}

func TestDraft_Decide_ifChanged(t *testing.T) {
	l := listOf(t, `CREATE {"name":"n1","host":"h","port":1}`)
	remove := Edit{Action: Delete, Data: []byte(`{"id":1}`), IfChanged: 2}
	if _, _, err := l.Draft().Decide(remove, 1, 1); !errors.Is(err, ErrConflict) {
		t.Errorf("a node that was changed since: %v", err)
	}
	remove.IfChanged = 1
	if _, _, err := l.Draft().Decide(remove, 1, 1); err != nil {
		t.Error(err)
	}
}

func TestReplay(t *testing.T) {
	l := listOf(t, `CREATE {"name":"n1","host":"h","port":1}`, `DELETE {"id":1}`)
	first := Change{ID: 1, Action: Create, Data: `{"id":1,"name":"n1","host":"h","port":"1"}`}
	again, err := Replay([]Change{first, {ID: 2, Action: Delete, Data: `{"id":1}`}})
	if err != nil || !reflect.DeepEqual(again, l) {
		t.Errorf("got %+v, %v", again, err)
	}
	if _, err := Replay([]Change{first, first}); !errors.Is(err, ErrGap) {
		t.Errorf("a change that comes twice: %v", err)
	}
}

func TestHistory(t *testing.T) {
	first := NewHistory(History{})
	second := NewHistory(first)
	if first.Epoch != 1 || second.Epoch != 2 || first.ID == second.ID || len(first.ID) != 16 {
		t.Errorf("got %+v, %+v", first, second)
	}
	for _, h := range []History{{}, first, second} {
		if got, err := ParseHistory(h.String()); err != nil || got != h {
			t.Errorf("%q reads as %+v, %v", h, got, err)
		}
	}
	for _, s := range []string{"x", "1", "1-", "-a", "0-a", "+1-a", "1.0-a", "99999999999999999999-a",
		"1-" + strings.Repeat("a", 65)} {
		if h, err := ParseHistory(s); err == nil {
			t.Errorf("%q reads as %+v", s, h)
		}
	}
}

// largeList returns a list with the given number of nodes. The label values of each node total label bytes.
func largeList(t *testing.T, nodes, label int) *List {
	t.Helper()
	all := make([]Node, nodes)
	for i := range all {
		all[i] = Node{ID: uint64(i + 1), Name: fmt.Sprintf("n%d", i+1), Host: "h", Port: 1, UID: fmt.Sprintf("%032x", i+1),
			Changed: 1}
		if label > 0 {
			all[i].Labels = map[string]string{}
			for rest, k := label, 0; rest > 0; rest, k = rest-MaxLabelValue, k+1 {
				all[i].Labels[fmt.Sprint(k)] = strings.Repeat("x", min(rest, MaxLabelValue))
			}
		}
	}
	l, err := LoadList(1, Head{NextID: uint64(nodes + 1)}, all, map[string]uint64{"made": 1})
	testaid.NoError(t, err)
	return l
}

func TestList_Fits(t *testing.T) {
	const full, labels = "and at most 20000 are allowed: remove nodes", "is limited to 40 MB: remove labels or " +
		"nodes first"
	for name, test := range map[string]struct {
		nodes, label int
		action       Action
		data, want   string
		key          string
	}{
		"the last node":         {MaxNodes - 1, 0, Create, `{"name":"new","host":"h","port":1}`, "", ""},
		"one node more":         {MaxNodes, 0, Create, `{"name":"new","host":"h","port":1}`, full, ""},
		"an edit that was made": {MaxNodes, 0, Create, `{"name":"n7","host":"h","port":1}`, "", "made"},
		"a removal":             {MaxNodes + 1, 0, Delete, `{"id":7}`, "", ""},
		"a change":              {MaxNodes + 1, 0, Update, `{"id":7,"name":"n7","host":"other","port":1}`, "", ""},
		"a node, with labels":   {2600, 14_300, Create, `{"name":"new","host":"h","port":1,"labels":{"a":"b"}}`, labels, ""},
		"a label more": {2600, 14_600, Update, `{"id":7,"name":"n7","host":"h","port":1,"labels":{"a":"` +
			strings.Repeat("b", 255) + `"}}`, "", ""},
		"a maintenance":           {2700, 14_600, Update, `{"id":7,"name":"n7","host":"h","port":1,"reason":"disk"}`, "", ""},
		"a label on a small list": {3, 1000, Update, `{"id":2,"name":"n2","host":"h","port":1,"labels":{"a":"b"}}`, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Edit{Action: test.action, Data: json.RawMessage(test.data), Key: test.key}.Parse()
			testaid.NoError(t, err)
			err = largeList(t, test.nodes, test.label).Fits(p)
			unexpectedErr := test.want == "" && err != nil
			missingErr := test.want != "" && (!errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), test.want))
			if unexpectedErr || missingErr {
				t.Errorf("%v, want %q", err, test.want)
			}
		})
	}
}

// Removing a node or a label frees its room in the list.
func TestList_Fits_removed(t *testing.T) {
	l := largeList(t, MaxNodes, 0)
	before := l.weight
	d := l.Draft()
	for _, e := range []Edit{{Action: Delete, Data: json.RawMessage(`{"id":7}`)},
		{Action: Update, Data: json.RawMessage(`{"id":8,"name":"n8","host":"h","port":1,"labels":{"a":"b"}}`)},
		{Action: Update, Data: json.RawMessage(`{"id":8,"name":"n8","host":"h","port":1,"labels":null}`)}} {
		if _, _, err := d.Decide(e, 0, 0); err != nil {
			t.Fatal(err)
		}
		d.Commit()
		d = l.Draft()
	}
	if l.weight != before-bareWeight {
		t.Errorf("the weight was %d and is %d", before, l.weight)
	}
}

func TestNode_weighsWhatItsJSONAdds(t *testing.T) {
	n := Node{Labels: map[string]string{"a": `xx"\`}, Configured: []string{"ephemeral"}}.WithTCP([]Port{22})
	if got, want := n.weight()-bareWeight, len(`"a":"xx\"\\","ephemeral","tcp":["22"],`); got != want {
		t.Errorf("%d bytes, want %d", got, want)
	}
}
