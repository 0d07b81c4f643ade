//go:build system

package packages

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestDebian_life follows the package on one server from install to purge. Each step builds on the
// previous one.
func TestDebian_life(t *testing.T) {
	t.Parallel()
	m := boot(t, "web1", nil)
	before := m.files()
	steps := []struct {
		name string
		step func(*testing.T, *machine)
	}{
		{"install", checkInstalled},
		{"wrong configuration", checkMisconfigured},
		{"set up", setUp},
		{"the key's owner", checkKeyOwner},
		{"monitoring host", checkMonitoringUser},
		{"without IPv6", checkWithoutIPv6},
		{"restart and reload", checkRestart},
		{"killed", checkKill},
		{"watchdog", checkWatchdog},
		{"restore", checkRestore},
		{"upgrade", checkUpgrade},
		{"upgrade of a stopped one", checkUpgradeWhileStopped},
		{"remove", checkRemove},
		{"purge", checkPurge},
	}
	for _, s := range steps {
		ok := t.Run(s.name, func(t *testing.T) {
			m.t = t
			s.step(t, m)
		})
		if m.t = t; !ok {
			return
		}
	}
	after := m.files()
	for name := range after {
		if !before[name] {
			t.Errorf("purge leaves %s", name)
		}
	}
	for name := range before {
		if !after[name] {
			t.Errorf("purge took %s, which is not of the package", name)
		}
	}
}

// TestDebian_purgeAfterJoin checks that purge also removes the file in which join notes what it wrote.
func TestDebian_purgeAfterJoin(t *testing.T) {
	t.Parallel()
	m := setUpJoiner(t, setUpFounder(t, "web1"), "web2", 2)
	wantText(t, "the file of join", m.must("stat", "-c", "%U:%G %a", settingsFile+".by-join"), "root:root 644")
	checkPurge(t, m)
}

// transient lists the paths that change on their own, and the records of dpkg, apt and shadow. The
// service's user stays: see postrm.
var transient = []string{
	"/dev", "/proc", "/run", "/sys", "/tmp", "/root", "/var/tmp", "/var/log", "/var/cache", "/var/backups", "/var/lib/apt",
	"/var/lib/systemd/timers", "/var/lib/systemd/random-seed", "/var/lib/private", "/var/lib/dpkg/status-old",
	"/var/lib/dpkg/available-old", "/var/lib/dpkg/statoverride", "/var/lib/dpkg/statoverride-old",
	"/etc/.pwd.lock", "/etc/passwd-", "/etc/group-", "/etc/shadow-", "/etc/gshadow-",
}

// files returns the machine's files, except the transient ones.
func (m *machine) files() map[string]bool {
	m.t.Helper()
	skip := map[string]bool{}
	for _, name := range transient {
		skip[name] = true
	}
	all := map[string]bool{}
	err := filepath.WalkDir(m.dir, func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, m.dir)
		switch {
		case err != nil:
			return err
		case skip[name] && d.IsDir():
			return fs.SkipDir
		case !skip[name]:
			all[name] = true
		}
		return nil
	})
	if err != nil || len(all) < 5000 {
		m.t.Fatalf("the machine has %d files (%v)", len(all), err)
	}
	return all
}

// wantText fails the test unless text contains all of want.
func wantText(t *testing.T, what, text string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("%s does not say %q:\n%s", what, w, text)
		}
	}
}

// checkInstalled checks that the service exists but waits, and that every output says what it is waiting for.
func checkInstalled(t *testing.T, m *machine) {
	wantText(t, "apt", m.install(file(t, theStage.first, debs[0])), "awa-agent init ", "awa-agent join HOST ")
	const waits = "ConditionPathExists=/etc/are-we-alive/cluster_info.json was not met"
	wantText(t, "systemctl status", m.status(), "inactive (dead)", "enabled", waits, "man:awa-agent(8)")
	wantText(t, "doctor", m.run("awa-agent", "doctor").out, "✗ This server is not set up yet", "  awa-agent init\n")
	m.must("systemctl", "start", "awa-agent")
	wantText(t, "the journal", m.journal(), "was skipped because of an unmet condition check "+
		"(ConditionPathExists=/etc/are-we-alive/cluster_info.json)")
	if failed := m.must("systemctl", "--failed", "--no-legend", "--plain"); failed != "" {
		t.Errorf("an agent that is not set up counts as failed: %s", failed)
	}
	if got := m.sh("stat -c '%U:%G %a' /etc/are-we-alive"); got != "root:root 755\n" {
		t.Errorf("/etc/are-we-alive is %s", got)
	}
	wantText(t, "the link", m.sh("readlink -f /usr/bin/check_awa"), "/usr/lib/nagios/plugins/check_awa\n")
	wantText(t, "the user", m.sh("getent passwd _awa-agent"), ":/usr/sbin/nologin\n")
}

// checkMisconfigured checks that a bad configuration stops the service with a one-sentence error and no restart.
func checkMisconfigured(t *testing.T, m *machine) {
	m.sh("awa-agent key new /etc/are-we-alive/other.key") // the unit chowns only the default key file
	for text, want := range map[string]string{
		`my_name = web1`: "/etc/are-we-alive/cluster_info.json:1:1 is not JSON",
		`{"first": true, "my_host": "192.0.2.1"}`: "make the cluster's key with awa-agent key new, use 127.0.0.1 " +
			"for a trial",
		`{"first": true, "key_file": "/etc/are-we-alive/other.key"}`: "key file: open /etc/are-we-alive/other.key: " +
			"permission denied: this runs as _awa-agent, so give that user a copy of the file",
		`{"my_host": "127.0.0.1"}`: "\"first\" or \"join\" in cluster_info.json",
	} {
		m.write("/etc/are-we-alive/cluster_info.json", text)
		if r := m.run("systemctl", "start", "awa-agent"); r.code == 0 {
			t.Errorf("it starts with %s", text)
		}
		wantText(t, "systemctl status", m.status(), "awa-agent: ", want, "status=78", "Active: failed")
		wantText(t, "the journal's errors", m.must("journalctl", "--no-pager", "-u", "awa-agent", "-o", "cat", "-p", "err"),
			want)
		if n := m.property("NRestarts"); n != "0" {
			t.Errorf("with %s it was started again %s times", text, n)
		}
	}
	m.must("systemctl", "reset-failed", "awa-agent")
}

// setUp follows the README: a key, a configuration, a start.
func setUp(t *testing.T, m *machine) {
	// The unmodified example configures a first server.
	m.sh("cp /etc/are-we-alive/cluster_info.json.example /etc/are-we-alive/cluster_info.json")
	m.sh("systemctl enable --now awa-agent") // before there is a key
	const noKey = "1 of 1 node online, leader web1; no key: loopback only"
	m.awaitStatus(noKey)
	m.awaitJournal("no cluster key: listening on loopback only")
	m.awaitOK(1) // at 127.0.0.1, although the host name resolves to another address
	m.must("systemctl", "reload", "awa-agent")
	m.awaitJournal("no key file found")
	m.awaitStatus(noKey)
	pid := m.property("MainPID")
	m.sh("awa-agent key new")
	m.must("systemctl", "reload", "awa-agent")
	m.awaitStatus("1 of 1 node online, leader web1")
	if now := m.property("MainPID"); now != pid {
		t.Errorf("the reload with a new key ended the process %s, and %s runs", pid, now)
	}
	wantText(t, "check_awa -v", m.must("check_awa", "-v"), "AWA OK - 1 node online", "web1:25483")
	for property, want := range map[string]string{"User": "_awa-agent", "Type": "notify", "NRestarts": "0",
		"LimitNOFILE": "65536"} {
		if got := m.property(property); got != want {
			t.Errorf("the service has %s=%s, want %s", property, got, want)
		}
	}
	m.awaitStatus("1 of 1 node online, leader web1")
	// All agents ping at once, so the listen backlog must be the system's maximum, which the agent
	// reads from /proc.
	most := strings.TrimSpace(m.must("cat", "/proc/sys/net/core/somaxconn"))
	if queue := strings.Fields(must(t, "nsenter", "--target", m.init, "--net", "ss", "-Hltn",
		"sport = :25483")); len(queue) < 3 || queue[2] != most {
		t.Errorf("the agent listens with %q, want a queue of %s", queue, most)
	}
	m.must("awa-agent", "node", "set", "web1", "--label", "rack=7")
	if got := m.sh("stat -c '%U %a' /var/lib/are-we-alive"); got != "_awa-agent 700\n" {
		t.Errorf("/var/lib/are-we-alive is %s", got)
	}
	wantText(t, "doctor", m.must("awa-agent", "doctor"), "Only _awa-agent can read the key file",
		"The agent web1 answers on port 25483", "The service awa-agent starts at boot", "1 agent answers")
}

// checkKeyOwner checks that the service takes ownership of a key that root copied in, on start and on
// reload. A key that others can read is still refused.
func checkKeyOwner(t *testing.T, m *machine) {
	const key = "/etc/are-we-alive/cluster.key"
	m.sh("systemctl stop awa-agent; chown root:root " + key)
	m.must("systemctl", "start", "awa-agent")
	if got := m.sh("stat -c '%U %a' " + key); got != "_awa-agent 600\n" {
		t.Errorf("the key file is %s", got)
	}
	m.sh("cp " + key + " /root/k; chown root:root /root/k; chmod 600 /root/k; mv /root/k " + key)
	m.must("systemctl", "reload", "awa-agent")
	m.awaitJournal("read the key file again")

	m.sh("chmod 644 " + key)
	m.must("systemctl", "reload", "awa-agent")
	m.awaitStatus("1 of 1 node online, leader web1; NOT_RELOADED: web1 can't use a setting:" +
		" key file " + key +
		": other users can read it (mode 0644): run chmod 600 on it, and replace the key if anyone read it" +
		": on web1, run awa-agent doctor to see how to fix it")
	m.sh("chmod 600 " + key)
	// It keeps working with the previous key.
	wantText(t, "check_awa", m.run("check_awa").out, "AWA WARNING - "+say.Plain(say.Of(awa.NotReloaded).Headline("web1")),
		"1 node online")
	m.must("systemctl", "reload", "awa-agent")
	m.awaitStatus("1 of 1 node online, leader web1")
	m.awaitOK(1)
}

// awaitJournal waits for a line in the service's journal.
func (m *machine) awaitJournal(text string) {
	m.t.Helper()
	testaid.Await(m.t, bootMost, func() error {
		if !strings.Contains(m.journal(), text) {
			return fmt.Errorf("the journal has no %q", text)
		}
		return nil
	})
}

// checkMonitoringUser checks that the plugin's user can read a check key, but not the cluster key.
func checkMonitoringUser(t *testing.T, m *machine) {
	m.sh("useradd --system --create-home nagios")
	m.sh("awa-agent key new-check /etc/are-we-alive/check.key && chown nagios /etc/are-we-alive/check.key")
	if r := m.run("runuser", "-u", "nagios", "--", "/usr/lib/nagios/plugins/check_awa"); r.code != 0 ||
		!strings.HasPrefix(r.out, "AWA OK") {
		t.Errorf("for nagios check_awa ends with %d: %s", r.code, r.all())
	}
	if r := m.run("runuser", "-u", "nagios", "--", "awa-agent", "node", "remove", "web1"); r.code == 0 {
		t.Error("nagios may edit the list")
	}
	m.sh("userdel -r nagios 2>&1 || true")
}

// checkWithoutIPv6 disables IPv6, as many sites do. IPv6 sockets can then listen but not be reached. The
// agent listens on one, and its self-check must still pass.
func checkWithoutIPv6(t *testing.T, m *machine) {
	turn := func(off string) {
		m.sh("for link in all lo; do f=/proc/sys/net/ipv6/conf/$link/disable_ipv6; [ ! -e $f ] || echo " + off + " >$f; done")
	}
	turn("1")
	m.must("systemctl", "restart", "awa-agent")
	m.awaitOK(1)
	m.awaitStatus("1 of 1 node online, leader web1")
	turn("0")
}

func checkRestart(t *testing.T, m *machine) {
	before := m.property("MainPID")
	m.must("systemctl", "restart", "awa-agent")
	pid := m.awaitRestart(before)
	m.awaitOK(1)
	m.must("systemctl", "reload", "awa-agent")
	m.awaitOK(1)
	if now := m.property("MainPID"); now != pid || m.property("NRestarts") != "0" {
		t.Errorf("a reload has restarted it: %s, then %s", pid, now)
	}
}

func checkKill(_ *testing.T, m *machine) {
	pid := m.property("MainPID")
	m.awaitOwnEvent()
	m.sh("kill -9 " + pid)
	m.awaitRestart(pid)
	m.awaitOK(1)
	m.awaitEvent(m.name, "restarted: its agent was killed (signal KILL)")
}

// checkWatchdog checks that the watchdog restarts a hung agent, although an aborted Go program normally
// exits with the code for a bad configuration.
func checkWatchdog(t *testing.T, m *machine) {
	m.write("/etc/systemd/system/awa-agent.service.d/quick.conf", "[Service]\nWatchdogSec=2\n")
	m.sh("systemctl daemon-reload && systemctl restart awa-agent")
	m.awaitOK(1)
	pid := m.property("MainPID")
	m.awaitOwnEvent()
	m.sh("kill -STOP " + pid)
	m.awaitRestart(pid)
	m.awaitOK(1)
	m.awaitEvent(m.name, "restarted: its agent hung and was killed (systemd's watchdog)")
	wantText(t, "the journal", m.journal(), "Watchdog timeout", "Scheduled restart job", "goroutine ")
	m.sh("rm -r /etc/systemd/system/awa-agent.service.d && systemctl daemon-reload && systemctl restart awa-agent")
	m.awaitOK(1)
}

// checkRestore checks that the service can read its data after root restores a backup.
func checkRestore(t *testing.T, m *machine) {
	before := m.must("awa-agent", "node", "list")
	m.sh("awa-agent backup /root/list.json && systemctl stop awa-agent && rm -r /var/lib/are-we-alive/*")
	m.sh("awa-agent restore /root/list.json && systemctl start awa-agent")
	m.awaitOK(1)
	if after := m.must("awa-agent", "node", "list"); after != before {
		t.Errorf("the list is\n%s\nit was\n%s", after, before)
	}
}

// checkUpgrade checks that an upgrade keeps the data, configuration and edits, and runs the new
// program.
func checkUpgrade(t *testing.T, m *machine) {
	m.sh("echo '# mine' >>/etc/are-we-alive/cluster_info.json.example")
	kept := func() string {
		return m.sh("cat /etc/are-we-alive/cluster_info.json /etc/are-we-alive/cluster_info.json.example " +
			"/etc/are-we-alive/cluster.key; stat -c '%n %U %G %a' /etc/are-we-alive /etc/are-we-alive/* " +
			"/var/lib/are-we-alive; awa-agent node list; awa-agent changes")
	}
	before, pid := kept(), m.property("MainPID")
	m.install(file(t, theStage.newer, debs[0]))
	m.awaitRestart(pid)
	m.awaitOK(1)
	if after := kept(); after != before {
		t.Errorf("the upgrade has changed what must stay:\n%s\nit was\n%s", after, before)
	}
	if v := m.sh("dpkg-query -W -f '${Version}' are-we-alive"); v != newVersion+"-1" {
		t.Errorf("the version is %s", v)
	}
	// It runs the new binary, not the deleted one.
	if exe := m.sh("readlink /proc/" + m.property("MainPID") + "/exe"); exe != "/usr/bin/awa-agent\n" {
		t.Errorf("it runs %s", exe)
	}
	wantFailedRestart(t, m, "dpkg -i "+m.copyIn(file(t, theStage.newer, debs[0])))
}

// wantFailedRestart checks that a command that installs the package says so if the agent doesn't come back.
func wantFailedRestart(t *testing.T, m *machine, install string) {
	t.Helper()
	const config = "/etc/are-we-alive/cluster_info.json"
	m.sh("sed -i '1i broken' " + config)
	wantText(t, install, m.sh(install+" 2>&1"), "awa-agent did not start")
	m.sh("sed -i 1d " + config + " && systemctl restart awa-agent")
	m.awaitOK(1)
}

// checkUpgradeWhileStopped checks that a stopped agent stays stopped, whether or not it is enabled.
func checkUpgradeWhileStopped(t *testing.T, m *machine) {
	for before, want := range map[string]string{
		"disable --now awa-agent": "inactive disabled",
		"stop awa-agent":          "inactive enabled",
	} {
		m.sh("systemctl " + before)
		m.install(file(t, theStage.newer, debs[0])) // runs the same scripts as an upgrade
		if state := m.property("ActiveState") + " " + m.property("UnitFileState"); state != want {
			t.Errorf("after systemctl %s and an upgrade, the agent is %s, want %s", before, state, want)
		}
		m.must("systemctl", "enable", "--now", "awa-agent")
		m.awaitOK(1)
	}
}

// checkRemove checks that removal stops the agent and deletes the programs, but keeps the data and
// configuration. Reinstalling restores everything.
func checkRemove(t *testing.T, m *machine) {
	m.sh("apt-get remove -y are-we-alive 2>&1")
	if running := m.programs(); strings.Contains(running, "awa-agent") || !strings.Contains(running,
		"systemd") {
		t.Errorf("an agent still runs: %s", running)
	}
	for name, want := range map[string]bool{
		"/usr/bin/awa-agent": false, "/usr/bin/check_awa": false, "/lib/systemd/system/awa-agent.service": false,
		"/etc/are-we-alive/cluster_info.json": true, "/etc/are-we-alive/cluster.key": true,
		"/var/lib/are-we-alive/awa.db": true,
	} {
		if exists(m.path(name)) != want {
			t.Errorf("after remove, that %s is there is not %v", name, want)
		}
	}
	m.install(file(t, theStage.newer, debs[0]))
	m.awaitOK(1)
}

func checkPurge(t *testing.T, m *machine) {
	m.write("/etc/are-we-alive/note", "an administrator's own file\n")
	m.sh("apt-get purge -y are-we-alive 2>&1")
	for _, name := range []string{"/etc/are-we-alive", "/var/lib/are-we-alive"} {
		if _, err := os.Lstat(m.path(name)); err == nil {
			t.Errorf("purge leaves %s", name)
		}
	}
	m.must("getent", "passwd", "_awa-agent")
}
