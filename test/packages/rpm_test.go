//go:build system

package packages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// TestRPM_life installs, upgrades and erases the .rpm in a separate root, where the scripts run
// without a running systemd. The root is a Debian, so rpm knows none of its packages.
func TestRPM_life(t *testing.T) {
	root := copyTree(t, "rpm")
	rpm := func(args ...string) string {
		t.Helper()
		out, err := command("", "rpm", append([]string{"--root", root}, args...)...)
		testaid.NoError(t, err)
		return out
	}
	in := func(line string) string { t.Helper(); return must(t, "chroot", root, "sh", "-c", line) }

	wantText(t, "rpm -i", rpm("-i", "--nodeps", file(t, theStage.first, rpms[0])), "awa-agent is installed and waits "+
		"to be set up")
	wantText(t, "the plugin", in("readlink -f /usr/bin/check_awa"), "/usr/lib64/nagios/plugins/check_awa\n")
	wantText(t, "the plugin for SUSE", in("/usr/lib/nagios/plugins/check_awa --version; echo exit $?"),
		"check_awa ", "exit 3")
	wantText(t, "awa-agent", in("awa-agent --version"), "awa-agent ")
	wantText(t, "/etc/are-we-alive", in("stat -c '%U:%G %a' /etc/are-we-alive"), "root:root 755\n")
	wantText(t, "the license", rpm("-q", "--licensefiles", "are-we-alive"), "/usr/share/licenses/are-we-alive/LICENSE\n")
	if changed := rpm("-V", "--nodeps", "are-we-alive"); changed != "" {
		t.Errorf("rpm -V: %s", changed)
	}

	in(`echo '{"first": true}' >/etc/are-we-alive/cluster_info.json; echo '# mine' ` +
		`>>/etc/are-we-alive/cluster_info.json.example; mkdir -p /var/lib/are-we-alive; echo data ` +
		`>/var/lib/are-we-alive/awa.db; chgrp _awa-agent /etc/are-we-alive; chmod 750 /etc/are-we-alive`)
	rpm("-U", "--nodeps", file(t, theStage.newer, rpms[0]))
	if v := rpm("-q", "--qf", "%{VERSION}", "are-we-alive"); v != newVersion {
		t.Errorf("after the upgrade it is version %s", v)
	}
	wantText(t, "the files after the upgrade", in("cat /etc/are-we-alive/* /var/lib/are-we-alive/awa.db"),
		`{"first": true}`, "# mine", "data")
	wantText(t, "/etc/are-we-alive after the upgrade", in("stat -c '%U:%G %a' /etc/are-we-alive"), "root:root 755\n")
	if !exists(filepath.Join(root, "usr/lib/systemd/system/awa-agent.service")) {
		t.Error("the upgrade took the service")
	}

	rpm("-e", "are-we-alive")
	for name, want := range map[string]bool{
		"usr/bin/awa-agent": false, "usr/bin/check_awa": false, "usr/lib64/nagios/plugins/check_awa": false,
		"usr/lib/systemd/system/awa-agent.service": false,
		"usr/share/doc/are-we-alive":               false, "etc/systemd/system/multi-user.target.wants/awa-agent.service": false,
		"etc/are-we-alive/cluster_info.json": true, "var/lib/are-we-alive/awa.db": true,
	} {
		if exists(filepath.Join(root, name)) != want {
			t.Errorf("after rpm -e, that %s is there is not %v", name, want)
		}
	}
}

// TestRPM_service installs, upgrades and removes the .rpm with dnf under a running systemd. The
// machine is a Debian with dnf, and a stub package provides what every RPM system has.
func TestRPM_service(t *testing.T) {
	t.Parallel()
	m := bootTree(t, "web1", treeWith(t, "web1", "dnf"), nil)
	dnf := func(what string) string { t.Helper(); return m.sh("dnf --releasever=1 -y " + what + " 2>&1") }
	dnf("install " + m.copyIn(shellRPM(t)))

	wantText(t, "dnf", dnf("install "+m.copyIn(file(t, theStage.first, rpms[0]))), "awa-agent is installed and waits "+
		"to be set up")
	wantText(t, "systemctl status", m.status(), "inactive (dead)")
	m.must("awa-agent", "init")
	m.awaitOK(1)
	m.must("awa-agent", "node", "set", "web1", "--label", "rack=7")
	list, pid := m.must("awa-agent", "node", "list"), m.property("MainPID")

	newer := m.copyIn(file(t, theStage.newer, rpms[0]))
	dnf("install " + newer)
	m.awaitRestart(pid)
	m.awaitOK(1)
	if after := m.must("awa-agent", "node", "list"); after != list {
		t.Errorf("after the upgrade the list is\n%s\nit was\n%s", after, list)
	}
	wantFailedRestart(t, m, "dnf --releasever=1 -y reinstall "+newer)
	m.sh("systemctl stop awa-agent")
	dnf("reinstall " + newer)
	if state := m.property("ActiveState") + " " + m.property("UnitFileState"); state != "inactive enabled" {
		t.Errorf("an agent that was stopped is %s after an upgrade", state)
	}
	m.sh("systemctl start awa-agent")

	dnf("remove are-we-alive")
	if running := m.programs(); strings.Contains(running, "awa-agent") || !strings.Contains(running,
		"systemd") {
		t.Errorf("an agent still runs: %s", running)
	}
	if !exists(m.path("/var/lib/are-we-alive/awa.db")) ||
		exists(m.path("/etc/systemd/system/multi-user.target.wants/awa-agent.service")) {
		t.Error("after dnf remove the data are gone, or the service is enabled")
	}
}

// shellRPM makes a package that provides /bin/sh.
func shellRPM(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	text := "name: shell\narch: all\nversion: 1\nmaintainer: nobody <nobody@are-we-alive.example>\ndescription: a " +
		"shell\nprovides: [/bin/sh]\n"
	testaid.NoError(t, os.WriteFile(filepath.Join(dir, "nfpm.yaml"), []byte(text), 0o644))
	script := must(t, "sed", "-n", "s/^nfpm=//p", "../../packaging/build.sh")
	must(t, "../../packaging/go-tool.sh", strings.TrimSpace(script), "package", "--config", filepath.Join(dir, "nfpm.yaml"),
		"--packager", "rpm", "--target", dir)
	return file(t, dir, ".rpm")
}

func TestRPM_scripts(t *testing.T) {
	sysusers, err := os.ReadFile("../../packaging/systemd/awa-agent.sysusers")
	testaid.NoError(t, err)
	_, user, _ := strings.Cut(string(sysusers), "\n") // below the comment
	for _, kind := range rpms {
		out := must(t, "rpm", "-qp", "--scripts", file(t, theStage.first, kind))
		wantText(t, "rpm -qp --scripts", out, "preinstall scriptlet (using /bin/sh)", "postinstall scriptlet",
			"preuninstall scriptlet", "postuninstall scriptlet", strings.TrimSpace(user), "try-restart awa-agent.service")
	}
}
