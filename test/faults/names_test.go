//go:build system && !only

package faults

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/say"
)

// knownWithin is how long an agent's condition may take to show everywhere. That takes two sweeps: its
// own and the queried agent's. An unlisted agent is reported after 15 s.
const knownWithin = 30 * time.Second

// TestNames covers servers that are replaced, cloned and renamed. It queries every agent.
func TestNames(t *testing.T) {
	t.Parallel()
	playAll(t, "Names", claimRows())
}

// TestAddresses covers names and addresses that lead nowhere, and partial views of the cluster.
func TestAddresses(t *testing.T) {
	t.Parallel()
	playAll(t, "Addresses and views", slices.Concat(unreachedRows(), addressRows(), viewRows()))
}

// expectAtEach returns the same expectation for each of the agents.
func expectAtEach(e expect, numbers ...int) []expect {
	all := make([]expect, len(numbers))
	for i, number := range numbers {
		all[i] = e
		all[i].ask = []int{number}
		if number == 6 {
			all[i].view = cmp.Or(e.view, "n3")
		}
	}
	return all
}

// claimRows returns the rows in which agents claim a node.
func claimRows() []row {
	begin := func(c *cluster, a *agent, args ...string) {
		c.extra = a
		a.log.expected = true
		for range 3 { // restart it as systemd would
			a.start(args...)
			a.kill()
		}
		a.start(args...)
		c.n(3).stop()
		c.n(3).start()
	}
	duplicate := expect{alarm: 2, health: []string{"DUPLICATE"}, also: []string{subnet + "3:25483", subnet + "6:25483"}}
	stop := func(c *cluster) { c.extra.kill() }
	removed := expect{alarm: 1, count: 4, health: []string{"UNLISTED"}}
	gone := removed
	gone.also, gone.view = []string{" was removed from the list by "}, "n3"
	removed.also = []string{"n3 at " + subnet + "3:25483"}
	better := removed
	better.ask, better.view = []int{3, 1}, "n1"
	return []row{{
		name: "a second machine with a node's name",
		breaks: func(c *cluster) {
			begin(c, c.newAgent("n3", c.spare, c.spare.addr), "--join", c.n(1).host.addr)
		},
		expect: expectAtEach(duplicate, 1, 2, 3, 4, 5, 6),
		within: knownWithin, mend: stop,
	}, {
		name: "a copy of a node's data directory on a second machine",
		breaks: func(c *cluster) {
			a := c.newAgent("n3", c.spare, c.spare.addr)
			c.n(3).stop()
			must(c.t, "cp", "-a", c.n(3).data(), a.data())
			c.n(3).start()
			begin(c, a)
		},
		expect: expectAtEach(duplicate, 1, 2, 3, 4, 5, 6),
		within: knownWithin, mend: stop,
	}, {
		name: "a server rebuilt at its address",
		breaks: func(c *cluster) {
			c.n(3).powerOff()
			c.n(3).empty()
			c.n(3).start("--join", c.n(1).host.addr)
		},
		expect: expectAtEach(expect{alarm: 0}, 1, 2, 3, 4, 5),
		within: waitMost, mend: func(*cluster) {},
	}, {
		name: "a node that runs is removed, and started again",
		breaks: func(c *cluster) {
			c.edit(c.n(1), "node", "remove", "n3")
			c.n(3).stop()
			c.n(3).start()
		},
		expect: append(expectAtEach(removed, 1, 2, 4, 5), append(expectAtEach(gone, 3), better)...),
		within: knownWithin,
		mend: func(c *cluster) {
			c.n(3).stop()
			c.n(3).start("--join", c.n(1).host.addr)
		},
	}}
}

// unreachedRows returns the rows in which the others can't reach a new agent, n6.
func unreachedRows() []row {
	newcomer := func(at string, before func(*cluster)) func(*cluster) {
		return func(c *cluster) {
			if before != nil {
				before(c)
			}
			c.extra = c.newAgent("n6", c.spare, cmp.Or(at, c.spare.addr))
			c.extra.start("--join", c.n(1).host.addr)
		}
	}
	mend := func(c *cluster) {
		c.extra.kill()
		c.spare.clearFirewall()
		c.edit(c.n(1), "node", "remove", "n6")
		c.names.forget("n6.awa.test")
	}
	says := func(verdict, stage, addr, advice string) []expect {
		there := expect{alarm: 2, count: 6, nodes: []node{{name: "n6", verdict: verdict, stage: stage}}}
		itself := expect{alarm: 1, count: 6, view: "n6", health: []string{"NOT_REACHED"},
			also: []string{" can't reach n6 at " + addr + " (" + stage + ": ", advice}}
		return append(expectAtEach(there, 1, 2, 3, 4, 5), expectAtEach(itself, 6)...)
	}
	return []row{{
		name:   "a newcomer whose name the others can't resolve",
		breaks: newcomer("n6.nowhere.test", nil),
		expect: says("offline", "resolve", "n6.nowhere.test:25483", "set my_host to a name that their name servers know"),
		within: knownWithin, mend: mend,
	}, {
		name: "a newcomer whose port is blocked",
		breaks: newcomer("", func(c *cluster) {
			c.spare.iptables("-A", "INPUT", "!", "-i", "lo", "!", "-s", c.monitor.addr, "-p", "tcp", "--dport", port, "-j",
				"DROP")
		}),
		expect: says("offline", "connect", subnet+"6:25483", "open the port in the firewall"),
		within: knownWithin, mend: mend,
	}, {
		name:   "a newcomer whose name stands for 127.0.1.1",
		breaks: newcomer("n6.awa.test", func(c *cluster) { c.names.set("n6.awa.test", "127.0.1.1") }),
		expect: says("mismatch", "reply", "n6.awa.test:25483", "something else answers there"),
		within: knownWithin, mend: mend,
	}, {
		name:   "a newcomer that registers an address behind a NAT",
		breaks: newcomer(subnet+"222", nil),
		expect: says("offline", "connect", subnet+"222:25483", "set my_host and my_port to an address that they can reach"),
		within: knownWithin, mend: mend,
	}}
}

// addressRows returns the rows with addresses and names that work only after a delay, or only for
// some agents.
func addressRows() []row {
	var stop func()
	all := func(e expect) []expect { return expectAtEach(e, 1, 2, 3, 4, 5) }
	planned := func(error string) []expect {
		return all(expect{alarm: 2, count: 6, nodes: []node{{name: "n9", verdict: "offline", stage: "resolve", error: error}},
			says: say.Offline("n9") + ": "})
	}
	unplan := func(c *cluster) {
		c.names.silence(false)
		c.edit(c.n(1), "node", "remove", "n9")
	}
	slow := all(expect{alarm: 0, times: 5})
	for i := range slow {
		slow[i].args = []string{"--skew-warning", "0.1"}
	}
	return []row{{
		name: "a host with an IPv6 zone (fe80::…%eth0)",
		breaks: func(c *cluster) {
			c.n(4).stop()
			c.n(4).at = c.n(4).host.linkLocal() + "%eth0"
			c.n(4).start()
		},
		expect: all(expect{alarm: 0, more: func(got answer) error {
			if !slices.ContainsFunc(got.Nodes, func(n nodeAnswer) bool { return strings.HasSuffix(n.Host, "%eth0") }) {
				return errors.New("n4 is not known by its zone")
			}
			return nil
		}}),
		within: waitMost,
		mend: func(c *cluster) {
			c.n(4).stop()
			c.n(4).at = "n4.awa.test"
			c.n(4).start()
		},
	}, {
		name: "an agent that can't reach its own address (NAT)",
		breaks: func(c *cluster) {
			c.n(5).host.iptables("-A", "OUTPUT", "-d", c.n(5).host.addr, "-p", "tcp", "--dport", port, "-j", "DROP")
		},
		expect: all(expect{alarm: 0}),
		within: inAll,
		mend:   func(c *cluster) { c.n(5).host.clearFirewall() },
	}, {
		name:   "a planned node with a name that nobody knows",
		breaks: func(c *cluster) { c.edit(c.n(1), "node", "add", "n9", "n9.nowhere.test") },
		expect: planned("no such host"),
		within: inAll, mend: unplan,
	}, {
		name: "the same, and the name server is silent",
		breaks: func(c *cluster) {
			c.names.silence(true)
			c.edit(c.n(1), "node", "add", "n9", "n9.silent.test")
		},
		expect: planned("name server " + dnsAddr + ": "),
		within: knownWithin, mend: unplan, // the lookup of a name that never had an address takes 10 s
	}, {
		name: "check_awa -H NAME, and the name server falls silent",
		breaks: func(c *cluster) {
			home := "HOME=" + c.t.TempDir()
			for _, silent := range []bool{false, true} {
				c.names.silence(silent)
				cmd := c.monitor.command(program.Path("check_awa"), "-H", c.n(4).at, "-k", c.checkKey())
				cmd.Env = append(cmd.Env, home, "XDG_CACHE_HOME=")
				if out, err := cmd.CombinedOutput(); err != nil {
					c.t.Errorf("check_awa -H %s, the name server silent %v: %v: %s", c.n(4).at, silent, err, out)
				}
			}
		},
		expect: all(expect{alarm: 0}),
		within: inAll,
		mend:   func(c *cluster) { c.names.silence(false) },
	}, {
		name: "a connection that takes 300 ms, and --skew-warning 0.1",
		breaks: func(c *cluster) {
			stop = c.net.slow(c.n(3).host, 100*time.Millisecond) // for TCP, TLS and the answer
			c.n(3).stop()
			c.n(3).start()
		},
		expect: slow,
		within: waitMost,
		mend:   func(*cluster) { stop() },
	}}
}

// viewRows returns the rows in which an agent's answer must be short, fast, or combined with the other
// agents' views.
func viewRows() []row {
	open := func(c *cluster) {
		for _, h := range c.hosts() {
			h.clearFirewall()
		}
	}
	rack := func(c *cluster, action func(name, addr string) []string) {
		for i := 1; i <= 4; i++ {
			c.edit(c.n(1), action(fmt.Sprintf("app%d", i), fmt.Sprintf("%s%d", subnet, 200+i))...)
		}
	}
	var dead []node
	for i := 1; i <= 4; i++ {
		dead = append(dead, offline(fmt.Sprintf("app%d", i)))
	}
	quick := expect{alarm: 0, count: 1, quick: true, args: []string{"--node", "n2"}}
	mesh := func(rows ...string) func(answer) error {
		return func(got answer) error {
			var said []string
			for _, row := range got.Mesh.Rows {
				said = append(said, strings.Join(row.Agents, " ")+": "+strings.Join(row.Blind, " "))
			}
			if !slices.Equal(said, rows) || len(got.Mesh.Nobody) > 0 {
				return fmt.Errorf("the mesh is %q, and nobody sees %v", said, got.Mesh.Nobody)
			}
			return nil
		}
	}
	look := func(number, alarm int, rows []string, nodes ...node) expect {
		return expect{ask: []int{number}, alarm: alarm, nodes: nodes, args: []string{"--mesh"}, more: mesh(rows...)}
	}
	one, other := "n1: n3", "n3: n1" // only the others can ask each of them
	both := []string{one, other}
	return []row{{
		name: "all nodes of a rack dead",
		breaks: func(c *cluster) {
			rack(c, func(name, addr string) []string { return []string{"node", "add", name, addr, "--label", "rack=r7"} })
		},
		expect: expectAtEach(expect{alarm: 2, count: 9, nodes: dead, says: say.NoAnswer.Line("All 4 nodes of rack=r7")},
			1, 2, 3, 4, 5),
		within: inAll,
		mend: func(c *cluster) {
			rack(c, func(name, _ string) []string { return []string{"node", "remove", name} })
		},
	}, {
		name:   "a host check beside a host that is cut off",
		breaks: func(c *cluster) { c.n(3).host.cutOff() },
		expect: expectAtEach(quick, 1, 2, 4, 5),
		within: waitMost, mend: open,
	}, {
		name:   "one path cut, and the mesh",
		breaks: func(c *cluster) { c.cut([]int{1}, []int{3}) },
		expect: []expect{
			look(2, 1, both), look(4, 1, both), look(5, 1, both),
			look(1, 1, []string{one}, unreachable("n3")), look(3, 1, []string{other}, unreachable("n1")),
		},
		within: pathShownWithin, mend: open,
	}}
}

// linkLocal returns the host's link-local IPv6 address.
func (h *host) linkLocal() string {
	h.t.Helper()
	out := must(h.t, "ip", "-n", h.ns, "-6", "-o", "addr", "show", "dev", "eth0", "scope", "link")
	fields := strings.Fields(out)
	i := slices.Index(fields, "inet6")
	if i < 0 || i+1 == len(fields) {
		h.t.Fatalf("host %s has no link-local address: %q", h.name, out)
	}
	addr, _, _ := strings.Cut(fields[i+1], "/")
	return addr
}

// TestNoLeader partitions five voters from each other only. Two other agents still see each of them
// alive, but there is no leader, and the paths between the voters are broken.
func TestNoLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for i := 6; i <= 7; i++ {
		h := c.net.addHost(fmt.Sprintf("h%d", i), i)
		a := c.newAgent(fmt.Sprintf("n%d", i), h, h.addr)
		c.agents = append(c.agents, a)
		a.start("--join", c.n(1).host.addr)
	}
	c.edit(c.n(1), "node", "add", "planned", subnet+"99")
	c.edit(c.n(1), "node", "maintain", "planned", "--for", "1h")
	count := expect{ask: []int{6}, alarm: 0, count: 8, nodes: []node{offline("planned")}}
	if _, err := c.awaitExpected(count, time.Now(), waitMost); err != nil {
		t.Fatal(err)
	}
	for i := 1; i <= 5; i++ {
		for j := i + 1; j <= 5; j++ {
			c.cut([]int{i}, []int{j})
		}
	}
	began := time.Now()
	for _, number := range []int{6, 7} {
		e := expect{ask: []int{number}, alarm: 1, count: 8, nodes: []node{offline("planned")},
			health: []string{"PATH_BROKEN", "NO_LEADER"},
			more: func(got answer) error {
				if got.Leader != "" {
					return fmt.Errorf("the leader is %q", got.Leader)
				}
				return nil
			}}
		if _, err := c.awaitExpected(e, began, knownWithin); err != nil {
			t.Errorf("n%d after %v: %v", number, time.Since(began).Round(time.Millisecond), err)
		}
	}
	for _, h := range c.hosts() {
		h.clearFirewall()
	}
	if _, err := c.awaitExpected(count, time.Now(), waitMost); err != nil {
		t.Error(err)
	}
}

// TestRefusedHosts starts agents with hosts that others could not reach.
func TestRefusedHosts(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	h := c.net.addHost("h6", 6)
	for _, host := range []string{"localhost", "0.0.0.0", "::", "224.0.0.1", "255.255.255.255", "10.80.0.300"} {
		a := c.newAgent("n6", h, host)
		out, err := a.command("--join", c.n(1).host.addr).CombinedOutput()
		exit, ok := errors.AsType[*exec.ExitError](err)
		if !ok || exit.ExitCode() != 2 || !strings.Contains(string(out), "my_host: ") ||
			!strings.Contains(string(out), host) {
			t.Errorf("my_host %s: %v: %s", host, err, out)
		}
		cmd := c.monitor.command(program.Path("awa-agent"), "node", "add", "x", host, "--agent", c.n(1).host.addr,
			"--key-file", c.clusterKey())
		if out, err := cmd.CombinedOutput(); err == nil && host != "localhost" {
			t.Errorf("node add x %s: %s", host, out)
		}
	}
}
