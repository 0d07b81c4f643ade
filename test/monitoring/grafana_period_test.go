//go:build system

package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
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

// Three agents report on four nodes, which is a fiftieth of a site of 200, so Prometheus gets a fiftieth of its default
// limit of samples. The outage lasts for one scrape.
func TestGrafana_downtimeOfAnyPeriod(t *testing.T) {
	if !rig.OwnHost(t, "prometheus", "promtool") {
		return
	}
	const day, scrape, points = 86400, 288, 1400 // in seconds; Grafana asks for about one point for each pixel
	end := time.Now().Unix()/day*day - day
	outage := end - 10*scrape
	dir := t.TempDir()
	file, data, config := filepath.Join(dir, "samples"), filepath.Join(dir, "data"), filepath.Join(dir, "prometheus.yml")
	rig.Write(t, file, scrapesOf(end-14*day, end, scrape, outage))
	rig.Write(t, config, "{}")
	rig.Must(t, "promtool", "tsdb", "create-blocks-from", "openmetrics", "--max-block-duration=500h", file, data)
	rig.StartServer(t, exec.Command("prometheus", "--config.file="+config, "--storage.tsdb.path="+data,
		"--storage.tsdb.retention.time=1y", "--query.max-samples=1000000"))
	rig.AwaitText(t, func() string { return rig.ReadPage(promAPI + "query?query=1") }, "success")

	var expr string
	for _, p := range readDashboard(t).Panels {
		if p.Title == "Who was down when" {
			expr = p.Targets[0].Expr
		}
	}
	for _, period := range []int64{3600, day, 14 * day, 365 * day} {
		step := max(30, period/points)
		query := dashboardVariables("c").Replace(strings.ReplaceAll(expr, "$__interval", fmt.Sprint(step, "s")))
		steps := fmt.Sprintf("query_range?start=%d&end=%d&step=%d", end-period, end, step)
		page, err := rig.BodyOf(http.PostForm(promAPI+steps, url.Values{"query": {query}}))
		testaid.NoError(t, err)
		if got, want := barsOf(page), "db1=0,3 web1=0 web2=0 web3=0"; got != want {
			t.Errorf("%d s: got %q, want %q\n%.300s", period, got, want, page)
		}
	}
}

// scrapesOf returns a healthy cluster's samples in the OpenMetrics format. db1 is offline in the scrape at outage.
func scrapesOf(start, end, interval, outage int64) string {
	var text strings.Builder
	for _, agent := range []string{"web1", "web2", "web3"} {
		add := func(name, labels string, usual, inOutage bool) {
			value := map[bool]int{true: 1}
			for at := start; at <= end; at += interval {
				isSet := usual && at != outage || inOutage && at == outage
				fmt.Fprintf(&text, "%s{awa_cluster=\"c\",instance=%q%s} %d %d\n", name, agent, labels, value[isSet], at)
			}
		}
		add("awa_cut_off", "", false, false)
		add("awa_agent_info", fmt.Sprintf(",node=%q", agent), true, true)
		for _, name := range []string{"web1", "web2", "web3", "db1"} {
			node := fmt.Sprintf(",node=%q", name)
			add("awa_node_maintenance", node, false, false)
			add("awa_node_alive", node, true, name != "db1")
			add("awa_node_verdict", node+`,verdict="online"`, true, name != "db1")
			add("awa_node_verdict", node+`,verdict="offline"`, false, name == "db1")
			add("awa_node_verdict", node+`,verdict="unreachable"`, false, false)
			add("awa_node_verdict", node+`,verdict="mismatch"`, false, false)
		}
	}
	return text.String() + "# EOF\n"
}

// barsOf returns the different values of each node in the answer to a range query.
func barsOf(page []byte) string {
	var data struct {
		Result []struct {
			Metric map[string]string
			Values [][2]any // the time, and the value as a text
		}
	}
	if err := json.Unmarshal(page, &struct{ Data any }{&data}); err != nil {
		return err.Error()
	}
	var bars []string
	for _, r := range data.Result {
		var values []string
		for _, v := range r.Values {
			values = append(values, fmt.Sprint(v[1]))
		}
		slices.Sort(values)
		bars = append(bars, r.Metric["node"]+"="+strings.Join(slices.Compact(values), ","))
	}
	slices.Sort(bars)
	return strings.Join(bars, " ")
}
