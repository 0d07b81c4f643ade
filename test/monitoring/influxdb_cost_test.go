//go:build system

package monitoring

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// dashboardPeriod is the period that the dashboard opens with.
const dashboardPeriod = 24 * time.Hour

// TestRelease_dashboardCost logs the processor time that InfluxDB needs to refresh the dashboard, with a day of points
// from one Telegraf. It fails only if a query does, because the figures depend on the machine.
func TestRelease_dashboardCost(t *testing.T) {
	testaid.ReleaseOnly(t)
	const nodes, agents = 100, 50
	db := startInfluxDB(t)
	db.storeDay(t, "awa_cluster,cluster=c down=0i,broken_paths=0i,rtt_max=0.001", telegrafInterval)
	for n := range nodes {
		db.storeDay(t, fmt.Sprintf("awa_node,cluster=c,node=n%d alive=1i,alive_rank=2i,loss_percent=0", n), telegrafInterval)
	}
	t.Logf("%d nodes: %v", nodes, db.refreshCost(t))

	for from := range agents {
		for to := range agents {
			if from != to {
				db.storeDay(t, fmt.Sprintf("awa_path,cluster=c,from=n%d,to=n%d rtt=0.001", from, to), time.Minute)
			}
		}
	}
	t.Logf("%d nodes and the paths of %d agents: %v", nodes, agents, db.refreshCost(t))
}

// storeDay writes a point once for each interval of the last day.
func (db influxDB) storeDay(t *testing.T, point string, interval time.Duration) {
	t.Helper()
	var lines strings.Builder
	now := time.Now()
	for at := now.Add(-dashboardPeriod); at.Before(now); at = at.Add(interval) {
		fmt.Fprintln(&lines, point, at.Unix())
	}
	db.post(t, "/write?db=telegraf&precision=s", lines.String())
}

// refreshCost returns the lowest processor time of three refreshes, because InfluxDB may still be compacting its files.
func (db influxDB) refreshCost(t *testing.T) time.Duration {
	t.Helper()
	lowest := time.Duration(math.MaxInt64)
	for range 3 {
		before := db.processorTime(t)
		for _, p := range influxPanels(t) {
			db.query(t, p.defaultQuery(t))
		}
		lowest = min(lowest, db.processorTime(t)-before)
	}
	return lowest.Round(100 * time.Millisecond)
}

// defaultQuery returns the query that the panel sends when the dashboard is opened.
func (p influxPanel) defaultQuery(t *testing.T) string {
	t.Helper()
	const panelWidth = 1440 // without maxDataPoints, Grafana asks for one value for each pixel
	period, err := time.ParseDuration(cmp.Or(p.TimeFrom, dashboardPeriod.String()))
	testaid.NoError(t, err)
	step := period / time.Duration(cmp.Or(p.MaxDataPoints, panelWidth))
	return p.query(fmt.Sprintf("time >= now() - %dms AND time <= now()", period.Milliseconds()), step)
}

// processorTime returns the processor time that InfluxDB has used since its start.
func (db influxDB) processorTime(t *testing.T) time.Duration {
	t.Helper()
	metrics := rig.ReadPage(db.address + "/metrics")
	found := regexp.MustCompile(`(?m)^process_cpu_seconds_total (\S+)$`).FindStringSubmatch(metrics)
	if found == nil {
		t.Fatalf("InfluxDB's metrics lack its processor time:\n%s", metrics)
	}
	seconds, err := strconv.ParseFloat(found[1], 64)
	testaid.NoError(t, err)
	return time.Duration(seconds * float64(time.Second))
}
