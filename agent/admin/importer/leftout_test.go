package importer

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestPlan_LeavesOut(t *testing.T) {
	const other = "name,ip,port,url,contains,from shop,,,https://a.test,Tea ups,127.0.2.3,161"
	for lines, note := range map[string]string{
		other:                               "",
		"shop,https://a.test ups,127.0.2.3": "",
		"shop,https://a.test/new":           "at another address",
		"name,url,contains shop,https://a.test,Cake": "left out ports or options of shop",
		"name,url,from shop,https://a.test,site=b":   "left out ports or options of shop",
		"name,url,rack shop,https://a.test,r1":       "left out labels of shop",
		"ups,127.0.2.3,162":                          "left out ports or options of ups",
	} {
		nodes := awa.NewList()
		importInto(t, nodes, Options{Source: "other"}, listOf(t, other))
		plan := importInto(t, nodes, Options{Source: "new"}, listOf(t, lines))
		if notes := strings.Join(plan.Notes(), "\n"); plan.LeavesOut() != (note != "") || !strings.Contains(notes, note) {
			t.Errorf("%s: LeavesOut is %v with the notes %q, want %q", lines, plan.LeavesOut(), notes, note)
		}
	}
}
