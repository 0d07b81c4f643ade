//go:build system

package monitoring

import (
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// telegrafInterval is Telegraf's default interval, which the queries assume.
const telegrafInterval = 10 * time.Second

// The queries of the guide, in their order.
const (
	queryPercent = iota
	queryPercentOfOne
	queryNotRecorded
	queryCauses
	queryChanges
	queryMostDown
	queryBrokenPaths
	queryPaths
	queryRoundTrips
	queryCount
)

func guideQueries(t *testing.T) (queries []string) {
	t.Helper()
	guide := rig.FileText(t, "../../docs/telegraf.md")
	for _, found := range regexp.MustCompile("(?s)```sql\n(.*?)\n```").FindAllStringSubmatch(guide, -1) {
		queries = append(queries, found[1])
	}
	if len(queries) != queryCount {
		t.Fatalf("the guide has %d queries, want %d", len(queries), queryCount)
	}
	return queries
}

// lastHour returns the start of the previous hour. Checks that start then are in one hour, and in the past.
func lastHour() time.Time { return time.Now().Truncate(time.Hour).Add(-time.Hour) }

// TestInfluxDB writes check_awa's output to InfluxDB while a node dies and recovers, then runs the
// documented queries.
func TestInfluxDB(t *testing.T) {
	t.Parallel()
	db := startInfluxDB(t)
	c := rig.NewCluster(t, 3)
	a1, a3 := c.Agents[0], c.Agents[2]
	at := lastHour()
	record := func() { // as if each check came one interval after the last
		at = at.Add(telegrafInterval)
		lines := a1.Run("check_awa -o influx").Out
		db.post(t, "/write?db=telegraf", regexp.MustCompile(`(?m)\d+$`).ReplaceAllString(lines, fmt.Sprint(at.UnixNano())))
	}
	record()
	a3.Kill()
	record()
	record()
	a3.Start()
	c.AwaitNodes(3)
	record()

	queries := guideQueries(t)
	db.want(t, queries[queryPercent], `a1 100`, `a2 100`, `a3 50`)
	db.want(t, queries[queryCauses], `a3 offline the host answers, .*`, `a3 offline the host answers, .*`)
	db.want(t, queries[queryChanges], `a3 -1`, `a3 1`)
	db.want(t, queries[queryMostDown], ` 1`)
	db.want(t, queries[queryBrokenPaths])
	db.want(t, queries[queryRoundTrips], ` \d\S+ a\d`, ` \d\S+ a\d`, ` \d\S+ a\d`)
}

// want fails the test unless the rows of a query match the patterns.
func (db influxDB) want(t *testing.T, query string, patterns ...string) {
	t.Helper()
	rows := db.query(t, query)
	if !slices.EqualFunc(rows, patterns, func(row, pattern string) bool { return matches(pattern, row) }) {
		t.Errorf("%s\nfinds %q, want %q", query, rows, patterns)
	}
}

// influxDB is a running InfluxDB.
type influxDB struct{ address string }

// startInfluxDB starts InfluxDB with one database and with usage reporting off.
func startInfluxDB(t *testing.T) influxDB {
	t.Helper()
	influxd, err := exec.LookPath("influxd")
	if err != nil {
		testaid.Skip(t, "influxd is not installed: test/install-debian.sh influxdb")
	}
	address, dir := "127.0.0.1:"+rig.FreePort(t), t.TempDir()
	rig.StartServer(t, exec.Command("env", "INFLUXDB_REPORTING_DISABLED=true", "INFLUXDB_HTTP_BIND_ADDRESS="+address,
		"INFLUXDB_BIND_ADDRESS=127.0.0.1:0", "INFLUXDB_META_DIR="+filepath.Join(dir, "meta"),
		"INFLUXDB_DATA_DIR="+filepath.Join(dir, "data"), "INFLUXDB_DATA_WAL_DIR="+filepath.Join(dir, "wal"),
		"INFLUXDB_MONITOR_STORE_ENABLED=false", "INFLUXDB_CONFIG_PATH=/dev/null", influxd, "run"))
	db := influxDB{"http://" + address}
	rig.AwaitText(t, func() string { return rig.ReadPage(db.address + "/query?q=SHOW+DATABASES") }, "results")
	db.post(t, "/query?q="+url.QueryEscape("CREATE DATABASE telegraf"), "")
	return db
}

func (db influxDB) post(t *testing.T, path, body string) []byte {
	t.Helper()
	client := *rig.Client
	client.Timeout = 3 * time.Minute // a query over a whole day can be slow
	b, err := rig.BodyOf(client.Post(db.address+path, "text/plain", strings.NewReader(body)))
	testaid.NoError(t, err)
	return b
}

// query returns a query's rows, each as its tag and the values after the time.
func (db influxDB) query(t *testing.T, q string) (rows []string) {
	t.Helper()
	b := db.post(t, "/query?db=telegraf&q="+url.QueryEscape(q), "")
	var answer struct {
		Results []struct {
			Error  string
			Series []struct {
				Tags   map[string]string
				Values [][]any
			}
		}
	}
	if err := json.Unmarshal(b, &answer); err != nil || len(answer.Results) != 1 || answer.Results[0].Error != "" {
		t.Fatalf("query %s: %v, want one result without an error\n%s", q, err, b)
	}
	for _, s := range answer.Results[0].Series {
		for _, v := range s.Values {
			row := s.Tags["node"]
			for _, value := range v[1:] {
				row += " " + fmt.Sprint(value)
			}
			rows = append(rows, row)
		}
	}
	return rows
}
