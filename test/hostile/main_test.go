//go:build system

// Package hostile runs strangers, key holders and lying peers against real agents, with and without
// TLS. It checks the agents' promised bounds on resource use and trust, using CPU time and memory
// from /proc, a concurrent check_awa, and the resulting list.
//
// It needs only Go, and uses only loopback. Run it with `make hostile-test`.
package hostile

import (
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

// eachKey runs a test against agents without a key and with one.
func eachKey(t *testing.T, test func(t *testing.T, keys string)) {
	t.Run("plain", func(t *testing.T) { test(t, "") })
	t.Run("tls", func(t *testing.T) { test(t, program.NewKey(t)) })
}

// startAlone starts a one-agent cluster, which has little background work.
func startAlone(t *testing.T, keys string, args ...string) *rig.Agent {
	t.Helper()
	return rig.NewHealthyCluster(t, keys, 1, args...).Agents[0]
}

// command runs a command of awa-agent at an agent. It must succeed.
func command(t *testing.T, a *rig.Agent, keys string, args ...string) program.Result {
	t.Helper()
	r := program.Run(t, "awa-agent", append(args, "--agent", a.Addr(), "--key-file", keys)...)
	if r.Code != 0 {
		t.Fatalf("awa-agent %v: exit code %d, want 0: %s%s", args, r.Code, r.Out, r.Errors)
	}
	return r
}

// newBackup returns the path of a fresh backup.
func newBackup(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "list.json")
	command(t, startAlone(t, ""), "", "backup", file)
	return file
}
