//go:build system

package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestDebian_servers does what the README says, on three fresh servers. Then the leader is
// upgraded, and servers are killed and stopped.
func TestDebian_servers(t *testing.T) {
	t.Parallel()
	first := setUpFounder(t, "web1")
	second := setUpJoiner(t, first, "web2", 2)
	checkLateJoin(t, first, second)
	checkWorkstation(t, first, second)
	third := setUpJoiner(t, first, "web3", 3)
	servers := []*machine{first, second, third}
	told := configureScript(t, servers)
	watch := witness{t: t, servers: servers}
	checkLeaderUpgrade(t, servers)
	watch.wantNoCrash("an upgrade")
	checkKilledAgent(&watch, second, first) // not third, which would be flapping by the end
	checkRebootAfterKill(&watch, first, third)
	checkKilledMachine(&watch, first, third)
	checkStopReasons(t, first, second)
	told()
}

// configureScript configures the agents to run a program under the unit's restrictions. The returned
// function checks that it ran.
func configureScript(t *testing.T, servers []*machine) (told func()) {
	t.Helper()
	for _, m := range servers {
		m.sh(`printf '#!/bin/sh\nexec cat >>/var/lib/are-we-alive/told\n' >/usr/local/bin/told && chmod 755 /usr/local/bin/told`)
		m.sh(`sed -i 's|^{|{"on_event": "/usr/local/bin/told", |' /etc/are-we-alive/cluster_info.json`)
		m.must("systemctl", "reload", "awa-agent")
	}
	return func() {
		t.Helper()
		testaid.Await(t, bootMost, func() error {
			all := ""
			for _, m := range servers {
				text, _ := os.ReadFile(m.path("/var/lib/are-we-alive/told")) // only the leader has this file
				for line := range strings.Lines(string(text)) {
					events, _, _ := strings.Cut(line, `"open":`) // "open" repeats the events
					all += events + "\n"
				}
			}
			// This counts as one problem, even if the server came back briefly between the stop and the shutdown.
			want := regexp.MustCompile("\"why\":\"[^\"]*its agent was stopped \\(by systemd(, the server is (shutting " +
				"down|rebooting))?\\), 1 other does")
			if n := len(want.FindAllString(all, -1)); n < 1 || n > 2 {
				return fmt.Errorf("%s was told %d times:\n%s", want, n, all)
			}
			return nil
		})
	}
}

// TestDebian_handlers makes the service notify a webhook and run the Alertmanager, Icinga 2 and Nagios handlers. They
// are set up as their headers say, and run under the unit's restrictions. The test then queries each receiver.
func TestDebian_handlers(t *testing.T) {
	t.Parallel()
	tree := treeWith(t, "web1", "curl", "icinga2", "jq", "nagios4-core", "prometheus-alertmanager")
	alone := []byte("ARGS=--cluster.listen-address=\n") // don't look for peers: there is no network
	testaid.NoError(t, os.WriteFile(filepath.Join(tree, "etc/default/prometheus-alertmanager"), alone, 0o644))
	m := bootTree(t, "web1", tree, nil)
	m.install(file(t, theStage.first, debs[0]))
	m.write("/etc/icinga2/conf.d/told.conf", `object ApiUser "awa" {
  password = "secret"
  permissions = [ "actions/process-check-result", "objects/query/Host" ]
}
object Host "dead" {
  check_command = "passive"
  enable_active_checks = false
  max_check_attempts = 1
}
`)
	m.write("/etc/nagios4/conf.d/told.cfg", `define host {
  use                    linux-server
  host_name              dead
  address                127.0.0.99
  active_checks_enabled  0
  max_check_attempts     1
}
`)
	m.write("/etc/are-we-alive/handler.conf", "user=awa\npassword=secret\ntls_name=web1\n")
	m.write("/etc/systemd/system/awa-agent.service.d/nagios.conf", "[Service]\nSupplementaryGroups=www-data\n")
	m.write("/usr/local/bin/told", `#!/bin/sh
message=$(cat)
for name in alertmanager icinga2 nagios; do
	printf '%s' "$message" | /usr/share/are-we-alive/handlers/$name || failed=1
done
exit ${failed:-0}
`)
	m.write("/usr/local/bin/chat", `use IO::Socket::INET;
$s = IO::Socket::INET->new(Listen => 9, LocalPort => 8080, ReuseAddr => 1) or die;
while ($c = $s->accept) { sysread $c, $text, 9999; print STDERR $text; print $c "HTTP/1.0 200 OK\r\n\r\n"; close $c }
`)
	m.sh(`set -e
		systemd-run -q --unit=chat perl /usr/local/bin/chat
		icinga2 api setup --cn web1 && systemctl restart icinga2 nagios4
		install -m 644 /var/lib/icinga2/certs/ca.crt /etc/are-we-alive/icinga-ca.crt
		chown root:_awa-agent /etc/are-we-alive/handler.conf && chmod 640 /etc/are-we-alive/handler.conf
		chmod 755 /usr/local/bin/told && systemctl daemon-reload && awa-agent init
		sed -i 's|^{|{"on_event": "/usr/local/bin/told", "notify": "generic+http://localhost:8080/", |' \
			/etc/are-we-alive/cluster_info.json
		systemctl reload awa-agent && awa-agent node add dead 127.0.0.99 1`) // port 1: the agent itself listens on all addresses
	for name, command := range map[string]string{
		"Alertmanager": "curl -s http://localhost:9093/api/v2/alerts | grep '\"node\":\"dead\"'",
		"Icinga": "curl -sk -u awa:secret https://localhost:5665/v1/objects/hosts/dead | grep 'CRITICAL - " +
			say.Offline("dead") + "'",
		"a webhook": "journalctl -u chat | grep '" + say.Offline("dead") + "'",
		"Nagios": "grep 'HOST ALERT: dead;DOWN;HARD;1;AWA CRITICAL - " + say.Offline("dead") +
			"' /var/log/nagios4/nagios.log",
	} {
		testaid.Await(t, bootMost, func() error {
			if r := m.run("sh", "-c", command); r.code != 0 {
				return fmt.Errorf("%s was not told: %s", name, r.all())
			}
			return nil
		})
	}
}

// eventsOf returns an agent's events for a node, as "event: why", without health codes.
func (m *machine) eventsOf(node string) (lines []string) {
	m.t.Helper()
	out := m.must("awa-agent", "events", "--agent", m.name, "--node", node, "-o", "json")
	for line := range strings.Lines(out) {
		var e struct{ Event, Why string }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			m.t.Fatalf("awa-agent events printed %s, want JSON: %v", line, err)
		}
		if e.Event != "raised" && e.Event != "cleared" {
			lines = append(lines, strings.TrimSuffix(e.Event+": "+e.Why, ": "))
		}
	}
	return lines
}

// checkStopReasons stops an agent in every way that systemd offers, and reboots its machine. Another agent
// must report each cause with the expected wording.
func checkStopReasons(t *testing.T, watcher, victim *machine) {
	before := len(watcher.eventsOf(victim.name))
	want := func(lines ...string) {
		t.Helper()
		testaid.Await(t, bootMost, func() error {
			if all := watcher.eventsOf(victim.name)[before:]; !slices.Equal(all, lines) {
				return fmt.Errorf("%s says of %s\n%s\nwant\n%s", watcher.name, victim.name, strings.Join(all, "\n"),
					strings.Join(lines, "\n"))
			}
			return nil
		})
		before += len(lines)
	}
	const restarted, down = "restarted: its agent was restarted", ", 1 other does not see it either"
	victim.must("systemctl", "restart", "awa-agent")
	want("stopped: by systemd, to start it again", restarted)

	victim.must("systemctl", "stop", "awa-agent")
	want("stopped: by systemd", "offline: its agent was stopped (by systemd)"+down)
	at := time.Now()
	r := watcher.run("check_awa", "-H", watcher.name)
	if text := regexp.MustCompile(say.Offline("web2") + ": agent stopped by systemd"); r.code != 2 ||
		!text.MatchString(r.out) {
		t.Errorf("at %v check_awa says %s", at, r.all())
	}
	victim.must("systemctl", "start", "awa-agent")
	want(restarted)

	victim.reboot()
	all := func() []string { return watcher.eventsOf(victim.name)[before:] }
	testaid.Await(t, bootMost, func() error { // whether a sweep saw it down depends on how fast it boots
		if lines := slices.DeleteFunc(all(), func(line string) bool {
			return strings.HasPrefix(line, "offline: its agent was stopped (by systemd, the server is rebooting)")
		}); !slices.Equal(lines, []string{"stopped: by systemd, the server is rebooting",
			"rebooted: its server was rebooted"}) {
			return fmt.Errorf("%s says of %s\n%s", watcher.name, victim.name, strings.Join(all(), "\n"))
		}
		return nil
	})
	before += len(all())

	victim.run("systemctl", "poweroff") // may be killed before it returns
	const off = "offline: its agent was stopped (by systemd, the server is shutting down)" + down
	testaid.Await(t, bootMost, func() error { // if a sweep saw the reboot, this is its sixth change
		lines := all()
		if len(lines) == 2 {
			lines[1] = strings.TrimPrefix(lines[1], "flapping: 6 changes in 10 min, now ")
		}
		if !slices.Equal(lines, []string{"stopped: by systemd, the server is shutting down", off}) {
			return fmt.Errorf("%s says of %s\n%s", watcher.name, victim.name, strings.Join(all(), "\n"))
		}
		return nil
	})
}

// checkLateJoin checks that an agent starts while its cluster is unreachable, says so in its status, and
// joins later.
func checkLateJoin(t *testing.T, first, second *machine) {
	first.must("systemctl", "stop", "awa-agent")
	second.must("systemctl", "stop", "awa-agent")
	second.sh("rm -r /var/lib/are-we-alive/*")
	second.must("timeout", "8", "systemctl", "start", "awa-agent") // it does not wait for the cluster
	second.awaitStatus("no node list yet, not joined: web1:25483 (connect: connection refused)")
	first.must("systemctl", "start", "awa-agent")
	testaid.Await(t, bootMost, func() error {
		if r := second.run("check_awa", "-H", "web2"); !strings.HasPrefix(r.out, "AWA OK - 2 nodes online") {
			return fmt.Errorf("check_awa says %s", r.all())
		}
		return nil
	})
}

// checkWorkstation checks that a file in /etc/are-we-alive selects the agent that check_awa and
// awa-agent query, for all users.
func checkWorkstation(t *testing.T, first, second *machine) {
	t.Helper()
	const file = "/etc/are-we-alive/check.json"
	first.sh("awa-agent key new-check /etc/are-we-alive/check.key")
	first.write(file, `{"agents": ["`+second.name+`"], "key_file": "/etc/are-we-alive/check.key"}`)
	wantText(t, "check_awa", first.must("check_awa", "-o", "json"), `"agent":"`+second.name+`"`)
	first.write(file, `{"agents": ["nosuch.test"], "key_file": "/etc/are-we-alive/check.key"}`)
	for _, command := range []string{"check_awa", "awa-agent node list"} {
		if r := first.run("sh", "-c", command); r.code == 0 || !strings.Contains(r.all(), "nosuch.test") {
			t.Errorf("%s says, with exit code %d: %s", command, r.code, r.all())
		}
	}
	first.sh("rm " + file)
}

// checkLeaderUpgrade checks that the leader hands over before it is upgraded, so that the list can be
// edited at once.
func checkLeaderUpgrade(t *testing.T, servers []*machine) {
	led := regexp.MustCompile(`"leader":"(\w+)","voters":\["web\d","web\d","web\d"\]`)
	var found []string
	testaid.Await(t, bootMost, func() error { // an agent becomes a voter only after a while
		r := servers[0].run("check_awa", "-H", "web1", "-o", "json")
		if found = led.FindStringSubmatch(r.out); found == nil {
			return fmt.Errorf("there are no three voters with a leader: %s", r.all())
		}
		return nil
	})
	i := slices.IndexFunc(servers, func(m *machine) bool { return m.name == found[1] })
	leader, other := servers[i], servers[(i+1)%len(servers)]
	pid := leader.property("MainPID")
	leader.install(file(t, theStage.newer, debs[0]))
	other.must("awa-agent", "node", "set", other.name, "--label", "rack=7", "--agent", other.name)
	leader.awaitRestart(pid)
	leader.awaitJournal("handed over the leadership")
	for _, m := range servers {
		if m == leader {
			continue
		}
		testaid.Await(t, bootMost, func() error { // an upgrade raises no alarm
			all := m.eventsOf(leader.name)
			if n := len(all); n < 2 || !slices.Equal(all[n-2:], []string{"stopped: by systemd, to start it again",
				"restarted: its agent was restarted"}) {
				return fmt.Errorf("%s says of %s\n%s", m.name, leader.name, strings.Join(all, "\n"))
			}
			return nil
		})
	}
	testaid.Await(t, bootMost, func() error {
		if r := leader.run("check_awa", "-H", leader.name); !strings.HasPrefix(r.out, "AWA OK - 3 nodes online") {
			return fmt.Errorf("check_awa says %s", r.all())
		}
		return nil
	})
}
