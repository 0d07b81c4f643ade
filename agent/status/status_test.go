package status

import (
	"slices"
	"strings"
	"testing"

	"are-we-alive/agent/list/replica"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

type fixedList struct {
	nodes []awa.Node
	state uint64
}

func (l fixedList) Nodes() []awa.Node { return l.nodes }
func (l fixedList) State() uint64     { return l.state }

// The last sweep has waited in vain for change 3.
func TestStatus_afterASweepWithAnOldList(t *testing.T) {
	own := awa.Node{ID: 1, Changed: 1, Name: "web1", UID: "own"}
	db1 := awa.Node{ID: 2, Changed: 2, Name: "db1"}
	db2 := awa.Node{ID: 3, Changed: 3, Name: "db2"}
	sweep := watch.Result{
		Nodes: []awa.NodeStatus{{Node: own, Verdict: awa.Online}, {Node: db1, Verdict: awa.Online}},
		Lag:   diagnosis.Lag{Changes: 1, Agent: "db1", State: 3},
	}
	for name, c := range map[string]struct {
		list fixedList
		want string // in the text of OLD_LIST, or "" for no such code
	}{
		"the change is still missing": {fixedList{[]awa.Node{own, db1}, 2}, "is 1 change old"},
		"it has removed a node":       {fixedList{[]awa.Node{own}, 3}, ""},
		"it has added a node":         {fixedList{[]awa.Node{own, db1, db2}, 3}, "older than change 3 (of db2)"},
	} {
		s := Source{
			List: c.list,
			Own: func() diagnosis.Agent {
				return diagnosis.Agent{UID: own.UID, Status: awa.ClusterStatus{Agent: own.Name}}
			},
			Acknowledged: func() replica.Acknowledged { return replica.Acknowledged{} },
		}
		health := s.statusOf(sweep, s.Acknowledged()).Health
		got := ""
		if i := slices.IndexFunc(health, func(c awa.Condition) bool { return c.Code == awa.OldList }); i >= 0 {
			got = health[i].Text
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: OLD_LIST says %q, want %q", name, got, c.want)
		}
	}
}
