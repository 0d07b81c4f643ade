//go:build system

package monitoring

import (
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// envTelegraf has the path of Telegraf, which a host without a network can't build.
const envTelegraf = "AWA_TEST_TELEGRAF"

// TestRelease_twins records a network with our outputs and with their twins: Telegraf's ping input, and
// blackbox_exporter. What a twin records rightly, we must record too. Its log has the figures.
func TestRelease_twins(t *testing.T) {
	testaid.ReleaseOnly(t)
	t.Parallel()
	if os.Getenv(envTelegraf) == "" {
		os.Setenv(envTelegraf, buildTelegraf(t, "v1.39.0")) // a parallel test can't use t.Setenv
		t.Cleanup(func() { os.Unsetenv(envTelegraf) })
	}
	for name, acts := range map[string][]func(*twinSite){
		"quality":    {(*twinSite).playDelay, (*twinSite).playLoss},
		"congestion": {(*twinSite).playCongestion},
		"outages":    {(*twinSite).playBrokenPaths, (*twinSite).playDeath, (*twinSite).playCutOff},
	} {
		t.Run(name, func(t *testing.T) {
			if !rig.OwnHost(t, "prometheus", "prometheus-blackbox-exporter", "influxd", "nft") {
				return
			}
			s := newTwinSite(t, os.Getenv(envTelegraf))
			for _, act := range acts {
				s.awaitAllWell()
				act(s)
			}
		})
	}
}

func (s *twinSite) playDelay() {
	for _, node := range []string{"far1", twinDevice} {
		s.awaitRoundTrip(node, 0)
	}
	const delay = 50 * time.Millisecond
	undo := s.delay("far1", func() time.Duration { return delay })
	defer undo()
	began := time.Now()
	s.awaitRoundTrip("far1", delay)
	// A round trip is the median of the last minute, and Telegraf asks for it once in an interval.
	if took, most := time.Since(began), time.Minute+2*telegrafInterval; took > testaid.Stretch(most) {
		s.t.Errorf("the delay showed after %v, want at most %v", took, most)
	}
}

// awaitRoundTrip waits until each twin measures at least the delay, and we agree within 1 ms or 10 %. A twin's figure is
// its shortest of 30 s, because the others include the load of this machine.
func (s *twinSite) awaitRoundTrip(node string, delay time.Duration) {
	agree := func(ours, twin float64) bool {
		return twin >= float64(delay.Milliseconds()) && math.Abs(ours-twin) <= max(1, twin/10)
	}
	s.awaitFigures("round trip to "+node+" in ms", agree, figureQueries{
		influx:     `SELECT LAST(rtt) * 1000 FROM awa_node WHERE node = '` + node + `'`,
		ping:       `SELECT MIN(minimum_response_ms) FROM ping WHERE url = '` + node + `' AND time > now() - 30s`,
		prometheus: `1000 * awa_node_rtt_seconds{instance="web1", node="` + node + `"}`,
		blackbox:   `1000 * min_over_time((probe_icmp_duration_seconds{phase="rtt", node="` + node + `"} > 0)[30s:2s])`,
	})
}

// playCongestion fills the line to far1, except for a short pause in each cycle. Our lowest figure of a whole cycle
// must be near the twins' average of two cycles, so a pause must not hide the congestion.
func (s *twinSite) playCongestion() {
	const delay, cycle, pause = 300 * time.Millisecond, 35 * time.Second, 7 * time.Second
	began := time.Now()
	undo := s.delay("far1", func() time.Duration {
		if time.Since(began)%cycle < pause {
			return 0
		}
		return delay
	})
	defer undo()
	agree := func(ours, twin float64) bool {
		return twin >= float64(delay.Milliseconds())/2 && math.Abs(ours-twin) <= twin/2
	}
	s.awaitFigures("round trip on a congested line in ms", agree, figureQueries{
		influx:     `SELECT MIN(rtt) * 1000 FROM awa_node WHERE node = 'far1' AND time > now() - 35s`,
		ping:       `SELECT MEAN(average_response_ms) FROM ping WHERE url = 'far1' AND time > now() - 70s`,
		prometheus: `1000 * min_over_time(awa_node_rtt_seconds{instance="web1", node="far1"}[35s])`,
		blackbox:   `1000 * avg_over_time(probe_icmp_duration_seconds{phase="rtt", node="far1"}[70s])`,
	})
	s.awaitPrometheus(everDown, "node", "")
}

func (s *twinSite) playLoss() {
	const percent, tolerance = 20, 10 // a figure has only about a hundred samples
	undo := s.drop("db1", fmt.Sprint("numgen random mod 100 < ", percent))
	defer undo()
	agree := func(ours, twin float64) bool { return min(ours, twin) >= percent/2 && math.Abs(ours-twin) <= tolerance }
	s.awaitFigures("loss of db1 in percent", agree, figureQueries{
		influx:     `SELECT LAST(loss_percent) FROM awa_node WHERE node = 'db1'`,
		ping:       `SELECT MEAN(percent_packet_loss) FROM ping WHERE url = 'db1' AND time > now() - 2m`,
		prometheus: `100 * awa_node_packet_loss_ratio{instance="web1", node="db1"}`,
		blackbox:   `100 * (1 - avg_over_time(probe_success{node="db1"}[2m]))`,
	})
}

// playBrokenPaths breaks a path that the twins can't see, and then one that they record as a death.
func (s *twinSite) playBrokenPaths() {
	queries := guideQueries(s.t)
	undo := s.drop("db1", "ip saddr "+twinAddress("web2"))
	s.awaitInflux(queries[queryBrokenPaths], "db1 1, web2 1")
	s.awaitPrometheus(`max by (node) (awa_broken_path{peer="web2", label_team="db", peer_label_team="web"})`, "node", "db1=1")
	s.awaitPrometheus(`max_over_time(ALERTS{alertstate="firing"}[1h])`, "alertname", "AwaPathBroken=1")
	s.awaitTwinsMiss()
	undo()
	s.awaitAllWell()

	undo = s.drop("far1", "ip saddr "+twinAddress(twinMonitor))
	defer undo()
	s.awaitTwinsMiss("far1")
	s.awaitInflux(`SELECT LAST(broken_paths), alive FROM awa_node WHERE node = 'far1'`, " 1 1")
	s.awaitPrometheus(`max by (node) (awa_broken_path{peer="web1"})`, "node", "far1=1")
	s.awaitInflux(queries[queryPercent], "db1 100, far1 100, ups 100, web1 100, web2 100")
	s.awaitPrometheus(everDown, "node", "")
}

// everDown finds the nodes that any agent has recorded as down.
const everDown = `min by (node) (min_over_time(awa_node_alive[1h])) == 0`

func (s *twinSite) playDeath() {
	undo := s.drop("far1", "")
	s.agents["far1"].Kill()
	s.awaitTwinsMiss("far1")
	s.awaitInflux(guideQueries(s.t)[queryChanges], "far1 -1")
	s.awaitPrometheus(everDown, "node", "far1=0")
	s.awaitPrometheus(`ALERTS{alertstate="firing", label_team="far"}`, "alertname", "AwaNodeOffline=1")
	undo()
	s.agents["far1"].Start()
}

// playCutOff cuts off the monitor. The twins record the death of all other nodes, and we don't.
func (s *twinSite) playCutOff() {
	queries := guideQueries(s.t)
	undo := s.drop(twinMonitor, "")
	s.awaitTwinsMiss("db1", "far1", twinDevice, "web2")
	s.awaitPrometheus(`awa_cut_off`, "instance", "web1=1")
	// The partial intervals at both ends of a period can count as 20 s.
	lastMinute := strings.Replace(queries[queryNotRecorded], "30d", "1m", 1)
	s.awaitInflux(lastMinute, `db1 [4-7]0, far1 [4-7]0, ups [4-7]0, web1 [4-7]0, web2 [4-7]0`)
	undo()
	s.awaitAllWell()
	s.awaitInflux(queries[queryChanges], "far1 -1, far1 1")
	s.awaitInflux(queries[queryPercent], `db1 100, far1 \d\d(\.\d+)?, ups 100, web1 100, web2 100`)
	s.awaitPrometheus(everDown, "node", "far1=0( web1=0)?") // a scrape after the cut may get the others' view of it
}

// awaitAllWell waits until the newest records of all four sources have no fault.
func (s *twinSite) awaitAllWell() {
	s.awaitTwinsMiss()
	s.awaitInflux(`SELECT LAST(state), online FROM awa_cluster`, " 0 5")
	s.awaitPrometheus(`sum by (instance) (awa_node_online)`, "instance", "db1=5 web1=5 web2=5")
	s.awaitPrometheus(`awa_broken_path or ALERTS{alertstate="firing", severity!="info"}`, "__name__", "")
}

// awaitTwinsMiss waits until both twins record exactly these nodes as down. The names must be sorted.
func (s *twinSite) awaitTwinsMiss(nodes ...string) {
	var pings, probes []string
	for _, node := range nodes {
		pings = append(pings, " "+node+" 0")
		probes = append(probes, node+"=0")
	}
	s.awaitInflux(`SELECT COUNT(n) FROM (SELECT LAST(packets_received) AS n FROM ping GROUP BY url)`, " 5")
	s.awaitInflux(`SELECT url, n FROM (SELECT LAST(packets_received) AS n FROM ping GROUP BY url) WHERE n = 0`,
		strings.Join(pings, ", "))
	s.awaitPrometheus(`probe_success == 0`, "node", strings.Join(probes, " "))
}

// awaitInflux waits until a query's rows, with commas between them, match a pattern.
func (s *twinSite) awaitInflux(query, pattern string) {
	s.awaitResult(query, pattern, func() string { return strings.Join(s.db.query(s.t, query), ", ") })
}

// awaitPrometheus waits until the result of promQuery matches a pattern.
func (s *twinSite) awaitPrometheus(query, label, pattern string) {
	s.awaitResult(query, pattern, func() string { return promQuery(query, label) })
}

func (s *twinSite) awaitResult(query, pattern string, read func() string) {
	testaid.Await(s.t, 2*time.Minute, func() error {
		if got := read(); !matches(pattern, got) {
			return fmt.Errorf("%s\nfinds %q, want %q", query, got, pattern)
		}
		return nil
	})
}

// figureQueries ask for the same figure: ours and the twin's in InfluxDB, then ours and the twin's in Prometheus.
type figureQueries struct{ influx, ping, prometheus, blackbox string }

// awaitFigures waits until our figure agrees with the twin's in both databases, and logs them.
func (s *twinSite) awaitFigures(what string, agree func(ours, twin float64) bool, q figureQueries) {
	inInflux := func(query string) float64 { return numberIn(strings.Join(s.db.query(s.t, query), ",")) }
	began := time.Now()
	testaid.Await(s.t, 5*time.Minute, func() error {
		influx, ping := inInflux(q.influx), inInflux(q.ping)
		prometheus, blackbox := numberIn(promQuery(q.prometheus, "")), numberIn(promQuery(q.blackbox, ""))
		figures := fmt.Sprintf("%s: InfluxDB has %.2f beside ping's %.2f, Prometheus has %.2f beside blackbox's %.2f",
			what, influx, ping, prometheus, blackbox)
		if !agree(influx, ping) || !agree(prometheus, blackbox) {
			return errors.New(figures)
		}
		s.t.Logf("after %.0f s, %s", time.Since(began).Seconds(), figures)
		return nil
	})
}

// numberIn returns the value of a query's only row, or NaN, which agrees with nothing.
func numberIn(row string) float64 {
	n, err := strconv.ParseFloat(strings.TrimLeft(row, " ="), 64)
	if err != nil {
		return math.NaN()
	}
	return n
}
