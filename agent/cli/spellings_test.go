package cli

import (
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// runWith parses awa-agent run with a configuration in the working directory.
func runWith(t *testing.T, config string, flags ...string) *runCmd {
	t.Helper()
	write(t, ".", awa.ConfigName, config, 0o600)
	cmd, err := parseRun(append([]string{"run"}, flags...))
	testaid.NoError(t, err)
	return cmd
}

// doctorSays returns the output of doctor about the configuration in the working directory, on one line.
func doctorSays(t *testing.T, flags ...string) string {
	t.Helper()
	_, out, _ := runCommand(t, t.TempDir(), append([]string{"doctor", "--config", awa.ConfigName}, flags...)...)
	return strings.Join(strings.Fields(out), " ")
}

func TestConfig_everyFlagIsAKey(t *testing.T) {
	t.Chdir(t.TempDir())
	samples := map[string]string{"notify-url": "ntfy://a.example/ops", "heartbeat-url": "https://a.example/beat",
		"checks": `{"up": "true"}`, "label": "role=db", "web-nodes": "own", "log-format": "json", "log-level": "warn"}
	defaults := runWith(t, "{}").settings
	for _, f := range runFlags(newParser()) {
		if f.Name == "config" {
			continue
		}
		text, ok := samples[f.Name]
		if !ok {
			text = "77s"
		}
		value := fmt.Sprintf("%q", text)
		if f.IsBool() {
			text, value = "true", "true"
		}
		config := fmt.Sprintf("{%q: %s}", strings.ReplaceAll(f.Name, "-", "_"), value)
		want, got := runWith(t, "{}", "--"+f.Name+"="+text), runWith(t, config)
		if !reflect.DeepEqual(got.settings, want.settings) || reflect.DeepEqual(got.settings, defaults) {
			t.Errorf("%s sets %v, want %v", config, got.settings, want.settings)
		}
		if len(got.unknown)+len(got.ignored) > 0 {
			t.Errorf("%s: %v and %v are ignored", config, got.unknown, got.ignored)
		}
	}
}

func TestConfig_spellings(t *testing.T) {
	t.Chdir(t.TempDir())
	const a, b = `"ntfy://a.example/geheim"`, `"ntfy://b.example/geheim"`
	for config, want := range map[string]struct {
		labels  string
		targets int
		ignored string
	}{
		`"label": "a=b"`:                            {labels: "a:b"},
		`"label": ["a=b", "c=d,e"]`:                 {labels: "a:b c:d,e"},
		`"label": {"a": "b"}`:                       {labels: "a:b"},
		`"labels": ["a=b"]`:                         {labels: "a:b"},
		`"label": "a=b", "labels": {"c": "d"}`:      {labels: "a:b c:d"},
		`"label": "a=b", "labels": {"a": "b"}`:      {labels: "a:b"},
		`"label": "a=b", "labels": {"a": "c"}`:      {labels: "a:c", ignored: "has another value for a than labels"},
		`"label": "frontend"`:                       {ignored: "is not a label with a value"},
		`"label": ["a=b", "a=c"]`:                   {ignored: "has two values for a"},
		`"label": {"a b": "c"}`:                     {ignored: "is wrong"},
		`"label": 7`:                                {ignored: "must be an object of strings"},
		`"notify_url": ""`:                          {},
		`"notify_url": [` + a + `,` + b + `]`:       {targets: 2},
		`"notify_url": {"url": ` + a + `}`:          {targets: 1},
		`"notify_url": ` + a + `, "notify": ` + b:   {targets: 2},
		`"notify_url": ` + a + `, "notify": ` + a:   {targets: 1},
		`"notify_url": ` + a + `, "notify": ""`:     {targets: 1},
		`"notify_url": "x://geheim", "notify":` + a: {targets: 1, ignored: "has a wrong entry: number 1"},
		`"notify_url": ` + a + `, "notify": {"after": "1m", "url": ` + a + `}`: {targets: 1,
			ignored: "can't be combined with notify"},
	} {
		cmd := runWith(t, `{"first": true, "my_host": "127.0.0.1", `+config+`}`)
		if fmt.Sprint(cmd.Label) != "map["+want.labels+"]" || len(cmd.Notify.Targets) != want.targets {
			t.Errorf("%s: labels %v, notify %v", config, cmd.Label, cmd.Notify)
		}
		var log strings.Builder
		cmd.warnOfKeys(slog.New(slog.NewTextHandler(&log, nil)))
		if (log.Len() > 0) != (want.ignored != "") {
			t.Errorf("%s: it logs %q", config, log.String())
		}
		for _, text := range []string{log.String(), doctorSays(t)} {
			if !strings.Contains(text, want.ignored) || strings.Contains(text, "geheim") {
				t.Errorf("%s: %s, want %q", config, text, want.ignored)
			}
		}
	}
}

// A typo must not take a working URL from a running agent.
func TestConfig_reloadRefusesNewMistakes(t *testing.T) {
	t.Chdir(t.TempDir())
	started := runWith(t, `{"label": "frontend", "notify_url": "ntfy://a.example/ops"}`)
	testaid.NoError(t, started.newMistake(runWith(t, `{"label": "frontend"}`)))
	err := started.newMistake(runWith(t, `{"label": "frontend", "notify_url": "nfty://a.example/ops"}`))
	if err == nil || !strings.Contains(err.Error(), "notify_url has a wrong entry") {
		t.Errorf("the error is %v", err)
	}
}

func TestDoctor_keys(t *testing.T) {
	t.Chdir(t.TempDir())
	const url = `"ntfy://a.example/geheim"`
	for config, want := range map[string]string{
		`"notify_url": ` + url:                           "All users can read the URLs of notify",
		`"notify-url": ` + url:                           "Write notify_url,",
		`"--notify-url": ` + url:                         "Write notify_url,",
		`"notfy": ` + url + `, "notify": ` + url:         "Move its value into notify,",
		`"heartbeat": "https://a.example/geheim"`:        "Write heartbeat_url,",
		`"lables": {"a": "b"}, "labels": {"role": "db"}`: "Move its value into labels,",
	} {
		write(t, ".", awa.ConfigName, `{"first": true, "my_host": "127.0.0.1", `+config+`}`, 0o644)
		if got := doctorSays(t); !strings.Contains(got, want) || strings.Contains(got, "geheim") {
			t.Errorf("%s: %s, want %q", config, got, want)
		}
	}
}
