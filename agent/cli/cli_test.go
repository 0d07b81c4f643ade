package cli

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"are-we-alive/agent/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// The recover and key commands find the data directory and the key file in the agent's configuration.
func TestAgentFiles(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	key := trust.NewKey()
	writeFile(t, dir, "own.key", key.FileText(), 0o600)
	writeFile(t, dir, awa.ConfigName, strings.ReplaceAll(
		`{"my_name": "n1", "role": "x", "force": true, "data_dir": "DIR/data", "key_file": "DIR/own.key"}`, "DIR", dir), 0o600)
	code, out, errs := runCommand(t, dir, "key", "new-check")
	if code != 0 || out != key.Check().FileText() || errs != "" {
		t.Errorf("key new-check: exit code %d with %q and %q", code, out, errs)
	}
	for args, want := range map[string]string{
		"recover":                    "awa-agent: DIR/data ",
		"recover --data-dir DIR/own": "awa-agent: DIR/own ",
	} {
		if code, out, errs := runCommand(t, dir, strings.Fields(args)...); code != 1 || out != "" || !strings.HasPrefix(errs,
			want) {
			t.Errorf("%s: exit code %d with %q and %q, want %q", args, code, out, errs, want)
		}
	}
	writeFile(t, dir, awa.ConfigName, `{"data_dir": 1}`, 0o600)
	want := "awa-agent: " + awa.ConfigName + ": data_dir must be a string, not 1 (see awa-agent recover --help)\n"
	if code, out, errs := runCommand(t, dir, "recover"); code != 2 || !strings.HasSuffix(errs, want) {
		t.Errorf("exit code %d with %q and %q, want %q", code, out, errs, want)
	}
}

// A user who can write a configuration with programs could run any program with the cluster key.
func TestConfig_writableByOthers(t *testing.T) {
	for keys, want := range map[string]string{
		`"checks": {"up": "true"}`: "is ignored, because other users can change",
		`"on_event": "/bin/true"`:  "The configuration has on_event, and other users can change",
		`"on_event": ""`:           "",
	} {
		for name, mode := range map[string]os.FileMode{awa.ConfigName: 0o666, ".": 0o777} {
			t.Chdir(t.TempDir())
			writeFile(t, ".", awa.ConfigName, `{"first": true, "my_host": "127.0.0.1", `+keys+`}`, 0o600)
			testaid.NoError(t, os.Chmod(name, mode))
			got := doctorOutput(t)
			remedy := "Correct that: chmod go-w /"
			if name == "." && os.Geteuid() == 0 { // others may need a directory of root
				remedy = "Use a copy"
			}
			if !strings.Contains(got, want) || strings.Contains(got, remedy) != (want != "") {
				t.Errorf("%s with %s of mode %o: doctor says %s", keys, name, mode, got)
			}
		}
	}
}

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

func TestHere_besideAnotherCluster(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("XDG_CONFIG_HOME", dir)
	addr := testaid.FreeAddr(t)
	testaid.NoError(t, os.Mkdir("are-we-alive", 0o700))
	writeFile(t, dir, "are-we-alive/check.json", `{"agents": "`+addr+`", "key_file": ""}`, 0o600)
	check := func(line, text string, want bool) {
		t.Helper()
		_, _, errs := runCommand(t, dir, strings.Fields(line)...)
		if strings.Contains(errs, text) != want {
			t.Errorf("%s printed %q; want %q in it: %v", line, errs, text, want)
		}
	}
	const note = "Note: using this directory's agent"
	check("node list", note, false)

	testaid.NoError(t, os.Mkdir(conf.HereDir, 0o700))
	testaid.NoError(t, trust.WriteFile(conf.HereKeyFile, trust.NewKey()))
	writeFile(t, dir, awa.ConfigName, `{"listen": "`+addr+`", "key_file": "`+conf.HereKeyFile+`"}`, 0o600)
	for _, line := range []string{"node list", "node remove db1", "events", "key new-check", "notify test"} {
		check(line, note, true)
	}
	check("node list --agent "+addr, note, false)
	check("key new -", note, false)

	const refusal = "if you mean that key"
	check("key new-check --for no-such-user", refusal, true)
	check("key new-check --for no-such-user --key-file ./"+conf.HereKeyFile, refusal, false)
	check("key new-check own.key", refusal, false)
}
