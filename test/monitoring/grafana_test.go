package monitoring

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-json"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// dashboard holds the fields of the shipped Grafana dashboard that the tests use.
type dashboard struct {
	UID, Title string
	Panels     []dashboardPanel
	Templating struct {
		List []struct {
			Name, Type, Definition string
		}
	}
}

type dashboardPanel struct {
	ID          int
	Type, Title string
	Description string
	GridPos     struct{ X, Y, W, H int }
	Datasource  struct{ Type, UID string }
	Targets     []struct{ RefID, Expr string }
	Options     map[string]any
	FieldConfig struct {
		Defaults  fieldConfig
		Overrides []struct {
			Matcher    struct{ Options string }
			Properties []struct {
				ID    string
				Value json.RawMessage
			}
		}
	}
}

// readDashboard returns the dashboard for Prometheus.
func readDashboard(t *testing.T) dashboard {
	t.Helper()
	return readDashboardFile(t, "../../packaging/grafana/are-we-alive.json")
}

func readDashboardFile(t *testing.T, path string) dashboard {
	t.Helper()
	b, err := os.ReadFile(path)
	testaid.NoError(t, err)
	var d dashboard
	testaid.NoError(t, json.Unmarshal(b, &d))
	return d
}

// TestGrafana_metrics checks that the dashboard uses only metrics that agents export.
func TestGrafana_metrics(t *testing.T) {
	files, err := filepath.Glob("../../agent/web/metrics/*.go")
	testaid.NoError(t, err)
	var exported string
	for _, file := range files {
		exported += rig.FileText(t, file)
	}
	metric := regexp.MustCompile(`(awa_\w+)\{`)
	for _, p := range readDashboard(t).Panels {
		for _, q := range p.Targets {
			for _, found := range metric.FindAllStringSubmatch(q.Expr, -1) {
				if !strings.Contains(exported, `gauge("`+found[1]+`"`) {
					t.Errorf("%s uses %s, which no agent exports", p.Title, found[1])
				}
			}
		}
	}
}

// TestGrafana checks that the dashboard has unique ids, no overlapping panels, and a selectable
// data source.
func TestGrafana(t *testing.T) {
	d := readDashboard(t)
	if d.UID == "" || d.Title == "" || len(d.Panels) < 10 {
		t.Fatalf("it has %d panels: %+v", len(d.Panels), d)
	}
	ids := map[int]bool{}
	taken := map[[2]int]string{}
	for _, p := range d.Panels {
		if p.ID == 0 || ids[p.ID] || p.Title == "" || p.Description == "" || len(p.Targets) == 0 ||
			p.Datasource.UID != "${datasource}" {
			t.Errorf("the panel %+v is not complete, or not the only one of its id", p)
		}
		ids[p.ID] = true
		refs := map[string]bool{}
		for _, q := range p.Targets {
			if refs[q.RefID] || !strings.Contains(q.Expr, `awa_cluster="$cluster"`) {
				t.Errorf("the query %s of %s is not of the cluster alone: %s", q.RefID, p.Title, q.Expr)
			}
			refs[q.RefID] = true
		}
		at := p.GridPos
		if at.X < 0 || at.W < 1 || at.H < 1 || at.X+at.W > 24 {
			t.Errorf("the panel %s is at %+v", p.Title, at)
		}
		for x := at.X; x < at.X+at.W; x++ {
			for y := at.Y; y < at.Y+at.H; y++ {
				if other := taken[[2]int{x, y}]; other != "" {
					t.Fatalf("the panel %s lies on %s", p.Title, other)
				}
				taken[[2]int{x, y}] = p.Title
			}
		}
	}
	var names []string
	for _, v := range d.Templating.List {
		names = append(names, v.Name)
	}
	if got := strings.Join(names, " "); got != "datasource cluster agent" {
		t.Errorf("its variables are %s", got)
	}
}
