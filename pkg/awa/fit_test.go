package awa

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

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
