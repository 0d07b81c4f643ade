package importer

import (
	"strings"
	"testing"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestNewPlan_leavesWebsitesAlone(t *testing.T) {
	for name, test := range map[string]struct {
		rows    []string
		added   int
		skipped string
	}{
		"a server has its name":      {rows: []string{"WEB2 127.0.2.2"}, skipped: "WEB2: a website has that name"},
		"a server has its full name": {rows: []string{"web2.example.test web2.example.test"}, added: 1},
		"the list lacks it":          {},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := awa.NewList()
			site := map[string]any{"name": "web2", "host": "127.0.2.2", "port": 80, awa.KeyTCP: []int{80},
				awa.KeyHTTP: awa.Website{URL: "http://127.0.2.2/"}, awa.KeyImported: "prod"}
			testaid.NoError(t, apply(nodes, Edit{Action: awa.Create, Fields: site}))
			plan := importInto(t, nodes, Options{Source: "prod", Prune: true}, inventory.List{Servers: servers(test.rows...)})
			if len(plan.Steps()) != test.added || plan.Count(Add) != test.added {
				t.Errorf("the steps are %+v, want only %d to add", plan.Steps(), test.added)
			}
			skipped := strings.Join(plan.SkippedForWebsites(), "\n")
			if got, _, _ := strings.Cut(skipped, "."); got != test.skipped {
				t.Errorf("skipped %q, want %q", skipped, test.skipped)
			}
		})
	}
}
