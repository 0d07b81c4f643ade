package cli

import (
	"regexp"
	"testing"
)

// Without --tcp and --ping, node add says that the node needs an agent, with commands that work.
func TestNodeAdd_expectsAgent(t *testing.T) {
	k := newListKeeper(t)
	_, out, errs := runCommand(t, k.dir, "node", "add", "nas2", "192.0.2.4", "--agent", k.addr, "--key-file=")
	commands := regexp.MustCompile(`awa-agent (node set nas2 .*)`).FindAllStringSubmatch(errs, -1)
	if out != "nas2 is node 2 at 192.0.2.4:25483 (change 2).\n" || len(commands) != 2 {
		t.Fatalf("it prints %q and %q", out, errs)
	}
	for _, command := range commands {
		k.run(command[1], "nas2 is node 2")
	}
	k.run("node add nas3 192.0.2.5 --tcp", "!expected")
	k.run("node add nas4 192.0.2.6 -o json", "!expected")
}

func TestNodeSet_showsLabels(t *testing.T) {
	k := newListKeeper(t)
	k.run("node set a1 --label role=web", `\(change 2\)\.\nIts labels: role=web site=b\n$`)
	k.run("node set a1 --label role= --label site=", `\nIts labels: none\n$`)
	k.run("node set a1 --label role=db -o json", "!Its labels")
	k.run("node set a1 --name a2", "!Its labels")
}
