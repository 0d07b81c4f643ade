package diagnosis

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestSurvey_maintenanceSoftensOnlyOtherSites(t *testing.T) {
	// n1 and db2 are under maintenance. web1 and web2 don't answer.
	for name, test := range map[string]struct {
		sites    [4]string
		softened []string
	}{
		"behind a line":                  {[4]string{"shop", "shop", "hq", "hq"}, []string{"web1", "web2"}},
		"one beside them":                {[4]string{"shop", "shop", "shop", "hq"}, []string{"web2"}},
		"one site":                       {sites: [4]string{"hq", "hq", "hq", "hq"}},
		"no sites":                       {},
		"the dead have no site":          {sites: [4]string{"hq", "hq", "", ""}},
		"the maintained have no site":    {sites: [4]string{"", "", "hq", "hq"}},
		"an agent of their site answers": {sites: [4]string{"shop", "hq", "hq", "hq"}},
	} {
		t.Run(name, func(t *testing.T) {
			st := statusOf(online("db2"), silent("web1"), silent("web2"))
			for i, site := range test.sites {
				st.Nodes[i].Node.Labels = map[string]string{awa.SiteLabel: site}
				if i < 2 {
					st.Nodes[i].Node.Maintenance = now.Add(time.Hour).Format(time.RFC3339)
				}
			}
			alarms := NewSurvey(st, Diagnose(st, now), Watch{Now: now}).Alarms
			var softened []string
			for _, f := range alarms {
				if f.Severity != awa.SeverityCritical {
					softened = append(softened, f.Name())
				}
			}
			if len(alarms) != 2 || !slices.Equal(softened, test.softened) {
				t.Errorf("of %d alarms, %q are softened; want 2 and %q", len(alarms), softened, test.softened)
			}
		})
	}
}
