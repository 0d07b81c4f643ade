//go:build system

package packages

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// plugin is a local check that is OK after makeHealthy, and CRITICAL after makeSick.
type plugin struct {
	name, command string
	// failing replaces command after makeSick, if the test can't change what the check measures.
	failing string
}

// plugins are shell commands. Together they notice each sandbox setting that the unit leaves out for their sake.
var plugins = []plugin{
	{name: "home", command: "check_disk -c 5% -p /home"},
	{name: "tmp", command: "check_disk -c 5% -p /tmp -p /var/tmp"},
	{name: "root", command: "check_disk -c 5% -p /root -p /run/user"},
	{name: "mounted-later", command: "check_disk -c 5% -p /mnt"},
	{name: "boot-mounted", command: "check_disk -c 5% -E -p /boot"},
	{name: "read-only", command: "findmnt -O rw /srv || exit 2"},
	{name: "file-age", command: "/usr/lib/nagios/plugins/check_file_age -w 600 -c 600 -f /var/tmp/stamp"},
	{name: "state-file", command: "date >/srv/state || exit 2"},
	{name: "procs", command: "check_procs -c 1: -u root -C perl"},
	{name: "check-ping", command: "check_ping -H 127.0.0.9 -w 900,99% -c 1000,100% -p 1 -t 2"},
	{name: "ping", command: "ping -c 1 -W 1 127.0.0.9 || exit 2"},
	{name: "icmp", command: "check_icmp -H 127.0.0.9 -w 900,99% -c 1000,100% -n 1 -t 1"},
	{name: "http", command: "check_http -H 127.0.0.1 -p 8080"},
	{name: "active", command: "systemctl is-active web"},
	{name: "load", command: "check_load -w 9999 -c 9999", failing: "check_load -w 0 -c 0"},
	{name: "swap", command: "check_swap -n ok -w 1 -c 1", failing: "check_swap -n critical -w 100% -c 100%"},
	{name: "users", command: "check_users -w 99 -c 99", failing: "check_users -w 1: -c 1:"},
	{name: "kernel", command: "nice cat /proc/1/stat /proc/sys/fs/file-nr /sys/class/net/lo/mtu", failing: "exit 2"},
	// As a JIT compiler does, map memory that is both writable and executable.
	{name: "jit", command: "perl -e 'exit 2 * (syscall(9, 0, 4096, 7, 34, -1, 0) == -1)'", failing: "exit 2"},
}

const makeHealthy = `set -e
for dir in /home /tmp /var/tmp /root /run/user /boot /srv; do mount -t tmpfs -o size=4m,mode=1777 disk $dir; done
touch /var/tmp/stamp
systemd-run --unit=web perl -MIO::Socket::INET -e '$$s = IO::Socket::INET->new(Listen => 9, LocalPort => 8080);
	while ($$c = $$s->accept) { sysread $$c, $$_, 999; print $$c "HTTP/1.0 200 OK\r\n\r\n"; close $$c }'`

const makeSick = `set -e
mount -t tmpfs -o size=4m disk /mnt
touch -d yesterday /var/tmp/stamp
for dir in /home /tmp /root /mnt; do head -c 4000k /dev/zero >$dir/big; done
umount /boot
timeout 10 sh -c 'until mount -o remount,ro /srv; do :; done' # fails while a check writes
systemctl stop web
nft 'add table ip t; add chain ip t c { type filter hook output priority 0; }; add rule ip t c ip daddr 127.0.0.9 reject'`

// Under the shipped unit, a check has the same result as its command in a shell. Doctor names the exceptions.
func TestDebian_sandbox(t *testing.T) {
	t.Parallel()
	tree := treeWith(t, "web1", "monitoring-plugins-basic", "iputils-ping", "libcap2-bin", "perl", "sudo")
	m := bootTree(t, "web1", tree, nil)
	m.install(file(t, theStage.first, debs[0]))
	m.sh("ln -s /usr/lib/nagios/plugins/check_* /usr/local/bin")
	m.sh(makeHealthy)
	m.sh("awa-agent init")

	healthy, failing := map[string]string{}, map[string]string{}
	for _, p := range plugins {
		healthy[p.name] = p.command
		failing[p.name] = cmp.Or(p.failing, p.command)
	}
	m.setChecks(healthy)
	m.wantInShell(healthy, awa.CheckOK)
	m.awaitChecks(healthy, awa.CheckOK)
	m.sh("awa-agent doctor")

	// A plugin without its file capability works only in the service. Turning the sandbox off wouldn't change that.
	m.sh("setcap -r /usr/lib/nagios/plugins/check_icmp")
	icmp := map[string]string{"icmp": healthy["icmp"]}
	m.setChecks(icmp)
	m.awaitChecks(icmp, awa.CheckOK)
	wantText(t, "doctor", m.sh("awa-agent doctor"), "! The check icmp is ok in the service, but", "has a capability")
	m.sh("setcap cap_net_raw+ep /usr/lib/nagios/plugins/check_icmp")

	m.sh(makeSick)
	m.setChecks(failing)
	m.wantInShell(failing, awa.CheckCritical)
	m.awaitChecks(failing, awa.CheckCritical)

	m.sh("echo '_awa-agent ALL=NOPASSWD: /usr/bin/true' >/etc/sudoers.d/awa")
	needsRoot := map[string]string{"raid": "sudo -n true || exit 2"}
	m.setChecks(needsRoot)
	m.awaitChecks(needsRoot, awa.CheckCritical)
	m.leaveSandbox("raid", "service: critical: sudo: ")
	m.awaitChecks(needsRoot, awa.CheckOK)
	m.sh("awa-agent doctor")

	// The stricter sandbox of keys.md hides the full /home.
	m.sh("rm " + dropIns + "/*")
	m.addDropIn("The sandbox")
	home := map[string]string{"home": healthy["home"]}
	m.setChecks(home)
	m.awaitChecks(home, awa.CheckOK)
	m.leaveSandbox("home", "shell:   critical: DISK CRITICAL")
	m.awaitChecks(home, awa.CheckCritical)
}

// The service starts on a server that disables user namespaces, also with the drop-ins of keys.md.
func TestDebian_withoutUserNamespaces(t *testing.T) {
	t.Parallel()
	m := &machine{t: t, name: "web1", dir: copyTree(t, "web1"), flags: []string{"--private-users=pick"}}
	m.write("/etc/hostname", "web1\n")
	m.write("/etc/hosts", hosts)
	m.start()
	// The limit belongs to the user namespace of the process that sets it.
	own, err := os.Readlink("/proc/self/ns/user")
	testaid.NoError(t, err)
	inside := []string{"--target", m.init, "--user", "sh", "-c"}
	if must(t, "nsenter", append(inside, "readlink /proc/self/ns/user")...) == own+"\n" {
		t.Fatal("the container has no user namespace of its own")
	}
	must(t, "nsenter", append(inside, "echo 0 >/proc/sys/user/max_user_namespaces")...)
	if m.run("systemd-run", "--wait", "--uid=daemon", "-p", "PrivateUsers=yes", "true").code == 0 {
		t.Fatal("a service with PrivateUsers still starts")
	}

	m.install(file(t, theStage.first, debs[0]))
	m.sh("awa-agent init")
	m.awaitOK(1)
	for _, section := range []string{"The capability for ping", "The sandbox"} {
		m.addDropIn(section)
		m.awaitOK(1)
	}
}

const dropIns = "/etc/systemd/system/awa-agent.service.d"

// addDropIn restarts the service with the drop-in from a section of keys.md.
func (m *machine) addDropIn(section string) {
	m.t.Helper()
	const script = `mkdir -p $0; printf '%s\n' "$1" >>$0/override.conf; systemctl daemon-reload; systemctl restart awa-agent`
	m.must("sh", "-ec", script, dropIns, codeOf(m.t, "docs/reference/keys.md", section)[0])
}

// setChecks replaces the agent's checks with shell commands, by name, without restarting it.
func (m *machine) setChecks(commands map[string]string) {
	m.t.Helper()
	all := map[string]any{}
	for name, command := range commands {
		all[name] = map[string]any{"args": []string{"sh", "-c", command}, "interval": "5s", "attempts": 1}
	}
	config, err := json.Marshal(map[string]any{"first": true, "checks": all})
	testaid.NoError(m.t, err)
	m.write(awa.ConfigFile, string(config))
	m.sh("systemctl reload awa-agent")
}

// wantInShell runs the commands in a shell as the agent's user, and checks their states.
func (m *machine) wantInShell(commands map[string]string, want awa.CheckState) {
	m.t.Helper()
	for name, command := range commands {
		r := m.run("runuser", "-u", "_awa-agent", "--", "sh", "-c", "cd /; "+command)
		code := r.code
		if r.out == "inactive\n" { // systemctl exits with 3 or 4
			code = awa.CheckCritical.Number()
		}
		if code != want.Number() {
			m.t.Errorf("in a shell, %s exits with %d, want %s: %s", name, r.code, want, r.all())
		}
	}
}

// awaitChecks waits until the agent reports all of these checks in one state.
func (m *machine) awaitChecks(commands map[string]string, want awa.CheckState) {
	m.t.Helper()
	testaid.Await(m.t, bootMost/2, func() error {
		var status struct {
			Nodes []struct{ Checks []awa.CheckResult }
		}
		r := m.run("check_awa", "-o", "json")
		err := json.Unmarshal([]byte(r.out), &status)
		if err != nil || len(status.Nodes) != 1 || len(status.Nodes[0].Checks) != len(commands) {
			return fmt.Errorf("want %d checks in %s", len(commands), r.all())
		}
		for _, c := range status.Nodes[0].Checks {
			if c.State != want || commands[c.Name] == "" {
				err = errors.Join(err, fmt.Errorf("in the service, %s is %s, want %s: %s", c.Name, c.State, want, c.Text))
			}
		}
		return err
	})
}

// leaveSandbox checks that doctor blames the sandbox for a check's result and shows output, then pastes the remedy.
func (m *machine) leaveSandbox(check, output string) {
	m.t.Helper()
	r := m.run("awa-agent", "doctor")
	m.t.Log(r.all())
	wantText(m.t, "doctor", r.all(), "✗ The service's sandbox changes the result of the check "+check, output)
	if strings.Contains(r.out, "✓ The check") {
		m.t.Error("doctor ticks the check")
	}
	m.paste(r)
}
