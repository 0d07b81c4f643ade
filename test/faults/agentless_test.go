//go:build system && !only

package faults

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// Only agents with the label probe a node that was added with --from. The others use their results.
func TestAgentless_from(t *testing.T) {
	t.Parallel()
	c := newSmallCluster(t, 5)
	others, watchers := c.agents[:3], c.agents[3:]
	r := newReceiver(c)
	r.subscribe()
	c.startProbing(watchers...)
	bmc := c.addAppliance("bmc7", others...)
	packets := bmc.startCapture()

	c.edit(c.n(1), "node", "add", "bmc7", bmc.addr, "443", "--tcp", "--from", "site=b")
	c.awaitVerdict("bmc7", "online", c.agents...)
	for _, a := range others {
		c.wantSeenBy("bmc7", a, watchers)
	}

	bmc.cutOff()
	c.awaitVerdict("bmc7", "offline", c.agents...)
	r.awaitOnly(say.Offline("bmc7"))
	bmc.clearFirewall()
	c.awaitVerdict("bmc7", "online", c.agents...)
	r.awaitOnly(say.Offline("bmc7"), say.Back("bmc7"))

	checks := c.startPollingOnly(others)
	for _, a := range watchers {
		a.powerOff()
	}
	c.awaitVerdict("bmc7", "unjudged", others...)
	if text := c.askWith([]string{"--node", "bmc7"}, others[0]).Text; !strings.Contains(text, "not checked") {
		t.Errorf("without its watchers, check_awa says of bmc7: %s", text)
	}
	r.awaitTitle("n4 ") // the watchers' own death
	wantNeverOffline(t, "bmc7", checks.soFar())
	c.wantVerdict("bmc7", "unjudged", others...)

	titles := r.titles()
	alarms := slices.DeleteFunc(slices.Clone(titles), func(title string) bool {
		return !strings.Contains(title, "bmc7") || !strings.Contains(title, "offline")
	})
	if len(alarms) != 1 {
		t.Errorf("%d messages call bmc7 offline, want 1: %q", len(alarms), titles)
	}
	for _, a := range others {
		if sent := packets.matching(func(p packet) bool { return p.source == a.host.addr }); len(sent) > 0 {
			t.Errorf("%s lacks the label, but sent %d packets to bmc7, first %+v", a.name, len(sent), sent[0])
		}
	}
	if len(packets.matching(func(p packet) bool { return p.isSYN })) == 0 {
		t.Error("the capture missed the watchers' probes")
	}
}

// A node that only the last of eight agents reaches is not CRITICAL in any check, until it dies.
func TestAgentless_oneAgentReaches(t *testing.T) {
	t.Parallel()
	const watchFor = 15 * time.Second // three background checks, and seven probe intervals
	c := newSmallCluster(t, 8)
	c.startProbing()
	bmc := c.addAppliance("bmc7", c.agents[:7]...)

	checks := c.startPolling(time.Second)
	c.edit(c.n(1), "node", "add", "bmc7", bmc.addr, "443", "--tcp")
	over := time.After(watchFor)
	first := witnessed{asked: "n1", began: time.Now(), answer: c.ask(c.n(1))}
	<-over
	answers := append(checks.soFar(), first)
	wantNeverOffline(t, "bmc7", answers)
	if i := slices.IndexFunc(answers, func(w witnessed) bool { return w.State == stateCritical }); i >= 0 {
		t.Errorf("asked %s: CRITICAL, %s", answers[i].asked, answers[i].Text)
	}
	if seenBy := c.seenBy("bmc7", c.n(1)); !slices.Equal(seenBy, []string{"n8"}) {
		t.Errorf("n1 says that bmc7 is seen by %q, want n8", seenBy)
	}

	bmc.cutOff()
	c.awaitVerdict("bmc7", "offline", c.agents...)
}

// Ping-only nodes are online until they die, over IPv4 and IPv6, and with both raw and ping sockets.
func TestAgentless_ping(t *testing.T) {
	t.Parallel()
	const subnet6 = "2001:db8::" // for documentation (RFC 3849)
	c := newSmallCluster(t, 2)
	ups := c.net.addHost("ups", 70)
	for i, h := range []*host{c.n(1).host, c.n(2).host, ups} {
		h.ip("addr", "add", fmt.Sprintf("%s%d/64", subnet6, i+1), "dev", "eth0", "nodad")
	}
	c.n(1).host.sysctl("net/ipv4/ping_group_range", "1 0") // closed
	c.n(2).host.sysctl("net/ipv4/ping_group_range", "0 0")
	c.startProbing()

	c.edit(c.n(1), "node", "add", "ups4", ups.addr, "--ping")
	c.edit(c.n(1), "node", "add", "ups6", subnet6+"3", "--ping")
	c.awaitVerdict("ups4", "online", c.agents...)
	c.awaitVerdict("ups6", "online", c.agents...)

	ups.cutOff() // IPv4 only
	c.awaitVerdict("ups4", "offline", c.agents...)
	c.wantVerdict("ups6", "online", c.agents...)
	ups.linkDown()
	c.awaitVerdict("ups6", "offline", c.agents...)
}

// The address of a device is also that of a container bridge on the three agents that would probe it.
func TestAgentless_ownServerIsNoEvidence(t *testing.T) {
	t.Parallel()
	c := newSmallCluster(t, 4)
	ups := c.net.addHost("ups", 70)
	for _, a := range c.agents[:3] {
		a.host.sysctl("net/ipv4/conf/all/arp_ignore", "1") // the fourth agent must get to the device
		a.host.ip("link", "add", "docker0", "up", "type", "bridge")
		a.host.ip("addr", "add", ups.addr+"/31", "dev", "docker0")
	}
	c.startProbing()
	c.edit(c.n(1), "node", "add", "ups", ups.addr, "--ping")
	c.awaitVerdict("ups", "online", c.agents...)
	ups.linkDown()
	c.awaitVerdict("ups", "offline", c.agents...)
}

// No agent can check a name that resolves to loopback, until the name server is corrected.
func TestAgentless_nameResolvesToLoopback(t *testing.T) {
	t.Parallel()
	const name = "dns1.awa.test"
	c := newSmallCluster(t, 4) // the fourth agent probes only if the others can't
	c.names = newNameServer(c.net.bridge)
	c.names.set(name, "127.0.1.1")
	dns1 := c.addAppliance("dns1")
	c.startProbing()
	c.edit(c.n(1), "node", "add", "by-ping", name, "--ping")
	c.edit(c.n(1), "node", "add", "by-port", name, "443", "--tcp")
	for _, a := range c.agents {
		testaid.Await(t, noticeWithin, func() error {
			if got := c.ask(a); !strings.Contains(got.Text, "by-ping and by-port are not checked: "+a.name+" would check") {
				return fmt.Errorf("%s says: %s", a.name, got.Text)
			}
			return nil
		})
	}
	c.names.set(name, dns1.addr)
	c.awaitVerdict("by-ping", "online", c.agents...)
	c.awaitVerdict("by-port", "online", c.agents...)
}

// A server's name gets a new address, where nothing answers yet, while the old server still runs.
func TestAgentless_waitLooksNamesUpAgain(t *testing.T) {
	t.Parallel()
	for name, silentFor := range map[string]time.Duration{"at once": 0, "the first query is lost": 3 * time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const moved = "moved.awa.test"
			c := newSmallCluster(t, 2)
			c.names = newNameServer(c.net.bridge)
			c.names.set(moved, c.addAppliance("old").addr)
			c.startProbing()
			c.edit(c.n(1), "node", "add", moved, moved, "443", "--tcp")
			c.awaitVerdict(moved, "online", c.agents...)

			c.names.set(moved, subnet+"77")
			<-time.After(awa.DefaultWatch) // for a sweep that has both agents, and until no lookup is new
			c.names.silence(true)
			time.AfterFunc(silentFor, func() { c.names.silence(false) })
			if got := c.askWith([]string{"--wait", "30s", "--ready", "--node", moved}, c.n(1)); got.State == stateOK {
				t.Errorf("its name leads to a dead address, and check_awa says: %s", got.Text)
			}
		})
	}
}

// Ping distinguishes a firewall from a power loss, but never makes an agent's node online.
func TestAgentless_pingIsLastOpinion(t *testing.T) {
	t.Parallel()
	onlyPing := say.Of(diagnosis.OnlyPing).Why()
	c := newSmallCluster(t, 5)
	c.startProbing()
	healthy, walled, dead := c.agents[:3], c.n(4), c.n(5)

	walled.host.iptables("-A", "INPUT", "-p", "tcp", "--dport", port, "-j", "DROP")
	// If its own calls still arrived, the others would know that the server is up without a ping.
	walled.host.iptables("-A", "OUTPUT", "-p", "tcp", "--dport", port, "-j", "DROP")
	dead.powerOff()
	c.awaitVerdict(walled.name, "offline", healthy...)
	c.awaitVerdict(dead.name, "offline", healthy...)
	for _, a := range healthy {
		testaid.Await(t, noticeWithin, func() error {
			got := c.askWith([]string{"--node", walled.name}, a)
			if !got.isCriticalFor(walled.name) || !strings.Contains(got.Text, onlyPing) {
				return fmt.Errorf("asked %s about a server behind a firewall: %s", a.name, got.Text)
			}
			return nil
		})
		got := c.askWith([]string{"--node", dead.name}, a)
		if !got.isCriticalFor(dead.name) || strings.Contains(got.Text, "answers ping") {
			t.Errorf("asked %s about a server without power: %s", a.name, got.Text)
		}
	}
}

// startProbing starts agents that probe ports every 2 s, and waits until all are online. The given ones get the label
// site=b.
func (c *cluster) startProbing(labeled ...*agent) {
	c.t.Helper()
	for i, a := range c.agents {
		args := []string{"--tcp-interval", "2s", "--join", c.n(1).host.addr}
		if i == 0 {
			args = []string{"--tcp-interval", "2s", "--first"}
		}
		if slices.Contains(labeled, a) {
			args = append(args, "--label", "site=b")
		}
		a.start(args...)
	}
	c.awaitOK()
}

// addAppliance adds a host whose port 443 is open, and which drops the packets of some agents.
func (c *cluster) addAppliance(name string, dropped ...*agent) *host {
	c.t.Helper()
	h := c.net.addHost(name, 70)
	h.inside(func() error {
		ln, err := net.Listen("tcp", h.addr+":443")
		if err == nil {
			c.t.Cleanup(func() { ln.Close() })
		}
		return err
	})
	for _, a := range dropped {
		h.dropFrom(a.host)
	}
	return h
}
