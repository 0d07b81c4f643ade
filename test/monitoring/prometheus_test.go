//go:build system

package monitoring

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// promFiles holds the shipped files.
var promFiles = filepath.Join("../..", "packaging", "prometheus")

// TestPrometheus_files checks the shipped files with promtool and runs the alerts' unit tests.
func TestPrometheus_files(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("promtool"); err != nil {
		testaid.Skip(t, "promtool is not installed: test/install-debian.sh prometheus")
	}
	rig.Must(t, "promtool", "check", "config", filepath.Join(promFiles, "are-we-alive.yml"))
	rig.Must(t, "promtool", "check", "rules", filepath.Join(promFiles, "are-we-alive.rules.yml"))
	rig.Must(t, "promtool", "test", "rules", "prometheus_rules.yml")
}

// TestPrometheus runs Prometheus with the shipped job and rules. The agent that supplies its
// targets dies and comes back, and then a scraped node is renamed.
func TestPrometheus(t *testing.T) {
	if !rig.OwnHost(t, "prometheus", "promtool") {
		return
	}
	s := rig.NewSite(t, "10.0.0", "web1 web2 db1")
	// A node that never answers, under maintenance, at an IPv6 address.
	s["web2"].MustRun("node add spare ::1 1")
	s["web2"].MustRun("node maintain spare --for 1h")
	for _, a := range s {
		a.AwaitOutput("/sd", "spare") // if Prometheus misses it at startup, it asks again only after 30 s
		cmd := exec.Command("promtool", "check", "metrics")
		cmd.Stdin = strings.NewReader(a.Read("/metrics"))
		rig.WantText(t, rig.OutputOf(t, cmd), "exit 0$")
	}
	startPrometheus(t)
	want := func(query, label, series string) {
		t.Helper()
		rig.AwaitText(t, func() string { return promQuery(query, label) }, rig.Exactly(series))
	}
	const up = `up{job="are-we-alive",awa_cluster=~"[0-9a-f]{32}"}`
	well := func() {
		want(up, "instance", "spare=0 web1=1 web2=1")
		want(`sum by (node) (awa_node_online)`, "node", "db1=2 spare=0 web1=2 web2=2")
		want(`count by (instance) (awa_node_online)`, "instance", "web1=4 web2=4")
		want(`ALERTS{alertstate="firing"}`, "alertname", "")
	}
	well()
	want(`count by (label_role) (awa_node_online)`, "label_role", "=2 db=2 web=4") // spare has no role
	rig.WantText(t, rig.ReadPage(promAPI+"targets?state=active"), `"scrapeUrl":"http://\[::1\]:25484/metrics"`)

	s["web1"].Kill()
	want(up, "instance", "spare=0 web1=0 web2=1")
	want(`sum by (node) (awa_node_online)`, "node", "db1=1 spare=0 web1=0 web2=1")
	want(`ALERTS{alertstate="firing"}`, "alertname", "AwaNodeOffline=1")
	want(`ALERTS{alertstate="firing"}`, "node", "web1=1")
	want(`ALERTS{alertstate="firing"}`, "label_role", "web=1")
	queryDashboard(t)

	s["web1"].Start()
	well()

	s["web2"].MustRun("node set spare --name spare2")
	want(`count by (alertname, instance) (ALERTS{alertname="AwaAgentNotScraped"})`, "instance", "spare=1")
}

// queryDashboard runs every dashboard query, substituting variables as Grafana does. Each must
// return data, unless its panel has a text for none; TestGrafana_queries covers those.
func queryDashboard(t *testing.T) {
	t.Helper()
	id, _, _ := strings.Cut(promQuery("up", "awa_cluster"), "=")
	values := dashboardVariables(id)
	d := readDashboard(t)
	var queries []string
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			if panel.FieldConfig.Defaults.NoValue == "" {
				queries = append(queries, values.Replace(target.Expr))
			}
		}
	}
	for _, v := range d.Templating.List { // label_values(SERIES, LABEL) is Grafana's
		if series, ok := strings.CutPrefix(v.Definition, "label_values("); ok {
			series, label, _ := strings.Cut(strings.TrimSuffix(series, ")"), ", ")
			queries = append(queries, fmt.Sprintf("count by (%s) (%s)", label, values.Replace(series)))
		}
	}
	offline := false
	for _, q := range queries {
		var found string
		testaid.Await(t, time.Minute, func() error { // a subquery has a value only every 30 s
			found = promQuery(q, "node")
			if found == "" || strings.HasPrefix(found, "failed") || strings.Contains(q, "$") {
				return fmt.Errorf("a query of the dashboard has an unknown variable, or finds nothing: %s\n%s", q, found)
			}
			return nil
		})
		offline = offline || strings.Contains(q, "awa_node_verdict") && strings.Contains(found, "web1=3")
	}
	if !offline {
		t.Error("no query says that web1 is offline")
	}
}

// startPrometheus starts Prometheus with the shipped job and rules, and the site's own intervals. Prometheus before
// 2.43 can't include a job, so the shipped file is appended to the site's lines.
func startPrometheus(t *testing.T) {
	t.Helper()
	rig.Write(t, "/etc/hosts", "10.0.0.1 web1\n10.0.0.2 web2\n") // which the job names
	rig.Install(t, filepath.Join(promFiles, "are-we-alive.rules.yml"), "/etc/rules.yml", "644")
	rig.Write(t, "/etc/prometheus.yml",
		"global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [rules.yml]\n"+
			rig.FileText(t, filepath.Join(promFiles, "are-we-alive.yml")))
	edit(t, "/etc/prometheus.yml", `\|db1`, "|spare") // so db1 is not scraped
	rig.StartServer(t, exec.Command("prometheus", "--config.file=/etc/prometheus.yml", "--storage.tsdb.path="+t.TempDir()))
}

const promAPI = "http://127.0.0.1:9090/api/v1/"

// promQuery returns a query's series, sorted, each as the given label's value, "=" and the sample. Errors start with
// "failed".
func promQuery(query, label string) string {
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any // the time, and the value as a text
		}
	}
	page := rig.ReadPage(promAPI + "query?query=" + url.QueryEscape(query))
	if json.Unmarshal([]byte(page), &struct{ Data any }{&data}) != nil {
		return "failed: " + page
	}
	var all []string
	for _, r := range data.Result {
		all = append(all, fmt.Sprint(r.Metric[label], "=", r.Value[1]))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}
