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

	"github.com/goccy/go-json"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestInfluxDB writes check_awa's output to InfluxDB while a node dies and recovers, then runs the
// documented queries.
func TestInfluxDB(t *testing.T) {
	t.Parallel()
	db := startInfluxDB(t)
	c := rig.NewCluster(t, 3)
	a1, a3 := c.Agents[0], c.Agents[2]
	record := func() { db.post(t, "/write?db=telegraf", a1.Run("check_awa -o influx").Out) }
	record()
	a3.Kill()
	record()
	record()
	a3.Start()
	c.AwaitNodes(3)
	record()

	guide := rig.FileText(t, "../../docs/telegraf.md")
	queries := regexp.MustCompile("(?s)```sql\n(.*?)\n```").FindAllStringSubmatch(guide, -1)
	want := [][]string{ // each row's tag, and the values after the time
		{`a3 offline the host answers, .*`, `a3 offline the host answers, .*`},
		{`a3 -1`, `a3 1`},
		{`a1 100`, `a2 100`, `a3 50`},
		{` 1`},
		{` 0\.\d+ a\d`, ` 0\.\d+ a\d`, ` 0\.\d+ a\d`},
	}
	if len(queries) != len(want) {
		t.Fatalf("the document has %d queries", len(queries))
	}
	for i, q := range queries {
		rows := db.query(t, q[1])
		if !slices.EqualFunc(rows, want[i], func(row, want string) bool { return matches(want, row) }) {
			t.Errorf("%s\nfinds %q, want %q", q[1], rows, want[i])
		}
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
	b, err := rig.BodyOf(rig.Client.Post(db.address+path, "text/plain", strings.NewReader(body)))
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
