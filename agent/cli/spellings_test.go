package cli

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"are-we-alive/agent/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// doctorOutput returns the output of doctor about the configuration in the working directory, on one line.
func doctorOutput(t *testing.T, flags ...string) string {
	t.Helper()
	_, out, _ := runCommand(t, t.TempDir(), append([]string{"doctor", "--config", awa.ConfigName}, flags...)...)
	return strings.Join(strings.Fields(out), " ")
}

func TestConfig_spellings(t *testing.T) {
	testaid.Slow(t)
	t.Chdir(t.TempDir())
	const a, b = `"ntfy://a.example/geheim"`, `"ntfy://b.example/geheim"`
	for keys, want := range map[string]struct {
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
		`"label": "a=b", "labels": {"a": "c"}`:      {labels: "a:c", ignored: "has two values for a"},
		`"label": "frontend"`:                       {ignored: "is not a label with a value"},
		`"label": ["a=b", "a=c"]`:                   {labels: "a:c", ignored: "has two values for a"},
		`"label": {"a b": "c"}`:                     {ignored: "is wrong"},
		`"label": 7`:                                {ignored: "must be an object of strings"},
		`"notify_url": ""`:                          {},
		`"notify_url": [` + a + `,` + b + `]`:       {targets: 2},
		`"notify_url": {"url": ` + a + `}`:          {targets: 1},
		`"notify_url": ` + a + `, "notify": ` + b:   {targets: 2},
		`"notify_url": ` + a + `, "notify": ` + a:   {targets: 1},
		`"notify_url": ` + a + `, "notify": ""`:     {targets: 1},
		`"notify_url": "x://geheim", "notify":` + a: {targets: 1, ignored: "has a mistake: entry 1"},
		`"notify_url": ` + a + `, "notify": {"after": "1m", "url": ` + a + `}`: {targets: 1,
			ignored: "has the URL of an earlier entry"},
	} {
		writeFile(t, ".", awa.ConfigName, `{"first": true, "my_host": "127.0.0.1", `+keys+`}`, 0o600)
		cmd, err := config.Parse([]string{"run"})
		testaid.NoError(t, err)
		if fmt.Sprint(cmd.Label) != "map["+want.labels+"]" || len(cmd.Notify.Targets) != want.targets {
			t.Errorf("%s: labels %v, notify %v", keys, cmd.Label, cmd.Notify)
		}
		var log strings.Builder
		cmd.LogMistakes(slog.New(slog.NewTextHandler(&log, nil)))
		if (log.Len() > 0) != (want.ignored != "") {
			t.Errorf("%s: it logs %q", keys, log.String())
		}
		for _, text := range []string{log.String(), doctorOutput(t)} {
			if !strings.Contains(text, want.ignored) || strings.Contains(text, "geheim") {
				t.Errorf("%s: %s, want %q", keys, text, want.ignored)
			}
		}
	}
}

func TestDoctor_keys(t *testing.T) {
	t.Chdir(t.TempDir())
	const url = `"ntfy://a.example/geheim"`
	for keys, want := range map[string]string{
		`"notify_url": ` + url:                           "All users can read the URLs of notify",
		`"notify-url": ` + url:                           "Write notify_url:",
		`"--notify-url": ` + url:                         "Write notify_url:",
		`"notfy": ` + url + `, "notify": ` + url:         "Move its value into notify,",
		`"heartbeat": "https://a.example/geheim"`:        "Write heartbeat_url:",
		`"lables": {"a": "b"}, "labels": {"role": "db"}`: "Move its value into labels,",
	} {
		writeFile(t, ".", awa.ConfigName, `{"first": true, "my_host": "127.0.0.1", `+keys+`}`, 0o644)
		if got := doctorOutput(t); !strings.Contains(got, want) || strings.Contains(got, "geheim") {
			t.Errorf("%s: %s, want %q", keys, got, want)
		}
	}
}
