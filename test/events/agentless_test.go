//go:build system

package events

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// One agent watches 30 agentless nodes.
func TestAgentless(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	hole, err := testaid.OpenHole()
	testaid.NoError(t, err)
	defer hole.Close()
	open, silent := web.Listener.Addr().(*net.TCPAddr).Port, hole.Addr.Port
	_, closed, _ := net.SplitHostPort(testaid.FreeAddr(t))
	told, file := newNotices(t), filepath.Join(t.TempDir(), "servers")
	a := rig.StartAlone(t, "--web", "127.0.0.1:0", "--on-event", told.program)
	well := fmt.Sprintf("[all:vars]\nansible_host=127.0.0.1\nansible_port=%d\n[web]\na1\nweb[01:26]\n", open)

	rig.Write(t, file, well+"two words\n")
	a.AwaitOutput("awa-agent node import --yes "+file, "line 7: ", "exit 2")
	// No resolver asks a name server about .onion (RFC 7686).
	rig.Write(t, file, well+fmt.Sprintf("silent:%d\nclosed:%s\nlost ansible_host=lost.onion\n", silent, closed))
	a.AwaitOutput("awa-agent node import "+file, `change +a1 .*also in web`, "add --yes to make 30 changes", "exit 2")
	a.AwaitOutput("awa-agent node import --yes "+file, "Made 30 changes", "exit 0")
	imported := time.Now()
	a.AwaitOutput("awa-agent node import "+file, "already up to date", "exit 0")
	a.AwaitOutput(fmt.Sprintf("awa-agent node add switch1 127.0.0.1 %s --tcp=%d,%d", closed, silent, open), "is node 31")
	a.AwaitOutput(fmt.Sprintf("awa-agent node add switch1 127.0.0.1 --tcp %s,%d,%d", closed, silent, open),
		"already up to date")

	silence := "(" + say.NoAnswer.Why() + "|" + strings.Replace(say.Of(diagnosis.OnlyPing).Port(1).Why(), "1", `\d+`,
		1) + ")" // depending on whether the test's user may ping
	line := "AWA CRITICAL - " + say.Offline("silent") + ": " + silence + ". " + say.PortClosed.Plugin("closed") + ". " +
		say.Of(diagnosis.NameUnknown).Plugin("lost") + ` \(28 of 31 online\) \|`
	a.AwaitOutput("check_awa -v", line, "Check the service on port", "!systemctl", "exit 2")
	a.AwaitOutput("check_awa --node switch1 -o json", `"verdict":"online"`, `"tcp":\["`+closed, `!"version"|skew_s`)
	a.AwaitOutput("check_awa --node web01 -o influx", `awa_node,.*group=web.*node=web01 .*online=1i`)
	a.AwaitOutput("/check", line)
	a.AwaitOutput("/", "3 of 31 nodes are offline")
	a.AwaitOutput("/metrics", `awa_node_online{label_group="web",node="web26"} 1`,
		`awa_node_online{label_group="web",node="silent"} 0`, "awa_isolated 0", "awa_voters 1")
	a.AwaitOutput("/sd", "a1", "!web01")
	a.AwaitOutput("awa-agent events --node silent", "offline .*"+silence)
	told.awaitDead("closed", "lost", "silent")

	a.AwaitOutput("awa-agent node maintain closed --until-online", "exit 0")
	// An agent takes a node that comes online in its first 10 s for one that was never away.
	testaid.Eventually(t, "the agent has watched for over 10 s", func() bool { return time.Since(imported) > 12*time.Second })
	a.AwaitOutput(fmt.Sprint("awa-agent node set closed --port ", open), "exit 0")
	program.NewAgent(t, "web01", "--key-file", "", "--join", a.Addr()).Start()
	a.AwaitOutput("check_awa --node lost --node web01 -o json", `"asked":1`, `"version"`)
	a.AwaitOutput("awa-agent node list", "!maintenance", `web02 .*\(no agent, from servers\)`, "!web01 .*no agent")

	rig.Write(t, file, strings.Replace(well, "01:", "02:", 1))
	a.AwaitOutput("awa-agent node import --prune --source other "+file, "change 1, remove 0", "change +a1 ")
	a.AwaitOutput("awa-agent node import --prune --yes "+file, "Made 3 changes")
	a.AwaitOutput("check_awa", "OK - 28 nodes online")
	told.awaitDead()
	a.AwaitOutput("awa-agent node add localhost --tcp "+closed, "at localhost:"+closed)
}

// Each command that gives a node port 3306 warns once, and still makes the change.
func TestAgentless_port3306(t *testing.T) {
	t.Parallel()
	const warning = "Warning: MariaDB .* port 3306"
	const host = "db.onion" // never resolves, so no real database is probed
	a := rig.StartAlone(t)
	once := func(line string, patterns ...string) {
		t.Helper()
		out := a.Read(line)
		rig.AwaitText(t, func() string { return out }, append(patterns, "exit 0", "!(?s)Warning.*Warning")...)
	}
	a.AwaitOutput("awa-agent node list", "a1")
	once("awa-agent node add db1 "+host+" 3306 --tcp", warning, "give db1 another")
	once("awa-agent node set db1 --label role=db", "!Warning")
	once("awa-agent node set db1 --port 22", "!Warning")
	once("awa-agent node set db1 --port 22,3306", warning)

	file := filepath.Join(t.TempDir(), "servers.csv")
	rig.Write(t, file, fmt.Sprintf("db2,%[1]s,3306\ndb3,%[1]s,3306\nweb1,%[1]s,22\n", host))
	once("awa-agent node import --yes "+file, warning, `2 nodes \(db2 and db3\)`, "Made 3 changes")
	rig.Write(t, file, fmt.Sprintf("web1,%s,22\n", host))
	once("awa-agent node import --yes --prune "+file, "!Warning", "Made 2 changes")
}
