//go:build system && quiet

package faults

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

const (
	greetingEvery = 13 * time.Minute
	// frozenWithin is the documented 15 min, and the sweeps that follow.
	frozenWithin = 15*time.Minute + 20*time.Second
	// linesPerConnection is the most that sshd logs for a connection without a login.
	linesPerConnection = 2
	// maxRetry is the number of such connections for which fail2ban bans an address.
	maxRetry = 5
)

// Four agents behind one address watch SSH servers that have `ufw limit` and fail2ban in its aggressive mode, all with
// default settings. The servers freeze right after a greeting, the agents are restarted, and the servers thaw. People
// hear of it in time, and nobody is banned.
func TestQuiet_freeze(t *testing.T) {
	c := newSmallCluster(t, 4)
	c.putBehindNAT()
	r := newReceiver(c)
	r.subscribe()
	c.startAll()
	c.awaitOK()
	servers := []*guarded{c.addGuarded("debian", testaid.Tool(t, "sshd"), 20)}
	if sshd := newerSSHD(); sshd != "" {
		servers = append(servers, c.addGuarded("openssh10", sshd, 21))
	}

	for _, s := range servers {
		s.awaitConnections(1, greetingEvery)
		testaid.NoError(t, s.signal(syscall.SIGSTOP))
	}
	frozen := time.Now()
	for _, s := range servers {
		alarm := s.awaitMessage(r, frozen, frozenWithin)
		t.Logf("%s: told after %.0f s: %s: %s", s.name, alarm.arrived.Sub(frozen).Seconds(), alarm.title, alarm.body)
		if !strings.Contains(alarm.body, "SSH") {
			t.Errorf("%s: the alarm doesn't name SSH", s.name)
		}
	}
	alarms := len(r.all())
	for _, a := range c.agents {
		a.stop()
		a.start()
		<-time.After(loginEvery) // in which it probes
	}
	if all := r.all(); len(all) > alarms {
		t.Errorf("got %v while the servers were frozen, want no further message", all[alarms:])
	}

	thawed := time.Now()
	for _, s := range servers {
		testaid.NoError(t, s.signal(syscall.SIGCONT))
	}
	c.awaitOK()
	stranger := c.net.addOuterHost("stranger", 99)
	for _, s := range servers {
		recovery := s.awaitMessage(r, thawed, 3*time.Minute)
		t.Logf("%s: %.0f s after the thaw: %s", s.name, recovery.arrived.Sub(thawed).Seconds(), recovery.title)
		s.wantNoBan(c.monitor, stranger)
	}
}

// guarded is an sshd with a fail2ban.
type guarded struct {
	*service
	name     string
	fail2ban *service
}

// addGuarded starts such a server beyond the gateway, and lists it.
func (c *cluster) addGuarded(name, sshd string, number int) *guarded {
	h := c.net.addOuterHost(name, number)
	h.limitSSH()
	s := startSSHD(h, sshd)
	g := &guarded{service: s, name: name, fail2ban: startFail2ban(h, s.syslogFile)}
	c.edit(c.n(1), "node", "add", name, h.addr, s.port, "--tcp")
	return g
}

// startFail2ban starts fail2ban with Debian's settings in the aggressive mode. It bans in the host's firewall.
func startFail2ban(h *host, logFile string) *service {
	t := h.t
	t.Helper()
	server := testaid.Tool(t, "fail2ban-server")
	dir := t.TempDir()
	testaid.NoError(t, os.CopyFS(dir, os.DirFS("/etc/fail2ban")))
	for name, text := range map[string]string{
		"fail2ban.local":      "[Definition]\nlogtarget = STDERR\ndbfile = None\n",
		"jail.d/test.local":   "[sshd]\nenabled = true\nmode = aggressive\nbackend = polling\nlogpath = " + logFile + "\n",
		"filter.d/sshd.local": "[DEFAULT]\n_daemon = sshd(?:-session)?\n", // fail2ban 1.0 is older than OpenSSH 10
	} {
		testaid.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	s := &service{host: h}
	s.start(h.command(server, "-f", "-c", dir, "-s", filepath.Join(dir, "socket"), "-p", filepath.Join(dir, "pid"), "start"),
		"Jail 'sshd' started")
	return s
}

// loggedConnections returns how many connections without a login sshd has logged from the agents' address.
func (s *service) loggedConnections() int {
	return strings.Count(strings.Join(s.complaints(), "\n"), " "+natAddr+" ")
}

func (s *guarded) awaitConnections(want int, within time.Duration) {
	s.host.t.Helper()
	testaid.Await(s.host.t, within, func() error {
		if got := s.loggedConnections(); got < want {
			return fmt.Errorf("%s has logged %d connections of the agents, want %d", s.name, got, want)
		}
		return nil
	})
}

// awaitMessage returns the first message about the server since a time.
func (s *guarded) awaitMessage(r *receiver, since time.Time, within time.Duration) (found message) {
	s.host.t.Helper()
	testaid.Await(s.host.t, time.Until(since.Add(within)), func() error {
		for _, found = range r.about(s.name) {
			if found.arrived.After(since) {
				return nil
			}
		}
		return fmt.Errorf("no message names %s within %v", s.name, within)
	})
	return found
}

// wantNoBan checks that an administrator can log in from the agents' address. The stranger's ban then shows that fail2ban
// has read the whole log, and counts such connections.
func (s *guarded) wantNoBan(monitor, stranger *host) {
	t := s.host.t
	t.Helper()
	lines, connections := s.complaints(), s.loggedConnections()
	if err := s.login(monitor); err != nil {
		t.Errorf("%s: login from the agents' address: %v", s.name, err)
	}
	for range maxRetry {
		conn, err := stranger.dial(t.Context(), "tcp", net.JoinHostPort(s.host.addr, s.port))
		testaid.NoError(t, err)
		_, err = conn.Read(make([]byte, 255))
		testaid.NoError(t, err)
		testaid.NoError(t, conn.Close())
	}
	testaid.Await(t, waitMost, func() error {
		if log := s.fail2ban.log.String(); !strings.Contains(log, "Ban "+stranger.addr) {
			return fmt.Errorf("%s hasn't banned the stranger:\n%s\n%s", s.name, log, s.log.String())
		}
		return nil
	})
	log := s.fail2ban.log.String()
	t.Logf("%s: sshd has logged %d lines for %d connections, of which fail2ban has counted %d:\n%s",
		s.name, len(lines), connections, strings.Count(log, "Found "+natAddr), strings.Join(lines, "\n"))
	if strings.Contains(log, "Ban "+natAddr) {
		t.Errorf("%s has banned the agents:\n%s", s.name, log)
	}
}
