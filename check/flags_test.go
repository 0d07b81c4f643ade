package main

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

// TestParse_bad checks the exact message for each bad command line. A | separates the arguments.
func TestParse_bad(t *testing.T) {
	const forms = "write one such as 10, 10:, ~:10, 10:20, @10:20 or 10%"
	const percent = "is a percentage, which only a number of nodes can be: give plain numbers"
	const states = "is not a state: use ok, warning, critical or unknown"
	tests := map[string]string{
		"--unreachable-warning|x":      `bad --unreachable-warning: "x" is not a range: ` + forms,
		"--unreachable-warning=":       `bad --unreachable-warning: the range is empty: ` + forms,
		"--unreachable-critical|20:10": `bad --unreachable-critical: "20:10" is not a range: its start is above its end`,
		"--behind-warning|1e3":         `bad --behind-warning: "1e3" is not a range: ` + forms,
		"--behind-warning|5%":          `bad --behind-warning: "5%" ` + percent,
		"--behind-critical|@1:5%":      `bad --behind-critical: "@1:5%" ` + percent,
		"--skew-warning=":              `bad --skew-warning: the range is empty: ` + forms,
		"--skew-warning|10%":           `bad --skew-warning: "10%" ` + percent,
		"--skew-critical|1%:2":         `bad --skew-critical: "1%:2" ` + percent,
		"--rtt-warning|5min":           `bad --rtt-warning: "5min" is not a range: write one such as 100ms, 1.5s or 1ms:100ms`,
		"--rtt-critical|0%":            `bad --rtt-critical: "0%" ` + percent,
		"-c=":                          `bad -c: "=" is not a range: ` + forms,
		"--critical=":                  `bad -c: the range is empty: ` + forms,
		"--no-majority-state|red":      `bad --no-majority-state: "red" ` + states,
		"--no-answer-state=":           `bad --no-answer-state: "" ` + states,
		"--health|DISK_FULL=fine":      `bad --health: "fine" ` + states,
		"--health=":                    `bad --health: "" has no state: give CODE=STATE, such as LAST_MAJORITY=warning`,
		"--timeout-state|2":            `bad --timeout-state: "2" ` + states,
		"-H|":                          `bad -H: it is empty: name an agent, or omit -H to ask the local agent`,
		"-p|":                          `bad -p: "" is not a port: use a number from 1 to 65535`,
		"--node|a b": "bad --node: \"a b\" is not a name for a node: use 1 to 63 letters, digits, . - and _, a letter " +
			"or digit first",
		"--node=": "bad --node: \"\" is not a name for a node: use 1 to 63 letters, digits, . - and _, a letter or " +
			"digit first",
		"--node|n1,,n2": "bad --node: \"\" is not a name for a node: use 1 to 63 letters, digits, . - and _, a letter " +
			"or digit first",
		"--label|role": `bad --label: "role" is not a label with a value: write it as role=database`,
		"--label=-x=1": "bad --label: \"-x\" is not a name for a label: use 1 to 63 letters, digits, . - and _, a " +
			"letter or digit first",
		"--exclude|n[1-": `bad --exclude: "n[1-" is not a pattern for names: write one such as web*, db? or n[1-3]`,
		"--exclude=":     `bad --exclude: "" is not a pattern for names: write one such as web*, db? or n[1-3]`,
		"--perfdata|all": `bad --perfdata: "all" is not one of cluster, fixed or nodes`,
		"-H":             `--hostname: its value is missing`,
		"--node":         `--node: its value is missing`,
		"--label":        `--label: its value is missing`,
		"--skew-warning": `--skew-warning: its value is missing`,
		"--nodes|n1":     `unknown flag --nodes, did you mean "--node"?`,
	}
	for args, want := range tests {
		t.Run(args, func(t *testing.T) {
			_, help, err := parse(strings.Split(args, "|"))
			if err == nil || err.Error() != want || help != "" {
				t.Errorf("the error is %v, want %s", err, want)
			}
			code, out, errs := checkWith(t, t.Context(), &fake{}, strings.Split(args, "|")...)
			if code != 3 || strings.Count(out, "\n") != 1 || !strings.HasPrefix(out, "AWA UNKNOWN - ") || errs != "" {
				t.Errorf("exit code %d with %q and %q", code, out, errs)
			}
		})
	}
}

// A flag becomes a setting by its name alone.
func TestParse_everySetting(t *testing.T) {
	for _, name := range report.SettingNames() {
		if _, _, err := parse([]string{"--" + name, "["}); err == nil || !strings.HasPrefix(err.Error(), "bad -") {
			t.Errorf("--%s with a bad value: %v", name, err)
		}
	}
}

// An empty value, as from a monitoring system's unset macro, leaves the defaults in place.
func TestParse_empty(t *testing.T) {
	want, _, err := parse(nil)
	testaid.NoError(t, err)
	for _, flag := range []string{"--warning=", "--unreachable-critical=", "--behind-warning=", "--behind-critical=",
		"--skew-critical=", "--rtt-warning=", "--rtt-critical="} {
		if got, _, err := parse([]string{flag}); err != nil || !reflect.DeepEqual(got.rules, want.rules) {
			t.Errorf("%s gives %v, %v", flag, got.rules, err)
		}
	}
}

// -p overrides the port in the local agent's configuration.
func TestParse_port(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	testaid.NoError(t, os.WriteFile(awa.ConfigName, []byte(`{"my_port": 7001}`), 0o600))
	for args, want := range map[string]string{"": "127.0.0.1:7001", "-p 7002": "127.0.0.1:7002",
		"-p 25483": "127.0.0.1:25483", "-p 7002 -H web1:7": "web1:7"} {
		if cfg, _, err := parse(strings.Fields(args)); err != nil || !slices.Equal(cfg.agents, []string{want}) {
			t.Errorf("%q asks %q, want %s (%v)", args, cfg.agents, want, err)
		}
	}
}

func TestParse_health(t *testing.T) {
	cfg, _, err := parse([]string{"--health", "LAST_MAJORITY=warning", "--health", "no_majority=critical"})
	if err != nil || cfg.rules.Health[awa.LastMajority] != report.Warning || cfg.rules.NoMajority != report.Critical {
		t.Errorf("parse(--health ...): %v, %+v; want LAST_MAJORITY as warning and NO_MAJORITY as critical",
			err, cfg.rules)
	}
}

// The shipped Telegraf and NRPE configurations must wait longer than the default timeout of check_awa.
func TestDefaultTimeout_callers(t *testing.T) {
	files, err := filepath.Glob(filepath.Join("..", "packaging", "telegraf", "*.conf"))
	if err != nil || len(files) == 0 {
		t.Fatalf("there are %d configurations of Telegraf (%v)", len(files), err)
	}
	seconds := regexp.MustCompile(`(?m)^  timeout = "(\d+)s"$|/check_nrpe .* -t (\d+) `)
	for _, file := range append(files, filepath.Join("..", "packaging", "nagios", "commands.cfg")) {
		text, err := os.ReadFile(file)
		testaid.NoError(t, err)
		found := seconds.FindSubmatch(text)
		if found == nil {
			t.Errorf("%s has no timeout", file)
			continue
		}
		timeout, err := time.ParseDuration(string(found[1]) + string(found[2]) + "s")
		if err != nil || timeout <= defaultTimeout {
			t.Errorf("%s: the timeout is %v (%v): set it to more than %v, the default of -t", file, timeout, err, defaultTimeout)
		}
	}
}
