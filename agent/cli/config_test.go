package cli

import (
	"os"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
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
			if !strings.Contains(got, want) || strings.Contains(got, "Correct that: chmod go-w /") != (want != "") {
				t.Errorf("%s with %s of mode %o: doctor says %s", keys, name, mode, got)
			}
		}
	}
}
