//go:build system

package monitoring

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/influxdata/line-protocol/v2/lineprotocol"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// telegrafs maps the tested Telegraf versions to their shipped files. The command syntax changed in
// 1.39.
var telegrafs = map[string][]string{
	"v1.37.2": {"check_awa-influx-before-1.39.conf", "check_awa-nagios-before-1.39.conf"},
	"v1.39.0": {"check_awa-influx.conf", "check_awa-nagios.conf"},
}

// telegrafHost is what Telegraf calls the host it runs on.
const telegrafHost = "monitor"

// TestRelease_telegraf runs Telegraf with the shipped files against a cluster with a key, while an
// agent dies and comes back. Telegraf's file output must match check_awa's.
func TestRelease_telegraf(t *testing.T) {
	testaid.ReleaseOnly(t)
	t.Parallel()
	for version, files := range telegrafs {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			bin := buildTelegraf(t, version)
			key := program.NewKey(t)
			agents := rig.NewHealthyCluster(t, key, 3, "--label", "role=web").Agents
			setSites(agents[0])
			site := checkSite{agents: agents[0].Addr() + "," + agents[1].Addr() + "," + agents[2].Addr(), key: key + ".check"}
			rig.Must(t, program.Path("awa-agent"), "key", "new-check", "--key-file", key, site.key)
			tg := startTelegraf(t, bin, site, files)

			tg.await(t, site, 0, `AWA OK - 3 nodes online`)
			tg.awaitPaths(t)
			// Kill the first agent asked. The output then shows the next agent's view.
			agents[0].Kill()
			tg.await(t, site, 2,
				"AWA CRITICAL - "+say.AgentDown.Plugin("a1")+`(\. `+say.ReadOnly()+`)? \(2 of 3 online\)`)
			agents[0].Start()
			tg.await(t, site, 0, `AWA OK - 3 nodes online`)
			tg.checkTimes(t)
		})
	}
}

// setSites puts a1 and a2 on one site, and a3 on another.
func setSites(a *rig.Agent) {
	a.MustRun("node set a1 --label site=fra")
	a.MustRun("node set a2 --label site=fra")
	a.MustRun("node set a3 --label site=nyc")
}

// buildTelegraf builds a Telegraf version with only the plugins that the tests need.
func buildTelegraf(t *testing.T, version string) string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "install",
		"-tags", "custom,inputs.exec,inputs.ping,outputs.file,outputs.influxdb,parsers.influx,parsers.nagios,serializers.influx",
		"github.com/influxdata/telegraf/cmd/telegraf@"+version)
	cmd.Env = append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		testaid.Skip(t, "Telegraf ", version, " can't be built: ", err, "\n", string(out))
	}
	return filepath.Join(dir, "telegraf")
}

// checkSite holds the site-specific settings.
type checkSite struct{ agents, key string }

// telegraf is a running Telegraf.
type telegraf struct {
	began  time.Time
	record string // the file it writes
}

// startTelegraf starts Telegraf with the shipped files, plus a site file that sets the interval and
// the output.
func startTelegraf(t *testing.T, bin string, site checkSite, files []string) *telegraf {
	t.Helper()
	dir := t.TempDir()
	tg := &telegraf{began: time.Now(), record: filepath.Join(dir, "metrics.out")}
	own := filepath.Join(dir, "telegraf.conf")
	rig.Write(t, own, fmt.Sprintf(`
[agent]
  interval = "500ms"
  round_interval = false
  flush_interval = "100ms"
  hostname = %q
[[outputs.file]]
  files = [%q]
  data_format = "influx"
`, telegrafHost, tg.record))
	args := []string{"--config", own}
	for _, f := range files {
		args = append(args, "--config", filepath.Join("../..", "packaging", "telegraf", f))
	}
	cmd := exec.Command(bin, args...)
	cmd.Env = program.Environment("PATH="+os.Getenv(program.EnvBin), "AWA_AGENTS="+site.agents, "AWA_CHECK_KEY="+site.key)
	log, _ := rig.StartServer(t, cmd)
	t.Cleanup(func() { rig.WantText(t, log.String(), "! E! |DeprecationWarning") })
	return tg
}

// await waits until Telegraf's latest points, in both formats, match check_awa's output with the
// given exit code and text.
func (tg *telegraf) await(t *testing.T, site checkSite, code int, text string) {
	t.Helper()
	args := []string{"-H", site.agents, "-k", site.key}
	testaid.Await(t, 30*time.Second, func() error {
		influx := program.Run(t, "check_awa", append(args, "-o", "influx", "--ignore-planned")...)
		plugin := program.Run(t, "check_awa", args...)
		line, _, _ := strings.Cut(plugin.Out, " | ")
		if plugin.Code != code || !regexp.MustCompile(`\A(?:`+text+`)\z`).MatchString(line) {
			return fmt.Errorf("check_awa says %d %s", plugin.Code, plugin.Out)
		}
		recorded, err := tg.points()
		if err != nil {
			return err
		}
		if err := compareInflux(recorded, influx.Out); err != nil {
			return err
		}
		return compareNagios(recorded, plugin)
	})
}

// awaitPaths waits for the measurements of --mesh, which are collected once a minute.
func (tg *telegraf) awaitPaths(t *testing.T) {
	t.Helper()
	testaid.Await(t, 90*time.Second, func() error {
		recorded, err := tg.points()
		for _, name := range []string{"awa_mesh", "awa_path", "awa_line"} {
			if err == nil && len(newest(recorded, name, "")) == 0 {
				return fmt.Errorf("the record lacks %s", name)
			}
		}
		return err
	})
}

// point is a line of the Influx line protocol.
type point struct {
	name   string
	tags   map[string]string
	fields map[string]any
	at     time.Time
}

// points reads Telegraf's record, up to the last whole line.
func (tg *telegraf) points() ([]point, error) {
	b, err := os.ReadFile(tg.record)
	if err != nil {
		return nil, err
	}
	return decodePoints(b[:bytes.LastIndexByte(b, '\n')+1])
}

func decodePoints(b []byte) ([]point, error) {
	var all []point
	for d := lineprotocol.NewDecoderWithBytes(b); d.Next(); {
		name, err := d.Measurement()
		if err != nil {
			return nil, err
		}
		p := point{name: string(name), tags: map[string]string{}, fields: map[string]any{}}
		for {
			key, value, err := d.NextTag()
			if err != nil {
				return nil, err
			}
			if key == nil {
				break
			}
			p.tags[string(key)] = string(value)
		}
		for {
			key, value, err := d.NextField()
			if err != nil {
				return nil, err
			}
			if key == nil {
				break
			}
			p.fields[string(key)] = value.Interface()
		}
		if p.at, err = d.Time(lineprotocol.Nanosecond, time.Time{}); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// newest returns a measurement's latest points, keyed by the value of a tag.
func newest(all []point, name, tag string) map[string]point {
	found := map[string]point{}
	var at time.Time
	for _, p := range all {
		if p.name != name || p.at.Before(at) {
			continue
		}
		if p.at.After(at) {
			clear(found)
			at = p.at
		}
		found[p.tags[tag]] = p
	}
	return found
}

// compareInflux compares the latest recorded awa_cluster and awa_node points, including tags and
// fields, with check_awa's output. Float fields are measurements, which vary between sweeps.
func compareInflux(recorded []point, printed string) error {
	own, err := decodePoints([]byte(printed))
	if err != nil {
		return err
	}
	if n := strings.Count(printed, "\n"); len(own) != n || n != 4+strings.Count(printed, "awa_health,") {
		return fmt.Errorf("check_awa printed %d lines, of which %d are points:\n%s", n, len(own), printed)
	}
	clusters, nodes := newest(recorded, "awa_cluster", ""), newest(recorded, "awa_node", "node")
	if len(clusters) != 1 || len(nodes) != 3 {
		return fmt.Errorf("the newest in the record are %d clusters and %d nodes", len(clusters), len(nodes))
	}
	for _, want := range own {
		if want.name == "awa_health" { // it comes and goes with the voters
			continue
		}
		got := clusters[""]
		if want.name == "awa_node" {
			got = nodes[want.tags["node"]]
		} else {
			want.tags["host"] = telegrafHost // Telegraf adds this tag if it is missing
		}
		if !got.at.Equal(clusters[""].at) {
			return fmt.Errorf("in the record %v has another time than the cluster %v", got, clusters[""])
		}
		if !maps.Equal(got.tags, want.tags) {
			return fmt.Errorf("the record has the tags %v, want %v", got.tags, want.tags)
		}
		if !maps.EqualFunc(got.fields, want.fields, equalIgnoringFloats) {
			return fmt.Errorf("the record has of %v\n%v, want\n%v", want.tags, got.fields, want.fields)
		}
	}
	if role := nodes["a1"].tags["role"]; role != "web" {
		return fmt.Errorf("the label role of a1 is recorded as %q", role)
	}
	return nil
}

// equalIgnoringFloats reports whether two fields are equal. Any two floats count as equal.
func equalIgnoringFloats(a, b any) bool {
	_, measured := a.(float64)
	_, both := b.(float64)
	return measured && both || a == b
}

// pluginValue is a value of perfdata whose thresholds are plain numbers.
var pluginValue = regexp.MustCompile(`^([a-z_]+)=([0-9.]+)([s%]?);([0-9.]*);([0-9.]*);(0)(?:;([0-9.]*))?$`)

// compareNagios compares the latest recorded nagios_state and nagios points with check_awa's plugin
// output.
func compareNagios(recorded []point, plugin program.Result) error {
	states := newest(recorded, "nagios_state", "")
	text, perfdata, _ := strings.Cut(strings.TrimSpace(plugin.Out), " | ")
	fields := map[string]any{"state": int64(plugin.Code), "service_output": text}
	if got := states[""]; !maps.Equal(got.fields, fields) || got.tags["check"] != "awa" {
		return fmt.Errorf("the record has %v, want %v", got, fields)
	}
	values := newest(recorded, "nagios", "perfdata")
	var labels []string
	for v := range strings.FieldsSeq(perfdata) {
		m := pluginValue.FindStringSubmatch(v)
		if m == nil {
			return fmt.Errorf("%q is not perfdata as it should be", v)
		}
		labels = append(labels, m[1])
		got := values[m[1]]
		if got.tags["unit"] != m[3] || got.tags["check"] != "awa" {
			return fmt.Errorf("the record has %v for %q", got, v)
		}
		want := map[string]any{}
		number := func(field, s string) {
			if f, err := strconv.ParseFloat(s, 64); err == nil {
				want[field] = f
			}
		}
		number("value", m[2])
		if number("warning_gt", m[4]); m[4] != "" {
			want["warning_lt"] = 0.
		}
		if number("critical_gt", m[5]); m[5] != "" {
			want["critical_lt"] = 0.
		}
		number("min", m[6])
		number("max", m[7])
		if m[3] == "s" { // times vary between runs
			want["value"] = got.fields["value"]
		}
		if !maps.Equal(got.fields, want) {
			return fmt.Errorf("the record has %v for %q, want %v", got.fields, v, want)
		}
	}
	if got := slices.Sorted(maps.Keys(values)); !slices.Equal(got, slices.Sorted(slices.Values(labels))) {
		return fmt.Errorf("the record has the values %v, want %v", got, labels)
	}
	return nil
}

// checkTimes asserts that check_awa's times have come through in nanoseconds.
func (tg *telegraf) checkTimes(t *testing.T) {
	t.Helper()
	points, err := tg.points()
	testaid.NoError(t, err)
	rounded := true
	for _, p := range points {
		if p.at.Before(tg.began) || p.at.After(time.Now()) {
			t.Errorf("%v has a time out of the test's", p)
		}
		if strings.HasPrefix(p.name, "awa_") && p.at.Nanosecond()%1000 != 0 {
			rounded = false
		}
	}
	if rounded {
		t.Error("the times of the sweeps are rounded")
	}
}
