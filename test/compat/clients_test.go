//go:build system

package compat

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

// TestClients sets up a cluster with the four clients, and checks it.
func TestClients(t *testing.T) {
	bin, dir := t.TempDir(), t.TempDir()
	build := exec.Command("go", "build", "-o", bin, "./awa", "./api", "./report", "./trust")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v, want success\n%s", build, err, out)
	}
	run := func(input string, code int, name string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), filepath.Join(bin, name), args...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) || cmd.ProcessState.ExitCode() != code {
			t.Fatalf("%s %q: %v, want the exit code %d\n%s", name, args, err, code, out)
		}
		return string(out)
	}
	want := func(what, text string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%s: %q is not in\n%s", what, part, text)
			}
		}
	}

	want("trust", run("", 0, "trust", dir), " has the role member\n")
	cluster, check := filepath.Join(dir, "cluster.key"), filepath.Join(dir, "check.key")
	if _, err := os.Stat(filepath.Join(dir, "prometheus", "cert.pem")); err != nil {
		t.Error(err)
	}
	agent := rig.NewHealthyCluster(t, cluster, 1).Agents[0].Addr()

	nodes := run("db1 127.0.0.9:1 role=db\nweb1 127.0.0.9:2 role=web\n", 0, "awa")
	want("awa", run("db1 h\nDB1 h\n", 1, "awa"), "line 2: the name DB1 is taken")
	want("api", run(nodes, 0, "api", agent, cluster), "db1 at 127.0.0.9:1 is node 2 since change ", "nodes: 3\n")
	want("api again", run(nodes, 0, "api", agent, cluster), "nodes: 3\n")
	want("api with a check key", run(nodes, 1, "api", agent, check), "check key")
	want("report", run("", 2, "report", agent, check, "role=db"), "AWA CRITICAL - "+say.Offline("db1")+": ", "offline=1;")
	want("report of none", run("", 3, "report", agent, check, "role=none"), "AWA UNKNOWN - ")
}
