//go:build system

package causes

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

// TestCauses_allStatesAgree compares the exit code of each cause with Influx's state, the page, /check and the shipped
// Prometheus rules: without maintenance, with the nodes of the problem under maintenance, and with all nodes.
func TestCauses_allStatesAgree(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		testaid.Skip(t, "promtool is not installed: test/install-debian.sh prometheus")
	}
	useNameServer(t)
	initLibraries()
	for _, f := range failures() {
		t.Run(string(f.cause), func(t *testing.T) {
			var tests []object
			simulate(t, func(t *testing.T) {
				o := trigger(t, f)
				st := o.status()
				concerned := findingWith(t, st, o.now(), f.cause).Concerned()
				for name, nodes := range map[string][]awa.Node{"none": nil, "its nodes": concerned, "all": o.Nodes()} {
					maintained := withMaintenance(st, nodes, o.now())
					o.compareStates(maintained, f.cause, name)
					state := o.stateIgnoringPlanned(maintained)
					tests = append(tests, ruleTest(name, string(o.get(maintained, "/metrics").Body), state))
				}
			})
			testRules(t, tests)
		})
	}
}

func withMaintenance(st awa.ClusterStatus, nodes []awa.Node, now time.Time) awa.ClusterStatus {
	st.Nodes = slices.Clone(st.Nodes)
	for i := range st.Nodes {
		n := &st.Nodes[i].Node
		if slices.ContainsFunc(nodes, func(other awa.Node) bool { return other.Name == n.Name }) {
			n.Maintenance = now.Add(time.Hour).Format(time.RFC3339)
		}
	}
	return st
}

// stateIgnoringPlanned returns the state of check_awa --ignore-planned, which the Prometheus rules follow.
func (o *observer) stateIgnoringPlanned(st awa.ClusterStatus) report.State {
	rules, selection, err := report.Settings{}.Parse()
	testaid.NoError(o.t, err)
	rules.IgnorePlanned = true
	return report.Evaluate(st, selection, rules, o.now()).State
}

// compareStates compares the other outputs with the state of check_awa.
func (o *observer) compareStates(st awa.ClusterStatus, cause diagnosis.Cause, maintained string) {
	state := o.result(st).State
	want := func(output, text, pattern string) {
		if !regexp.MustCompile(pattern).MatchString(text) {
			o.t.Errorf("with %s under maintenance, %s has %.300q, want %s", maintained, output, text, pattern)
		}
	}
	want("Influx", o.checkAwa(st, "influx", report.Options{}), fmt.Sprintf(`awa_cluster.*\bstate=%di`, state.ExitCode()))
	_, page, _ := strings.Cut(string(o.get(st, "/").Body), "<body ")
	want("the page", page, `^class="`+strings.ToLower(state.String()))
	ofCheck := state
	ignored := []diagnosis.Cause{
		diagnosis.BrokenPath, diagnosis.Cause(awa.FileSystemFull), diagnosis.CertDue, diagnosis.LookupFails,
		diagnosis.RequestsFail, diagnosis.Cause(awa.FileSystemError),
	}
	if cause.IsPast() || slices.Contains(ignored, cause) {
		ofCheck = report.OK
	}
	check := o.get(st, "/check")
	want("/check", fmt.Sprintf("%v %s", check.Unhealthy, check.Body), fmt.Sprint("^", ofCheck != report.OK, " AWA ", ofCheck))
}

type object = map[string]any

// worstAlert is 2 if a critical alert fires, or else 1 for a warning, or else 0.
const worstAlert = `2 * max(ALERTS{alertstate="firing", severity="critical"}) or
	max(ALERTS{alertstate="firing", severity="warning"}) or vector(0)`

var metricLine = regexp.MustCompile(`(?m)^(awa_\w+)(?:\{(.*)\})? (\S+)$`)

// ruleTest returns a test for promtool, in which web1 shows the same metrics for six minutes.
func ruleTest(name, metrics string, state report.State) object {
	const target = `job="are-we-alive", instance="web1", awa_cluster="c",`
	series := []object{{"series": "up{" + target + "}", "values": "1+0x6"}}
	for _, m := range metricLine.FindAllStringSubmatch(metrics, -1) {
		step := "+0x6"
		if m[1] == "awa_last_sweep_timestamp_seconds" {
			step = "+60x6"
		}
		series = append(series, object{"series": m[1] + "{" + target + m[2] + "}", "values": m[3] + step})
	}
	if state == report.Unknown { // alerts have no such severity
		state = report.Warning
	}
	// promtool prints the expression of a failed test, but not its name.
	check := object{"expr": worstAlert + " # under maintenance: " + name, "eval_time": "6m",
		"exp_samples": []object{{"labels": "{}", "value": state.ExitCode()}}}
	return object{"interval": "1m", "input_series": series, "promql_expr_test": []object{check}}
}

func testRules(t *testing.T, tests []object) {
	rules, err := filepath.Abs("../../packaging/prometheus/are-we-alive.rules.yml")
	testaid.NoError(t, err)
	text, err := json.Marshal(object{"rule_files": []string{rules}, "tests": tests})
	testaid.NoError(t, err)
	file := filepath.Join(t.TempDir(), "test.yml")
	testaid.NoError(t, os.WriteFile(file, text, 0o600))
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool test rules: %v, want the worst alert to match the exit code\n%s", err, out)
	}
}
