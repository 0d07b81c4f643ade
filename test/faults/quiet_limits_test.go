//go:build system && quiet

package faults

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

const (
	// deviceNet has the devices behind one firewall. It is a network for benchmarks (RFC 2544).
	deviceNet    = "198.18.0."
	deviceCount  = 150
	namedDevices = 60
	rackSize     = 100 // the first devices, which die together

	pingOfflineWithin = 30 * time.Second
	pingMessageWithin = time.Minute
)

// Seven agents ping a server that takes one ping a second, and 150 devices behind a firewall that passes 100. Their
// resolver allows each client 20 queries a second. Nothing is reported until the servers die, and the name server too.
func TestQuiet_rateLimits(t *testing.T) {
	c := newSmallCluster(t, 7)
	resolver := c.net.bridge
	c.names = newNameServer(resolver)
	resolver.iptables("-A", "INPUT", "-p", "udp", "--dport", "53", "-m", "hashlimit", "--hashlimit-name", "dns",
		"--hashlimit-mode", "srcip", "--hashlimit-above", "20/s", "-j", "DROP")
	shop := c.net.addHost("shop", 20)
	shop.limitPings("1/s", "5")
	firewall := c.net.addHost("firewall", 21)
	firewall.ip("route", "add", "local", deviceNet+"0/24", "dev", "lo")
	firewall.limitPings("100/s", "10")
	r := newReceiver(c)
	c.names.set("push.awa.test", r.addr)
	for _, a := range c.agents {
		a.host.ip("route", "add", deviceNet+"0/24", "via", firewall.addr)
		a.configure(map[string]string{"notify": "generic+http://push.awa.test" + webhookPath})
	}
	c.startAll()
	c.awaitVoters(5, voterMost)
	c.edit(c.n(1), "node", "add", "shop", shop.addr, "--ping")
	c.edit(c.n(1), "node", "add", "dns1", resolver.addr, "--ping")
	devices := c.addDevices()
	c.awaitOK()
	droppedAtFirst := resolver.droppedPackets() // first lookups are not paced until some get lost

	screen := c.startWatch(c.n(1))
	checks := c.startPolling(time.Second)
	<-time.After(*runFor)
	wantAllOK(t, checks.soFar())
	wantCalmScreen(t, "n1", screen.String(), len(c.agents)+2+deviceCount)
	if messages := r.all(); len(messages) > 0 {
		t.Errorf("%d messages arrived while all servers ran, first %v", len(messages), messages[0])
	}
	t.Logf("shop dropped %s pings, and the firewall %s", shop.droppedPackets(), firewall.droppedPackets())
	if dropped := resolver.droppedPackets(); dropped != droppedAtFirst {
		t.Errorf("the resolver dropped %s queries, want only the %s of the first lookups", dropped, droppedAtFirst)
	}
	if t.Failed() {
		return // after false alarms, the times of the true ones mean nothing
	}

	shop.iptables("-I", "INPUT", "-j", "DROP")
	c.wantPingAlarm(checks, r, "shop")
	resolver.iptables("-I", "INPUT", "-j", "DROP")
	c.wantPingAlarm(checks, r, "dns1")
	rack := fmt.Sprint(deviceNet, "1-", deviceNet, rackSize)
	firewall.iptables("-I", "INPUT", "-m", "iprange", "--dst-range", rack, "-j", "DROP")
	c.wantPingAlarm(checks, r, devices[:rackSize]...)
	for _, w := range checks.soFar() {
		for _, name := range devices[rackSize:] {
			if got := w.verdictOf(name); got != "online" {
				t.Fatalf("asked %s at %s: %s is %s, want online", w.asked, w.began.Format(clockFormat), name, got)
			}
		}
	}
}

// limitPings drops the echo requests above a rate.
func (h *host) limitPings(rate, burst string) {
	requests := []string{"-A", "INPUT", "-p", "icmp", "--icmp-type", "echo-request"}
	h.iptables(append(requests, "-m", "limit", "--limit", rate, "--limit-burst", burst, "-j", "ACCEPT")...)
	h.iptables(append(requests, "-j", "DROP")...)
}

// droppedPackets returns the counter of the host's first DROP rule.
func (h *host) droppedPackets() string {
	return regexp.MustCompile(`(\d+) +\d+ DROP`).FindStringSubmatch(h.iptables("-nvxL", "INPUT"))[1]
}

// addDevices lists the devices, the last ones by host name, and returns their node names.
func (c *cluster) addDevices() (names []string) {
	for i := 1; i <= deviceCount; i++ {
		name := fmt.Sprintf("device%03d", i)
		at := fmt.Sprint(deviceNet, i)
		if i > deviceCount-namedDevices {
			c.names.set(name+".awa.test", at)
			at = name + ".awa.test"
		}
		c.edit(c.n(1), "node", "add", name, at, "--ping")
		names = append(names, name)
	}
	return names
}

// wantPingAlarm checks how soon nodes that have just died are all offline at every agent, and a message names one.
func (c *cluster) wantPingAlarm(checks *pollers, r *receiver, nodes ...string) {
	c.t.Helper()
	died := time.Now()
	what := fmt.Sprintf("%s (%d dead)", nodes[0], len(nodes))
	var offline, notified time.Duration
	testaid.Await(c.t, 3*time.Minute, func() error {
		answers := checks.soFar()
		for _, a := range c.agents {
			i := slices.IndexFunc(answers, func(w witnessed) bool {
				return w.asked == a.name && !slices.ContainsFunc(nodes, func(n string) bool { return !w.isCriticalFor(n) })
			})
			if i < 0 {
				return fmt.Errorf("%s: not offline at %s", what, a.name)
			}
			offline = max(offline, answers[i].ended.Sub(died))
		}
		for _, m := range r.all() {
			if slices.ContainsFunc(nodes, func(n string) bool { return strings.Contains(m.title+m.body, n) }) {
				notified = m.arrived.Sub(died)
				return nil
			}
		}
		return fmt.Errorf("%s: no message names it", what)
	})
	c.t.Logf("%s: offline at every agent after %.1f s, message after %.1f s", what, offline.Seconds(), notified.Seconds())
	if offline > pingOfflineWithin || notified < 0 || notified > pingMessageWithin {
		c.t.Errorf("%s: want offline within %v, and the message within %v", what, pingOfflineWithin, pingMessageWithin)
	}
}
