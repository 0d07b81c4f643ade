package importer

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
)

func TestNewPlan_renamesWebsites(t *testing.T) {
	const before = "a,http://a/ b,http://b/ text,http://b/,Tea"
	for name, test := range map[string]struct{ source, rows, want string }{
		"a new name":            {"ours", "x,http://A b,http://b/ text,http://b/,Tea", "1:x 2:b 3:text"},
		"the old name is taken": {"ours", "a,http://new/ x,http://a/ b,http://b/", "1:x 2:b 4:a"},
		"a chain":               {"ours", "b,http://a/ c,http://b/", "1:b 2:c"},
		"one URL twice":         {"ours", "y,http://b/,Tea x,http://b/", "2:x 3:y"},
		"a new text too":        {"ours", "x,http://a/,Cake", "1:x"},
		"swapped names":         {"ours", "b,http://a/ a,http://b/", "1:a 2:b"},
		"a second row":          {"ours", "x,http://a/ a,http://a/,Cake", "1:a 4:x"},
		"a skipped row":         {"ours", "a,http://a/,,4O1 x,http://a/", "1:a 4:x"},
		"a name that can't be":  {"ours", "Bäcker,http://a/", "1:a"},
		"a new URL":             {"ours", "a,http://new/", "1:a"},
		"another source":        {"theirs", "x,http://a/", "1:a 2:b 3:text 4:x"},
	} {
		t.Run(name, func(t *testing.T) {
			const header = "name,url,contains,status "
			nodes := awa.NewList()
			importInto(t, nodes, Options{Source: "ours"}, listOf(t, header+before))
			flags := Options{Source: test.source, Prune: true}
			importInto(t, nodes, flags, listOf(t, header+test.rows))
			var got []string
			for _, n := range nodes.Nodes() {
				got = append(got, fmt.Sprint(n.ID, ":", n.Name))
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("the nodes are %s, want %s", got, test.want)
			}
			if again := importInto(t, nodes, flags, listOf(t, header+test.rows)).Edits(); len(again) > 0 {
				t.Errorf("a second import makes the edits %+v, want none", again)
			}
		})
	}
}

func TestNewPlan_aRenameNeedsNoRoom(t *testing.T) {
	var rows []string
	for i := range nodeedit.MaxWebsites {
		rows = append(rows, fmt.Sprintf("site%d,https://a.test/%[1]d", i))
	}
	nodes := awa.NewList()
	flags := Options{Source: "sites"}
	importInto(t, nodes, flags, listOf(t, strings.Join(rows, " ")))
	plan := importInto(t, nodes, flags, listOf(t, "new-"+strings.Join(rows, " ")))
	if len(plan.Edits()) != 1 || plan.Count(Change) != 1 {
		t.Errorf("the edits are %+v, want one change", plan.Edits())
	}
}
