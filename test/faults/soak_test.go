//go:build system && !only

package faults

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// pace is the interval between live checks, which gives 4,800 checks in 20 minutes. soakLeast is
// the minimum that must complete.
const (
	pace      = 250 * time.Millisecond
	soakLeast = 2000
	soakWhole = 20 * time.Minute
)

// TestSoak checks healthy hosts with 2% packet loss, on a machine whose cores are all busy. There
// must be no false alarms.
func TestSoak(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for range runtime.NumCPU() {
		burnCPU(c.monitor)
	}
	for _, h := range c.hosts() {
		h.iptables("-A", "INPUT", "!", "-i", "lo", "-m", "statistic", "--mode", "random", "--probability", "0.02", "-j",
			"DROP")
	}
	var from []int
	for _, a := range c.agents {
		from = append(from, a.log.len())
	}

	lasts := *runFor
	checks, alarms, wrong, slowest := 0, 0, map[string]int{}, time.Duration(0)
	tick := time.NewTicker(pace)
	defer tick.Stop()
	for end := time.Now().Add(lasts); time.Now().Before(end); <-tick.C {
		got := c.ask(c.agents[checks%len(c.agents)])
		checks++
		slowest = max(slowest, got.took)
		for _, n := range got.Nodes {
			if n.Verdict != "online" {
				wrong[n.Verdict]++
			}
		}
		if got.State != 0 {
			alarms++
			t.Logf("a false alarm: %d, %s", got.State, got.Text)
		}
	}
	logged := 0
	for i, a := range c.agents {
		logged += len(a.log.sightings(from[i]))
	}
	lost := must(t, "ip", "netns", "exec", c.n(1).host.ns, "iptables", "-nvxL", "INPUT")
	fmt.Printf("\nThe soak, %v: %d live checks of 5 healthy nodes, the slowest took %.3f s.\nWrong verdicts: offline "+
		"%d, unreachable %d, mismatch %d. False alarms of check_awa: %d. Wrong lines in the agents' logs: %d.\nPackets "+
		"lost at n1: %s\n",
		lasts, checks, slowest.Seconds(), wrong["offline"], wrong["unreachable"], wrong["mismatch"], alarms, logged,
		droppedPackets(lost))
	if wrong["offline"] > 0 || alarms > 0 {
		t.Errorf("%d times offline and %d false alarms, of which there may be none", wrong["offline"], alarms)
	}
	if least := int(soakLeast * lasts / soakWhole); checks < least {
		t.Errorf("only %d live checks were made, not %d", checks, least)
	}
	if droppedPackets(lost) == "0" {
		t.Error("no packet was lost")
	}
}

// burnCPU keeps a core busy at low priority.
func burnCPU(on *host) {
	on.t.Helper()
	cmd := on.command("nice", "-n", "10", "sh", "-c", "while :; do :; done")
	testaid.NoError(on.t, cmd.Start())
	on.t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
}

// droppedPackets returns the packet count of the first DROP rule.
func droppedPackets(rules string) string {
	for line := range strings.Lines(rules) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[2] == "DROP" {
			return fields[0]
		}
	}
	return "0"
}

// TestSoakWithoutDeaths checks five healthy hosts through disruptions that aren't outages. Every
// node must stay online.
func TestSoakWithoutDeaths(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.spare = c.net.addHost("h6", 6)
	var from []int
	for _, a := range c.agents {
		from = append(from, a.log.len())
	}
	duplicate := func(got answer) bool { return len(got.Health) > 0 && got.Health[0].Code == "DUPLICATE" }
	copied := c.newAgent("n3", c.spare, c.spare.addr)
	copied.log.expected = true
	checks, wrong, alarms := 0, 0, 0
	for _, event := range []struct {
		name  string
		do    func()
		right func(answer) bool // accepts a justified alarm; nil if there is none
	}{
		{name: "the name server falls silent", do: func() { c.names.silence(true) }},
		{name: "it answers again", do: func() { c.names.silence(false) }},
		{name: "a firewall is loaded again", do: func() {
			for _, a := range c.agents {
				a.host.cutOff()
				<-time.After(100 * time.Millisecond)
				a.host.clearFirewall()
			}
		}},
		{name: "a node is renamed", do: func() { c.edit(c.n(2), "node", "set", "n5", "--name", "renamed") }},
		{name: "and named as before", do: func() { c.edit(c.n(2), "node", "set", "renamed", "--name", "n5") }},
		{name: "a host moves, and its name with it", do: func() {
			c.names.set(c.n(4).at, subnet+"44")
			c.n(4).host.readdress(subnet+"44", c.hosts()...)
			c.n(4).host.addr = subnet + "44"
		}},
		{name: "a copy of a data directory is started", right: duplicate, do: func() {
			must(t, "cp", "-a", c.n(3).data(), copied.data())
			copied.start()
		}},
		{name: "and stopped", right: duplicate, do: func() { copied.stop() }},
	} {
		event.do()
		tick := time.NewTicker(pace)
		for end := time.Now().Add(8 * time.Second); time.Now().Before(end); <-tick.C {
			got := c.ask(c.agents[checks%len(c.agents)])
			checks++
			for _, n := range got.Nodes {
				if n.Verdict != "online" {
					wrong++
					t.Errorf("%s: asked %s, %s is %s (%s: %s)", event.name, got.Agent, n.Name, n.Verdict, n.Stage, n.Error)
				}
			}
			if got.State != 0 && (event.right == nil || !event.right(got)) {
				alarms++
				t.Errorf("%s: a false alarm: %d, %s", event.name, got.State, got.Text)
			}
		}
		tick.Stop()
	}
	for i, a := range c.agents {
		for _, s := range a.log.sightings(from[i]) {
			t.Errorf("a false alarm in the log of %s: %+v", a.name, s)
		}
	}
	fmt.Printf("\nThe soak without deaths: %d live checks of 5 healthy nodes. Wrong verdicts: %d. False alarms: %d.\n",
		checks, wrong, alarms)
}
