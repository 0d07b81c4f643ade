//go:build system && quiet

package faults

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

const (
	loginEvery = 30 * time.Second
	// probeWindow is the 30 s of the promise, less the time by which a busy machine can delay a packet or its capture.
	probeWindow = 29500 * time.Millisecond
	// The most probes that an online node gets in that window.
	mostFromCluster = 3
	mostFromAgent   = 1
)

// watched is a server without an agent.
type watched struct {
	*service
	name    string
	death   death
	packets *capture
	died    time.Time
}

// Seven agents behind one address watch real servers, all with default settings, while people run check_awa and log
// in from that address. The servers notice nothing but the waits for SSH's greeting. Then they die, and the cluster
// notices in time.
func TestQuiet(t *testing.T) {
	duration := *runFor
	c := newSmallCluster(t, 7)
	c.putBehindNAT()
	servers := startWatchedServers(c)
	r := newReceiver(c)
	r.subscribe()
	c.startAll()
	c.awaitVoters(5, voterMost)
	c.awaitOK()

	screens := map[string]*testaid.Log{}
	for _, a := range c.agents[:3] {
		screens[a.name] = c.startWatch(a)
	}
	checks := c.startPolling(time.Second)
	for _, s := range servers {
		c.edit(c.n(1), "node", "add", s.name, s.host.addr, s.port, "--tcp")
	}
	c.keepLoggingIn(servers, duration)

	wantAllOK(t, checks.soFar())
	for name, screen := range screens {
		wantCalmScreen(t, name, screen.String(), len(c.agents)+len(servers))
	}
	if messages := r.all(); len(messages) > 0 {
		t.Errorf("%d messages arrived while all servers ran, first %v", len(messages), messages[0])
	}
	stranger := c.net.addOuterHost("stranger", 99)
	for _, s := range servers {
		s.wantFewProbes(c.agents)
		s.wantNoComplaints(stranger, duration)
	}
	if t.Failed() {
		return // after false alarms, the times of the true ones mean nothing
	}

	killAfterNextProbe(t, servers)
	for _, s := range servers {
		s.wantAlarmInTime(c, checks, r)
	}
}

// startWatchedServers starts the servers beyond the gateway. Each way to die is there with ping and without.
func startWatchedServers(c *cluster) []*watched {
	c.t.Helper()
	debian := func(h *host) *service { return startSSHD(h, testaid.Tool(c.t, "sshd")) }
	limited := func(h *host) *service {
		h.limitSSH()
		return debian(h)
	}
	var servers []*watched
	add := func(name string, start func(*host) *service, answersPing bool, end death) {
		h := c.net.addOuterHost(name, 20+len(servers))
		if !answersPing {
			h.sysctl("net/ipv4/icmp_echo_ignore_all", "1")
		}
		servers = append(servers, &watched{service: start(h), name: name, death: end, packets: h.startCapture()})
	}
	add("ssh-ping", debian, true, closedPort())
	add("ssh-noping", debian, false, closedPort())
	add("ufw-ping", limited, true, silence())
	add("ufw-noping", limited, false, silence())
	add("mariadb", startMariaDB, true, silence())
	if sshd := newerSSHD(); sshd != "" {
		add("openssh10", func(h *host) *service { return startSSHD(h, sshd) }, false, silence())
	} else {
		c.t.Log("OpenSSH 10 is left out: test/install-servers.sh needs micromamba to install it")
	}
	return servers
}

// keepLoggingIn logs in to each server from the monitor, at the start of the duration and every 30 s until its end.
func (c *cluster) keepLoggingIn(servers []*watched, duration time.Duration) {
	rounds := int(duration/loginEvery) + 1
	tick := time.NewTicker(loginEvery)
	defer tick.Stop()
	for round := range rounds {
		if round > 0 {
			<-tick.C
		}
		var logins sync.WaitGroup
		for _, s := range servers {
			logins.Go(func() {
				if err := s.login(c.monitor); err != nil {
					c.t.Errorf("%s: login %d of %d failed: %v", s.name, round+1, rounds, err)
				}
			})
		}
		logins.Wait()
	}
	c.t.Logf("tried %d logins on each of %d servers", rounds, len(servers))
}

// wantCalmScreen checks that `check_awa --watch` has shown all nodes online, and never a problem.
func wantCalmScreen(t *testing.T, agent, drawn string, nodes int) {
	t.Helper()
	if problem := regexp.MustCompile(`AWA (WARNING|CRITICAL|UNKNOWN)[ -~]*`).FindString(drawn); problem != "" {
		t.Errorf("check_awa --watch at %s showed %q", agent, problem)
	}
	if want := fmt.Sprintf("AWA OK - %d nodes online", nodes); !strings.Contains(drawn, want) {
		t.Errorf("check_awa --watch at %s never showed %q", agent, want)
	}
}

// probes returns the agents' attempts to connect to the server.
func (s *watched) probes() []packet {
	return s.packets.matching(func(p packet) bool { return p.isSYN && p.source == natAddr && p.ttl >= firstAgentTTL })
}

// wantFewProbes checks how often the cluster and each agent have tried the server's port.
func (s *watched) wantFewProbes(agents []*agent) {
	t := s.host.t
	t.Helper()
	probes := s.probes()
	peak := busiest(probes, probeWindow)
	t.Logf("%s: %d probes, at most %d in 30 s", s.name, len(probes), len(peak))
	if len(peak) == 0 || len(peak) > mostFromCluster {
		t.Errorf("%s: %d probes in 30 s, want 1 to %d: %s", s.name, len(peak), mostFromCluster, listProbes(peak, agents))
	}
	for i, a := range agents {
		own := slices.DeleteFunc(slices.Clone(probes), func(p packet) bool { return p.ttl != firstAgentTTL+i })
		if peak := busiest(own, probeWindow); len(peak) > mostFromAgent {
			t.Errorf("%s: %d probes from %s in 30 s: %s", s.name, len(peak), a.name, listProbes(peak, agents))
		}
	}
}

// listProbes returns the senders and times of the first probes.
func listProbes(probes []packet, agents []*agent) string {
	var items []string
	for _, p := range probes[:min(len(probes), 8)] {
		items = append(items, agents[p.ttl-firstAgentTTL].name+" at "+p.arrived.Format(clockFormat))
	}
	return strings.Join(items, ", ")
}

// wantNoComplaints checks that the daemon has noticed no probe, apart from those that wait for SSH's greeting. An
// ordinary connection from the stranger then shows that a complaint would have been seen.
func (s *watched) wantNoComplaints(stranger *host, watchedFor time.Duration) {
	t := s.host.t
	t.Helper()
	before := s.complaints()
	connections := s.loggedConnections()
	isAllowed := s.port == "22" && connections <= mostFromCluster+int(watchedFor/greetingEvery) &&
		len(before) <= linesPerConnection*connections
	if len(before) > 0 && !isAllowed {
		t.Errorf("%s: %d complaints, beginning with %q", s.name, len(before), before[:min(len(before), 8)])
		return
	}
	conn, err := stranger.dial(t.Context(), "tcp", net.JoinHostPort(s.host.addr, s.port))
	testaid.NoError(t, err)
	testaid.NoError(t, conn.Close())
	testaid.Await(t, waitMost, func() error {
		if len(s.complaints()) == len(before) {
			return fmt.Errorf("%s doesn't complain of an ordinary connection without a login", s.name)
		}
		return nil
	})
}
