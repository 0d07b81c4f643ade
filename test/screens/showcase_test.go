//go:build system

package screens

import (
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/past"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

const diskFull = "DISK CRITICAL - free space: /srv 9 GB (4%)"

// showcaseHistory is the past of the cluster of startShowcase. The incidents that have not ended match its present.
var showcaseHistory = []past.Incident{
	{Node: "web3", Kind: past.AgentDown, Ago: 7 * time.Minute},
	{Node: "web3", Kind: past.Reboot, Ago: 12 * time.Hour, Lasted: 52 * time.Second},
	{Node: "web3", Kind: past.AgentDown, Ago: 6 * past.Day, Lasted: 14 * time.Minute},
	{Node: "web2", Kind: past.Reboot, Ago: 13 * time.Hour, Lasted: 47 * time.Second},
	{Node: "app1", Kind: past.Reboot, Ago: 11 * time.Hour, Lasted: 58 * time.Second},
	{Node: "app2", Kind: past.Crash, Ago: 390 * time.Minute, Lasted: 4 * time.Minute},
	{Node: "backup1", Kind: past.Maintenance, Ago: 160 * time.Minute, Text: "new disks"},
	{Node: "cache1", Kind: past.PacketLoss, Ago: 19 * time.Hour, Lasted: 45 * time.Minute, Text: "about 16%"},
	{Node: "mail1", Kind: past.CheckWarning, Ago: 22 * time.Hour, Lasted: 100 * time.Minute, Check: "queue",
		Text: "WARNING - 412 messages"},
	{Node: "mail1", Kind: past.NoAnswer, Ago: 20 * past.Day, Lasted: 3 * time.Hour},
	{Node: "nas1", Kind: past.PortClosed, Ago: 17 * time.Hour, Lasted: 18 * time.Minute},
	{Node: "switch1", Kind: past.NoAnswer, Ago: 64 * past.Day, Lasted: 5 * time.Minute},
	{Node: "db1", Kind: past.Reboot, Ago: 21 * past.Day, Lasted: 2 * time.Minute},
	{Node: "db2", Kind: past.CheckCritical, Ago: 37 * time.Minute, Check: "disk", Text: diskFull},
	{Node: "db2", Kind: past.CheckWarning, Ago: 272 * time.Minute, Check: "disk",
		Text: "DISK WARNING - free space: /srv 21 GB (9%)"},
	{Node: "db2", Kind: past.CheckWarning, Ago: 8 * past.Day, Lasted: time.Hour, Check: "load", Text: "LOAD WARNING - 9.12"},
	{Node: "db2", Kind: past.NoAnswer, Ago: 14*past.Day - 4*time.Hour, Lasted: 23 * time.Minute},
	{Node: "db2", Kind: past.Reboot, Ago: 23*past.Day - 8*time.Hour, Lasted: 2 * time.Minute},
	{Node: "db2", Kind: past.CheckWarning, Ago: 31 * past.Day, Lasted: 20 * time.Minute, Check: "replica",
		Text: "WARNING - 95 s behind db1"},
	{Node: "db2", Kind: past.Maintenance, Ago: 37*past.Day - 5*time.Hour, Lasted: 2 * time.Hour, Text: "more memory"},
	{Node: "db2", Kind: past.Crash, Ago: 49*past.Day + 7*time.Hour, Lasted: 6 * time.Minute},
	{Node: "db2", Kind: past.Reboot, Ago: 58*past.Day - 8*time.Hour, Lasted: 2 * time.Minute},
	{Node: "db2", Kind: past.AgentDown, Ago: 72*past.Day + 2*time.Hour, Lasted: 72 * time.Minute},
}

// showcaseChecks has the output of each local check, by node and check.
var showcaseChecks = map[string]map[string]string{
	"db2": {
		"disk":     diskFull,
		"load":     "LOAD OK - load average: 1.12, 0.98, 0.91",
		"postgres": "/run/postgresql:5432 - accepting connections",
		"replica":  "OK - 0.2 s behind db1",
	},
	"db1":   {"disk": "DISK OK - free space: /srv 140 GB (61%)"},
	"mail1": {"queue": "OK - 3 messages"},
}

// startShowcase starts a cluster of twelve nodes with a made-up past of 90 days. web3 is dead, the disk of db2 is full,
// and backup1 is under maintenance. It returns web1, which has the history.
func startShowcase(t *testing.T) *rig.Agent {
	t.Helper()
	c := newShowcase(t)
	for name := range strings.FieldsSeq("web1 web2 app1 app2 cache1 db1 db2 mail1") {
		c.add(name, "--cluster-name", "prod-eu", "--checks", checksPrinting(t, showcaseChecks[name]))
	}
	web1 := c.agents[0]
	for _, name := range []string{"web3", "backup1"} {
		c.add(name).Kill() // before it can get a vote
	}
	web1.MustRun(`node maintain backup1 --until-online --reason "new disks"`)
	web1.MustRun(fmt.Sprintf("node add nas1 127.10.0.20 %d --tcp --label role=nas --label rack=r2", openPort(t, "127.10.0.20")))
	web1.MustRun("node add switch1 127.10.0.21 --ping --label role=net --label rack=r1")
	web1.AwaitOutput("check_awa", "DISK CRITICAL")
	invent(web1, 105*past.Day, showcaseHistory)
	web1.AwaitOutput("/", say.Offline("web3"), "DISK CRITICAL", "switch1")
	return web1
}

// showcase is a cluster whose agents have a key, addresses of their own, and a page.
type showcase struct {
	t      *testing.T
	key    string
	agents []*rig.Agent
}

func newShowcase(t *testing.T) *showcase { return &showcase{t: t, key: program.NewKey(t)} }

// add starts an agent with the labels role and rack, and waits until it is on the list.
func (c *showcase) add(name string, args ...string) *rig.Agent {
	c.t.Helper()
	how := "--first"
	if len(c.agents) > 0 {
		how = "--join=" + c.agents[0].Addr()
	}
	host := fmt.Sprintf("127.10.0.%d", len(c.agents)+1)
	_, port, _ := net.SplitHostPort(testaid.FreeAddr(c.t))
	role := "role=" + strings.TrimRight(name, "0123456789")
	rack := fmt.Sprint("rack=r", len(c.agents)%2+1)
	usual := []string{how, "--my-host", host, "--listen", host + ":" + port, "--web", host + ":0", "--watch", "1s",
		"--key-file", c.key, "--label", role, "--label", rack}
	a := rig.NewAgent(c.t, name, append(usual, args...)...)
	a.Key = c.key
	a.Start()
	a.AwaitLogLine("registered")
	c.agents = append(c.agents, a)
	return a
}

// checksPrinting returns a value of --checks. Each check prints its text, and is critical if the text says so.
func checksPrinting(t *testing.T, texts map[string]string) string {
	t.Helper()
	checks := map[string]any{}
	for name, text := range texts {
		const script = `echo "$0"; case $0 in *CRITICAL*) exit 2; esac`
		checks[name] = map[string]any{"args": []string{"/bin/sh", "-c", script, text}, "attempts": 1, "interval": "5s"}
	}
	value, err := json.Marshal(checks)
	testaid.NoError(t, err)
	return string(value)
}

// openPort returns a port on host that accepts connections until the test ends.
func openPort(t *testing.T, host string) int {
	t.Helper()
	ln, err := net.Listen("tcp", host+":0")
	testaid.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln.Addr().(*net.TCPAddr).Port // the kernel's backlog takes the few probes of a test
}

// invent restarts the agent with a made-up history.
func invent(a *rig.Agent, age time.Duration, incidents []past.Incident) {
	a.T.Helper()
	a.MustTerminate()
	testaid.NoError(a.T, past.Write(a.Data(), age, incidents))
	a.Start()
}

// startYoung starts a healthy cluster of three servers that has no past.
func startYoung(t *testing.T) *rig.Agent {
	t.Helper()
	c := newShowcase(t)
	for _, name := range []string{"web1", "web2", "db1"} {
		c.add(name)
	}
	c.agents[0].AwaitOutput("check_awa", "3 nodes online")
	return c.agents[0]
}

// startRack starts an agent that watches 999 ports in 25 racks, with a year of flapping. The rack r07 is down.
func startRack(t *testing.T) *rig.Agent {
	t.Helper()
	a := newShowcase(t).add("mon1", "--cluster-name", "dc-fra", "--watch", "5s", "--label", "rack=r25")
	_, closed, _ := net.SplitHostPort(testaid.FreeAddr(t))
	list := "name,host,port,rack,role\n"
	var up []string
	var down []past.Incident
	for i := range 999 {
		rack := fmt.Sprintf("r%02d", i/40+1)
		name := fmt.Sprintf("%s-n%02d", rack, i%40+1)
		host := fmt.Sprintf("127.11.%d.%d", i/40+1, i%40+1)
		port := closed
		if rack == "r07" {
			down = append(down, past.Incident{Node: name, Kind: past.PortClosed, Ago: 4 * time.Minute})
		} else {
			port = fmt.Sprint(openPort(t, host))
			up = append(up, name)
		}
		list += fmt.Sprintf("%s,%s,%s,%s,compute\n", name, host, port, rack)
	}
	rig.Write(t, a.Dir+"/nodes.csv", list)
	a.MustRun("node import nodes.csv --yes")
	invent(a, 365*past.Day, append(past.Flapping(up), down...))
	a.AwaitOutput("/metrics", `awa_nodes\{verdict="online"\} 960\n`, `awa_nodes\{verdict="offline"\} 40\n`)
	return a
}
