//go:build system && !only

package faults

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// The ping nodes of TestPing_manyDeadAddresses. They are in 198.18.0.0/16, a network for benchmarks (RFC 2544).
const (
	deadAddresses   = 600
	livingAddresses = 100
)

// Requests to dead addresses on the local network wait for ARP, and fill the send buffers that living nodes need too.
func TestPing_manyDeadAddresses(t *testing.T) {
	// The cases don't run in parallel, because all namespaces share one ARP table, which has 1,024 entries by default.
	for name, groups := range map[string]string{"ping socket": "0 0", "raw socket": "1 0"} {
		t.Run(name, func(t *testing.T) {
			c := newPingCluster(t, groups)
			a := c.n(1)
			testaid.Await(t, time.Minute, func() error { return checkPingNodes(t, c.ask(a)) })
			for began := time.Now(); time.Since(began) < 3*awa.DefaultWatch; {
				testaid.NoError(t, checkPingNodes(t, c.ask(a)))
			}
			testaid.Await(t, time.Minute, func() error { return checkPingEvents(c) })
			usesRawSocket := strings.Count(must(t, "ip", "netns", "exec", a.host.ns, "cat", "/proc/net/raw"), "\n") > 1
			if usesRawSocket != (name == "raw socket") {
				t.Errorf("the agent uses a raw socket: %t", usesRawSocket)
			}
		})
	}
}

// newPingCluster starts one agent whose server has the given ping_group_range, and adds the ping nodes.
func newPingCluster(t *testing.T, groups string) *cluster {
	c := &cluster{t: t, net: newNetwork(t), dir: t.TempDir()}
	c.monitor = c.net.addHost("monitor", 100)
	devices := c.net.addHost("devices", 2)
	h := c.net.addHost("h1", 1)
	h.ip("addr", "add", "198.18.255.1/16", "dev", "eth0")
	h.inside(func() error { return os.WriteFile("/proc/sys/net/ipv4/ping_group_range", []byte(groups), 0) })
	c.newKey("cluster.key")
	must(t, program.Path("awa-agent"), "key", "new-check", "--key-file", c.clusterKey(), c.checkKey())
	a := c.newAgent("n1", h, h.addr)
	c.agents = []*agent{a}
	a.start("--first")
	testaid.Eventually(t, "the agent is ready", func() bool { return c.ask(a).State == 0 })

	client, err := newClient(c.clusterKey(), c.monitor)
	testaid.NoError(t, err)
	defer client.Close()
	add := func(name, addr string) {
		data, err := json.Marshal(map[string]any{"name": name, "host": addr, "port": awa.DefaultPort, awa.KeyICMP: true})
		testaid.NoError(t, err)
		_, _, err = client.Edit(t.Context(), a.addr(), awa.Edit{Action: awa.Create, Data: data}, 0)
		testaid.NoError(t, err)
	}
	// The living nodes come last by id and by name, so that they are pinged when the buffers are full.
	for i := range deadAddresses {
		add(fmt.Sprint("dead", i), fmt.Sprintf("198.18.%d.%d", 1+i/200, 1+i%200))
	}
	for i := range livingAddresses {
		addr := fmt.Sprint("198.18.0.", 1+i)
		devices.ip("addr", "add", addr+"/16", "dev", "eth0")
		add(fmt.Sprint("living", i), addr)
	}
	return c
}

// checkPingNodes fails the test if a living node is called anything but online. It returns an error unless all nodes
// have had their first ping, and the dead ones are offline.
func checkPingNodes(t *testing.T, got answer) error {
	t.Helper()
	if len(got.Nodes) != 1+deadAddresses+livingAddresses {
		t.Fatalf("the check has %d nodes: %s", len(got.Nodes), got.Text)
	}
	var err error
	for _, n := range got.Nodes {
		isDead := strings.HasPrefix(n.Name, "dead")
		if n.Verdict == string(awa.Unjudged) {
			err = fmt.Errorf("%s is %s: %s", n.Name, n.Verdict, n.Error)
			continue
		}
		if !isDead && n.Verdict != string(awa.Online) {
			t.Fatalf("%s is %s: %s", n.Name, n.Verdict, n.Error)
		}
		if isDead && n.Verdict != string(awa.Offline) {
			err = fmt.Errorf("%s is %s: %s", n.Name, n.Verdict, n.Error)
		}
	}
	return err
}

// checkPingEvents fails the test if a living node was ever away. It returns an error unless each dead node has an event.
func checkPingEvents(c *cluster) error {
	c.t.Helper()
	out, err := c.monitor.command(program.Path("awa-agent"), "events", "--agent", c.n(1).host.addr,
		"--key-file", c.checkKey(), "-o", "json").Output()
	testaid.NoError(c.t, err)
	offline := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		var e awa.Event
		testaid.NoError(c.t, json.Unmarshal([]byte(line), &e))
		isGoodNews := e.Kind == awa.EventJoined || e.Kind == awa.EventOnline
		if strings.HasPrefix(e.Node, "living") && !isGoodNews {
			c.t.Fatalf("a living node has the event %s", line)
		}
		if e.Kind == awa.EventOffline {
			offline[e.Node] = true
		}
	}
	if len(offline) != deadAddresses {
		return fmt.Errorf("%d nodes have an offline event, want %d", len(offline), deadAddresses)
	}
	return nil
}
