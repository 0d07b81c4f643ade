//go:build system

package original

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestOriginal reads our cluster with a client like the original program's (Ruby, SQLite). It syncs
// with any agent and sees every node online.
func TestOriginal(t *testing.T) {
	testaid.Tool(t, "ruby")
	if out, err := exec.CommandContext(t.Context(), "ruby", "-e", "require 'sqlite3'").CombinedOutput(); err != nil {
		testaid.Skip(t, "the original program's client: ruby lacks sqlite3, test/install-debian.sh installs it: ",
			string(out))
	}
	c := rig.NewCluster(t, 3)
	a1, a2, a3, dir := c.Agents[0], c.Agents[1], c.Agents[2], t.TempDir()
	const row = "%-12s 127.0.0.1            %-6s %s\n"
	shows := func(a *rig.Agent, database, rest string) {
		t.Helper()
		out := rig.Must(t, "timeout", "60", "ruby", "status_client.rb", "127.0.0.1", a.Port(), filepath.Join(dir, database))
		rig.WantText(t, out, "^Name +Host +Port +Status\n"+
			fmt.Sprintf(row+row, "a1", a1.Port(), "Online", "a2", a2.Port(), "Online")+rest+"$")
	}
	for _, a := range c.Agents {
		shows(a, a.Name, fmt.Sprintf(row, "a3", a3.Port(), "Online"))
	}

	// Later, the same client fetches only the changes that it lacks. Its ids still match, although the
	// newest node was removed in between.
	a2.MustRun("node add gone 127.0.0.1 1")
	a2.MustRun("node remove gone")
	a2.MustRun("node add dead 127.0.0.1 2")
	a2.MustRun("node set dead --name down --port 1 --label role=database")
	a3.Kill()
	for _, database := range []string{"a1", "again"} {
		shows(a2, database, fmt.Sprintf(row+row, "a3", a3.Port(), "Offline", "down", "1", "Offline"))
	}
}

// TestOriginal_server lets a server like the original program's add itself to a cluster without a
// key. It counts as online and receives every change.
func TestOriginal_server(t *testing.T) {
	testaid.Tool(t, "ruby")
	c := rig.NewCluster(t, 2)
	a, port := c.Agents[0], rig.FreePort(t)
	_, stop := rig.StartServer(t, exec.Command("ruby", "server.rb", "old1", port, c.Agents[1].Addr()))
	for state := 3; state <= 5; state++ {
		a.AwaitOutput("check_awa -o table", "old1.*original program", "exit 0")
		rig.AwaitText(t, func() string { return rig.ReadPage("http://127.0.0.1:" + port + "/ping") },
			fmt.Sprint(`"db_state":`, state))
		a.MustRun(fmt.Sprint("node set old1 --label seen=", state))
	}
	stop()
	a.WantOutput("check_awa", say.AgentDown.Plugin("old1"), "exit 2")
}
