//go:build system

// Package hostile lets strangers, holders of a key and lying peers loose on
// whole agents, plain and with TLS, and holds what that costs and what is
// believed against the bounds that the agents promise: processor time and
// memory from /proc, a live check_awa beside it, the list afterwards.
//
// It needs Go alone, and goes to loopback only: `make hostile-test`.
package hostile

import (
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

// eachKey runs a test against agents without a key and with one.
func eachKey(t *testing.T, test func(t *testing.T, keys string)) {
	t.Run("plain", func(t *testing.T) { test(t, "") })
	t.Run("tls", func(t *testing.T) { test(t, program.NewKey(t)) })
}

// alone starts an agent that is a cluster of its own, and so does little else.
func alone(t *testing.T, keys string, args ...string) *program.Agent {
	t.Helper()
	return program.Cluster(t, keys, 1, args...)[0]
}

// command runs a command of awa-agent at an agent. It must succeed.
func command(t *testing.T, a *program.Agent, keys string, args ...string) program.Result {
	t.Helper()
	r := program.Run(t, "awa-agent", append(args, "--agent", a.Addr(), "--key-file", keys)...)
	if r.Code != 0 {
		t.Fatalf("%v: %d %s%s", args, r.Code, r.Out, r.Errors)
	}
	return r
}

// saved returns the file of a backup.
func saved(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "list.json")
	command(t, alone(t, ""), "", "backup", file)
	return file
}
