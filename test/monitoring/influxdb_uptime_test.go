//go:build system

package monitoring

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// statusOf returns the status that the agent n1 or n2 has. view has a letter for each of the nodes n1, n2 and so on:
//
//	o  online
//	u  unreachable
//	x  silent
//	m  silent and under maintenance
//	b  online, with a broken path to n2
func statusOf(agent, view string, at time.Time) awa.ClusterStatus {
	st := awa.ClusterStatus{Cluster: "c", Agent: agent, Isolated: strings.Count(view, "x") == len(view)-1}
	for i, letter := range view {
		name := fmt.Sprint("n", i+1)
		n := awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: name, Host: name, UID: name}, Verdict: awa.Online}
		switch letter {
		case 'u':
			n.Verdict = awa.Unreachable
		case 'x':
			n.Verdict = awa.Offline
		case 'm':
			n.Verdict = awa.Offline
			n.Node.Maintenance = at.Add(time.Hour).Format(time.RFC3339)
		case 'b':
			n.BrokenPaths = []awa.BrokenPath{{Peer: "n2"}}
		}
		st.Nodes = append(st.Nodes, n)
	}
	return st
}

// store writes what Telegrafs on n1 and n2 collect, from start on. Each moment has their views (see statusOf), with
// a space between. "-" stands for a Telegraf that doesn't run.
func (db influxDB) store(t *testing.T, start time.Time, moments ...string) {
	t.Helper()
	var lines strings.Builder
	for i, moment := range moments {
		for j, view := range strings.Fields(moment) {
			if view == "-" {
				continue
			}
			at := start.Add(time.Duration(i)*telegrafInterval + time.Duration(j+1)*time.Millisecond)
			st := statusOf(fmt.Sprint("n", j+1), view, at)
			testaid.NoError(t, report.Influx(&lines, report.Evaluate(st, report.Selection{}, report.Rules{}, at)))
		}
	}
	db.post(t, "/write?db=telegraf", lines.String())
}

// influxPanel is a panel of the dashboard for InfluxDB.
type influxPanel struct {
	Title         string
	TimeFrom      string // replaces the dashboard's period
	MaxDataPoints int
	Targets       []struct{ Query string }
}

func influxPanels(t *testing.T) []influxPanel {
	t.Helper()
	var d struct{ Panels []influxPanel }
	text := rig.FileText(t, "../../packaging/grafana/are-we-alive-influxdb.json")
	testaid.NoError(t, json.Unmarshal([]byte(text), &d))
	return d.Panels
}

// query returns the panel's query for a time condition, with one value for each step.
func (p influxPanel) query(period string, step time.Duration) string {
	variables := strings.NewReplacer("$cluster", "c", "$timeFilter", period, "${telegraf_interval}", "10",
		"$__interval", fmt.Sprint(step.Milliseconds(), "ms"))
	return variables.Replace(p.Targets[0].Query)
}

// panelQueries returns the queries of the dashboard for InfluxDB by the titles of their panels, for a time condition.
func panelQueries(t *testing.T, period string) map[string]string {
	t.Helper()
	queries := map[string]string{}
	for _, p := range influxPanels(t) {
		queries[p.Title] = p.query(period, time.Hour)
	}
	return queries
}

// TestInfluxDB_uptime checks what the guide's queries and the dashboard count as downtime.
func TestInfluxDB_uptime(t *testing.T) {
	t.Parallel()
	db := startInfluxDB(t)
	start := lastHour()
	period := fmt.Sprintf("time >= %d AND time < %d", start.UnixNano(), start.Add(4*telegrafInterval).UnixNano())
	queries, panels := guideQueries(t), panelQueries(t, period)
	for name, test := range map[string]struct {
		moments                                 string // four, with commas between
		percent, changes, mostDown, notRecorded string // rows, with commas between
		timeline                                string // each node's worst state, if any was down
		panelNotRecorded                        string // seconds, if not 0
	}{
		"one bad link": {moments: "ooo,oou,oou,ooo", percent: "n1 100,n2 100,n3 100"},
		"maintenance":  {moments: "ooo,oom,oom,ooo", percent: "n1 100,n2 100,n3 100"},
		"Telegraf's server is cut off": {moments: "ooo,oxx,oxx,ooo", percent: "n1 100,n2 100,n3 100",
			notRecorded: "n1 20,n2 20,n3 20", panelNotRecorded: "20"},
		"Telegraf stops": {moments: "ooo,-,oox,oox", percent: "n1 100,n2 100,n3 33.3.*", changes: "n3 -1", mostDown: " 1",
			notRecorded: "n1 10,n2 10,n3 10", panelNotRecorded: "10", timeline: "n1 1,n2 1,n3 0"},
		"a death in a pair": {moments: "oo,ox,ox,oo", percent: "n1 100,n2 50", changes: "n2 -1,n2 1", mostDown: " 1",
			timeline: "n1 1,n2 0"},
		"one of two Telegrafs has a bad link": {moments: "ooo ooo,oou ooo,oou ooo,ooo ooo", percent: "n1 100,n2 100,n3 100"},
		"two Telegrafs see a death": {moments: "ooo ooo,oox oox,ooo -,ooo -", percent: "n1 100,n2 100,n3 75",
			changes: "n3 -1,n3 1", mostDown: " 1", timeline: "n1 1,n2 1,n3 0"},
		"one of two Telegrafs is cut off": {moments: "ooo ooo,oxx xoo,oxx xoo,ooo ooo", percent: "n1 50,n2 100,n3 100",
			changes: "n1 -1,n1 1", mostDown: " 1", timeline: "n1 0,n2 1,n3 1"},
		"a Telegraf can't vouch for its own server": {moments: "oooo oooo,oxxo xoox,oooo oooo,oooo oooo",
			percent: "n1 75,n2 75,n3 100,n4 100", changes: "n1 -1,n1 1,n2 -1,n2 1", mostDown: " 2",
			timeline: "n1 0,n2 0,n3 1,n4 1"},
		"the server of one Telegraf dies": {moments: "ooo ooo,ooo ooo,- xoo,- xoo", percent: "n1 50,n2 100,n3 100",
			changes: "n1 -1", mostDown: " 1", timeline: "n1 0,n2 1,n3 1"},
	} {
		t.Run(name, func(t *testing.T) {
			db.post(t, "/query?db=telegraf&q=DELETE+FROM+/awa_/", "")
			db.store(t, start, strings.Split(test.moments, ",")...)
			want := func(query, rows string) {
				t.Helper()
				db.want(t, query, strings.FieldsFunc(rows, func(r rune) bool { return r == ',' })...)
			}
			want(queries[queryPercent], test.percent)
			if hasOneTelegraf := !strings.Contains(test.moments, " "); hasOneTelegraf {
				want(queries[queryPercentOfOne], test.percent)
			}
			want(panels["Availability"], test.percent)
			want(panels["Who was down when"], cmp.Or(test.timeline, "n1 1,n2 1,n3 1"))
			want(queries[queryChanges], test.changes)
			want(queries[queryMostDown], test.mostDown)
			want(strings.Replace(queries[queryNotRecorded], "time > now() - 30d", period, 1), test.notRecorded)
			want(panels["Not recorded"], " "+cmp.Or(test.panelNotRecorded, "0"))
		})
	}
}

// TestInfluxDB_panels runs the guide's queries about paths, and each query of the dashboard.
func TestInfluxDB_panels(t *testing.T) {
	t.Parallel()
	db := startInfluxDB(t)
	start := time.Now().Truncate(telegrafInterval).Add(-telegrafInterval)
	db.store(t, start, "oobx")
	db.post(t, "/write?db=telegraf", fmt.Sprint("awa_path,cluster=c,from=n1,to=n2 rtt=0.25,loss_percent=6 ", start.UnixNano()))
	db.post(t, "/write?db=telegraf", fmt.Sprint("awa_node,cluster=c,node=n3 loss_percent=5 ", start.UnixNano()))
	db.post(t, "/write?db=telegraf", fmt.Sprint("awa_cluster,cluster=c rtt_max=0.5 ", start.UnixNano()))
	db.want(t, guideQueries(t)[queryBrokenPaths], "n2 1", "n3 1")
	db.want(t, guideQueries(t)[queryPaths], " 0.25 6")

	want := map[string][]string{
		"Down":               {" 1"},
		"Broken paths":       {" 1"},
		"Who was down when":  {"n1 1", "n2 1", "n3 1", "n4 0"},
		"Availability":       {"n1 100", "n2 100", "n3 100", "n4 0"},
		"Paths that broke":   {"n3 .*between n2 and n3.*"},
		"Not recorded":       {" 0"},
		"Longest round trip": {" 0.5"},
		"Round trips":        {" 0.25"},
		"Packet loss":        {"n3 5"},
	}
	period := fmt.Sprintf("time >= %d AND time < %d", start.UnixNano(), start.Add(telegrafInterval).UnixNano())
	for title, query := range panelQueries(t, period) {
		db.want(t, query, want[title]...)
	}
}

// A tile that ignores the dashboard's period has data between two checks, and loses it soon after the last one.
func TestInfluxDB_tilesFollowTheInterval(t *testing.T) {
	t.Parallel()
	db := startInfluxDB(t)
	for _, test := range []struct {
		interval, age time.Duration
		want          []string
	}{
		{10 * time.Second, 20 * time.Second, []string{" 0"}},
		{10 * time.Second, 65 * time.Second, nil},
		{5 * time.Minute, 6 * time.Minute, []string{" 0"}},
		{5 * time.Minute, 11 * time.Minute, nil},
	} {
		db.post(t, "/query?db=telegraf&q=DELETE+FROM+/awa_/", "")
		db.store(t, time.Now().Add(-test.age), "ooo")
		variables := strings.NewReplacer("$cluster", "c", "${telegraf_interval}", fmt.Sprint(test.interval.Seconds()))
		for _, p := range influxPanels(t) {
			if query := p.Targets[0].Query; !strings.Contains(query, "$timeFilter") {
				db.want(t, variables.Replace(query), test.want...)
			}
		}
	}
}
