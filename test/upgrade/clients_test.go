//go:build system

package upgrade

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// today is the version of this source, beside the released commits.
const today = "today"

// programs returns the paths of a version's programs.
func programs(t *testing.T, version string) (agent, check string) {
	t.Helper()
	if version == today {
		return program.Path("awa-agent"), program.Path("check_awa")
	}
	return released(t, version)
}

// startAlone starts a one-agent cluster of the given version. keys is the key file, or "".
func startAlone(t *testing.T, version, keys string) *program.Agent {
	t.Helper()
	agent, _ := programs(t, version)
	a := program.NewAgent(t, "a1", "--key-file", keys, "--first")
	a.Change = func(cmd *exec.Cmd) { cmd.Path = agent }
	a.Start()
	return a
}

// awaitList waits until the agent a1 has registered itself.
func awaitList(t *testing.T, list func() program.Result) {
	t.Helper()
	testaid.Await(t, 30*time.Second, func() error {
		if r := list(); r.Code != 0 || !strings.Contains(r.Out, "a1") {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

// TestClients_edits runs all of today's client commands against an agent of the first release, which lacks
// some features.
func TestClients_edits(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string]string{"plain": "", "with a key": program.NewKey(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startAlone(t, "d12ac39", keys)
			ask := func(command string) program.Result {
				return program.Run(t, "awa-agent", append(strings.Fields(command), "--agent", a.Addr(), "--key-file", keys)...)
			}
			awaitList(t, func() program.Result { return ask("node list") })
			old := "the agent at " + a.Addr() + " is release d12ac39, which has no "
			host, port := unusedAddr(t)
			_, other := unusedAddr(t)
			for _, c := range []struct {
				command string
				code    int
				says    string
			}{
				{"node add x1 " + host + " " + port, 0, "x1 is node 2 at " + host + ":" + port + " (change 2)."},
				{"node add x1 " + host + " " + port, 0, "x1 is already up to date"},
				{"node set x1 --label role=db --port " + other, 0, "x1 is node 2 at " + host + ":" + other + " (change 3)."},
				{"node set x1 --port " + other, 0, "x1 is already up to date"},
				{"node maintain --label role=db --for 1h --reason disk", 0, ": disk (change 4)."},
				{"node list", 0, "role=db (under maintenance until "},
				{"node maintain x1 --off", 0, "x1 is out of maintenance (change 5)."},
				{"changes", 0, "x1: port " + port + " → " + other},
				{"cluster name", 0, "has no name"},
				{"cluster name north", 1, old + "cluster names: upgrade it"},
				{"node set x1 --ephemeral 1h", 1, old + "temporary nodes: upgrade it"},
				{"events", 1, old + "events: upgrade it"},
				{"events --availability", 1, old + "events: upgrade it"},
				{"backup list.json", 0, "at change 5 to list.json"},
				{"node remove x1", 0, "Removed x1 (change 6)."},
				{"node remove x1", 1, "the list has no node x1"},
			} {
				r := ask(c.command)
				if r.Code != c.code || !strings.Contains(r.Out+r.Errors, c.says) {
					t.Errorf("%s: %+v, want %d %s", c.command, r, c.code, c.says)
				}
			}
		})
	}
}

// TestClients_old_edits edits the list of today's agent with each release's commands.
func TestClients_old_edits(t *testing.T) {
	t.Parallel()
	keys := program.NewKey(t)
	everyCommit(t, func(t *testing.T, commit string) {
		agent, _ := released(t, commit)
		a := startAlone(t, today, keys)
		ask := func(agent, command string) program.Result {
			return run(t, agent, append(strings.Fields(command), "--agent", a.Addr(), "--key-file", keys)...)
		}
		awaitList(t, func() program.Result { return ask(agent, "node list") })
		host, port := unusedAddr(t)
		_, other := unusedAddr(t)
		for _, command := range []string{
			"node add x1 " + host + " " + port, "node set x1 --label role=db --port " + other, "node maintain x1 --for 1h",
			"changes", "backup list.json", "node add x2 " + host + " " + port, "node remove x2",
		} {
			if r := ask(agent, command); r.Code != 0 || r.Out == "" {
				t.Errorf("%s = %+v, want exit code 0 and output", command, r)
			}
		}
		old, now := ask(agent, "node list -o json"), ask(program.Path("awa-agent"), "node list -o json")
		if old.Out != now.Out || !strings.Contains(now.Out, `"role": "db"`) || strings.Contains(now.Out, "x2") {
			t.Errorf("the list is\n%s\nand to the old program\n%s", now.Out, old.Out)
		}
	})
}

// TestClients_commands runs the commands of each version at an agent of the other version. TestClients_edits and
// TestClients_old_edits cover d12ac39, which has fewer commands.
func TestClients_commands(t *testing.T) {
	t.Parallel()
	forCommits(t, releases.Since("ce9a265"), func(t *testing.T, commit string) {
		t.Run("today asks", func(t *testing.T) { runCommands(t, today, commit) })
		t.Run("today answers", func(t *testing.T) { runCommands(t, commit, today) })
	})
}

// runCommands starts an agent of the server version, and edits and reads its list with the client version.
func runCommands(t *testing.T, client, server string) {
	keys := program.NewKey(t)
	agent, _ := programs(t, client)
	a := startAlone(t, server, keys)
	ask := func(command string) program.Result {
		return run(t, agent, append(strings.Fields(command), "--agent", a.Addr(), "--key-file", keys)...)
	}
	awaitList(t, func() program.Result { return ask("node list") })
	host, port := unusedAddr(t)
	type step struct{ command, says string }
	steps := []step{
		{"node add x1 " + host + " " + port, "x1"},
		{"node set x1 --label role=db --ephemeral 1h", "x1"},
		{"node maintain --label role=db --for 1h --reason disk", "disk"},
		{"node list", "role=db"},
		{"node list -o json", `"ephemeral": "1h`},
		{"node maintain x1 --off", "x1"},
		{"cluster name north", "north"},
		{"cluster name", "north"},
		{"changes", "x1"},
		{"events --availability", "x1"},
		{"backup list.json", "list.json"},
		{"node remove x1", "x1"},
	}
	if client != "ce9a265" && server != "ce9a265" {
		steps = append(steps,
			step{"node add switch1 " + host + " " + port + " --tcp", "switch1"},
			step{"node maintain switch1 --until-online", "switch1"},
		)
	}
	for _, s := range steps {
		if r := ask(s.command); r.Code != 0 || !strings.Contains(r.Out, s.says) {
			t.Errorf("%s: %+v, want 0 and %s", s.command, r, s.says)
		}
	}
	testaid.Await(t, 30*time.Second, func() error { // events are stored with a delay
		if r := ask("events"); r.Code != 0 || !strings.Contains(r.Out, "x1") {
			return fmt.Errorf("events: %+v, want 0 and x1", r)
		}
		return nil
	})
}

// TestClients_checks checks that each version's check_awa gets the same result from an agent as
// that agent's own version.
func TestClients_checks(t *testing.T) {
	t.Parallel()
	keys, other := program.NewKey(t), program.NewKey(t)
	checkKey := filepath.Join(t.TempDir(), "check.key")
	if r := program.Run(t, "awa-agent", "key", "new-check", checkKey, "--key-file", keys); r.Code != 0 {
		t.Fatalf("key new-check = %+v, want exit code 0", r)
	}
	type versions struct{ check, agent string }
	var pairs []versions
	for _, commit := range releases.Tested(releases.All()) {
		pairs = append(pairs, versions{check: today, agent: commit}, versions{check: commit, agent: today})
	}
	for _, pair := range pairs {
		t.Run(pair.check+" asks "+pair.agent, func(t *testing.T) {
			t.Parallel()
			_, check := programs(t, pair.check)
			plain, secure := startAlone(t, pair.agent, ""), startAlone(t, pair.agent, keys)
			refused := 3 // it can tell that the key is wrong
			if pair.check == "d12ac39" {
				refused = 2
			}
			judge := func(a *program.Agent, keys string, code int, says string) {
				t.Helper()
				testaid.Await(t, 30*time.Second, func() error {
					if r := run(t, check, "-H", a.Addr(), "-k", keys); r.Code != code || !strings.Contains(r.Out, says) {
						return fmt.Errorf("-k %q: %+v, want %d %s", keys, r, code, says)
					}
					return nil
				})
			}
			judge(plain, "", 0, "1 node online")
			judge(secure, keys, 0, "1 node online")
			judge(secure, checkKey, 0, "1 node online")
			judge(secure, "", refused, "key")
			judge(secure, other, refused, "key")
			host, port := unusedAddr(t)
			for a, keys := range map[*program.Agent]string{plain: "", secure: keys} {
				r := program.Run(t, "awa-agent", "node", "add", "x1", host, port, "--agent", a.Addr(), "--key-file", keys)
				if r.Code != 0 {
					t.Fatalf("node add = %+v, want exit code 0", r)
				}
				judge(a, keys, 2, "x1")
				a.Kill()
				judge(a, keys, 2, "AWA CRITICAL")
			}
		})
	}
}
