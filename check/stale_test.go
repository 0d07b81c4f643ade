package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestCheck_namesTheFileWithARefusedLocalAddress(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir)
	testaid.NoError(t, os.Mkdir(filepath.Join(dir, "are-we-alive"), 0o700))
	file := filepath.Join(dir, "are-we-alive", "check.json")
	refuse := func(context.Context) (awa.ClusterStatus, error) {
		return awa.ClusterStatus{}, &awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED}
	}
	for name, test := range map[string]struct {
		agents, args string
		isNamed      bool
	}{
		"the table":      {"127.0.0.1:7", "-o table", true},
		"verbose":        {"127.0.0.1:7", "-v", true},
		"problems":       {"127.0.0.1:7", "--problems", true},
		"only a line":    {"127.0.0.1:7", "", false},
		"JSON":           {"127.0.0.1:7", "-v -o json", false},
		"a flag":         {"127.0.0.1:7", "-v -H 127.0.0.1:7", false},
		"another server": {"10.0.0.1:7", "-v", false},
		"several agents": {"127.0.0.1:7,10.0.0.1:7", "-v", false},
	} {
		testaid.NoError(t, os.WriteFile(file, []byte(`{"agents": "`+test.agents+`"}`), 0o600))
		f := &fake{agents: agents{"127.0.0.1:7": refuse, "10.0.0.1:7": refuse}}
		code, out, _ := checkWith(t, t.Context(), f, strings.Fields(test.args)...)
		first, rest, _ := strings.Cut(out, "\n")
		if code != 2 || strings.Contains(first, file) || strings.Contains(rest, file) != test.isNamed {
			t.Errorf("%s: exit code %d with %q, want the file below the first line: %v", name, code, out, test.isNamed)
		}
	}
}
