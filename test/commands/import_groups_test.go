package commands

import (
	"path/filepath"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
)

// Each group of an imported node selects it, also after an agent has taken the node over.
func TestImport_groups(t *testing.T) {
	t.Parallel()
	a := rig.StartAlone(t, "--web", "127.0.0.1:0")
	file := filepath.Join(t.TempDir(), "servers.csv")
	rig.Write(t, file, "name,host,group\nw1,w1.onion,web\nw2,w2.onion,web|db\n") // .onion never resolves
	a.AwaitOutput("awa-agent node list", "a1")
	a.AwaitOutput("awa-agent node import --yes "+file, "exit 0")
	a.AwaitOutput("check_awa --label group=db -o json", `"name":"w2"`, `"member_of":\["db","web"\]`, "!w1", "exit 2")
	a.AwaitOutput("/check?label=group%3Ddb", say.Offline("w2"), "!w1")
	program.NewAgent(t, "w2", "--key-file", "", "--join", a.Addr()).Start()
	a.AwaitOutput("check_awa --label group=db -o json", `"name":"w2"`, `"version"`, "exit 0")
	a.AwaitOutput("awa-agent node list -o json", "member_of")
}

func TestImport_groupsOfAnAgent(t *testing.T) {
	t.Parallel()
	a := rig.StartAlone(t)
	file := filepath.Join(t.TempDir(), "servers.csv")
	rig.Write(t, file, "name,host,group\na1,a1.onion,db\nw1,w1.onion,web\n")
	a.AwaitOutput("awa-agent node list", "a1")
	a.MustRun("node import --yes " + file)
	a.AwaitOutput("check_awa --label group=db", "1 node online", "exit 0")
	a.MustRun("node import --yes "+file, "nothing was changed")
	rig.Write(t, file, "name,host,group\nw1,w1.onion,web\n")
	a.MustRun("node import --yes --prune "+file, "change 1, remove 0", "!also in db")
	a.MustRun("node list", "a1", "!also in db")
}
