//go:build system

package packages

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

var checkInterval = flag.String("check-interval", "4s", "the time between local checks; 1m in production")

// Debian's plugins run in the service's sandbox, and a real sshd is an agentless node.
func TestDebian_checks(t *testing.T) {
	t.Parallel()
	var all []*machine
	for _, name := range []string{"sick1", "sick2", "sick3"} {
		m := bootTree(t, name, treeWith(t, name, "monitoring-plugins-basic", "openssh-server"), nil)
		m.install(file(t, theStage.first, debs[0]))
		m.sh("mount -t tmpfs -o size=10m,mode=755 data /srv; systemctl start ssh")
		all = append(all, m)
	}
	connect(t, all)
	first, stopped, full := all[0], all[1], all[2]
	await := func(most time.Duration, want ...string) {
		t.Helper()
		began := time.Now()
		testaid.Await(t, most, func() error {
			r := first.run("check_awa", "-o", "nagios")
			if slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(r.out, text) }) {
				return fmt.Errorf("check_awa says %s, want %q", r.all(), want)
			}
			t.Logf("after %.0f s: %s", time.Since(began).Seconds(), r.out)
			return nil
		})
	}
	for _, step := range codeOf(t, "docs/install.md", "Without root") {
		first.follow(step, "bin/", "", " --here", "")
	}
	await(time.Minute, "OK - 3 nodes online |")
	first.sh("awa-agent doctor")

	checks := fmt.Sprintf(`"checks": {"sshd": {"args": ["systemctl", "is-active", "ssh"], "interval": %[1]q},`+
		`"disk": {"args": ["/usr/lib/nagios/plugins/check_disk", "-w", "10%%", "-c", "5%%", "-p", "/srv"], "interval": %[1]q},`+
		`"init": "/usr/lib/nagios/plugins/check_procs -c 1: -C systemd"},`, *checkInterval)
	for _, m := range all {
		if m != first {
			m.sh("awa-agent join sick1 " + first.token())
		}
		m.sh("sed -i '1s|{|{" + checks + "|' /etc/are-we-alive/cluster_info.json; systemctl restart awa-agent")
	}
	await(time.Minute, "OK - 3 nodes online |")
	stopped.sh("systemctl stop ssh")
	full.sh("head -c 10000k /dev/zero >/srv/big")
	await(2*time.Minute, "CRITICAL - "+say.Check("sshd", awa.CheckCritical).Headline("sick2")+": inactive. ",
		say.Check("disk", awa.CheckCritical).Headline("sick3")+": DISK CRITICAL - free space: /srv ", "(3 nodes online)")
	wantText(t, "doctor", stopped.run("awa-agent", "doctor").out, "The check disk is ok",
		"The check sshd is critical: inactive")
	stopped.sh("systemctl start ssh")
	full.sh("rm /srv/big")
	await(time.Minute, "OK - 3 nodes online |")
}

// check add shows the result that the service gets, and refuses a program that the service's user can't start.
func TestDebian_checkAdd(t *testing.T) {
	t.Parallel()
	m := bootTree(t, "sick1", treeWith(t, "sick1", "monitoring-plugins-basic", "openssh-server"), nil)
	m.install(file(t, theStage.first, debs[0]))
	m.sh("awa-agent init; systemctl start ssh")
	config := func() string { return m.sh("stat -c '%a %U:%G' " + awa.ConfigFile + "; cat " + awa.ConfigFile) }
	before := config()

	m.sh(`for file in /root/own /usr/local/bin/private; do printf '#!/bin/sh\n' >$file; done
		chmod 700 /root /usr/local/bin/private; chmod 755 /root/own; install /dev/null /usr/local/bin/damaged
		printf '\177ELF\0' >/usr/local/bin/damaged`)
	for program, why := range map[string]string{
		"/root/own": "_awa-agent can't enter the directory of /root/own",
		"private":   "install -D -m 750 -g _awa-agent -t /usr/local/lib/are-we-alive /usr/local/bin/private",
		"damaged":   "exec format error",
	} {
		r := m.run("awa-agent", "check", "add", "mine", program)
		t.Log(r.all())
		wantText(t, program, r.errors, "nothing was changed", why)
		if after := config(); r.code != 1 || after != before {
			t.Errorf("%s: exit code %d, and the configuration is %s", program, r.code, after)
		}
	}

	guide := strings.Split(codeOf(t, "docs/daily-use.md", "Check disks and services too")[0], "\n")
	wantText(t, "disk", m.follow(guide[0]), "Reloaded the agent of sick1", "free space: / ")
	ownUnit := strings.NewReplacer("add web", "add sshd", "nginx", "ssh").Replace(guide[1])
	wantText(t, "sshd", m.follow(ownUnit), "The check sshd is ok: active")
	for _, test := range []struct{ args, want string }{
		{`-- sh -c 'echo $USER 5%n "$1"' sh '$HOME'`, "is ok: _awa-agent 5%n $HOME"},
		{`'echo /et*'`, "is ok: /etc"},
		{`'grep NoNewPrivs:.1 /proc/self/status'`, "is ok"}, // only in the sandbox
		{`--timeout 1s 'sleep 60'`, "is unknown: it did not finish within 1 s"},
	} {
		wantText(t, test.args, m.sh("awa-agent check add mine "+test.args), "The check mine "+test.want)
	}
	m.sh("awa-agent check remove mine; awa-agent check remove disk; systemctl stop ssh")
	wantText(t, "sshd", m.follow(ownUnit+" --attempts 1"), "Replaced", "The check sshd is critical: inactive")
	testaid.Await(t, time.Minute, func() error {
		return rig.Mismatch(m.sh("awa-agent check list"), `sshd +critical +sick1`, "systemctl is-active ssh")
	})

	m.sh("useradd -m visitor; awa-agent key new-check --for visitor")
	wantText(t, "a visitor's check_awa", m.run("runuser", "-u", "visitor", "--", "check_awa").all(), "AWA CRITICAL", "sshd")
	rig.WantText(t, m.sh("runuser -u visitor -- awa-agent check list"), `sshd +critical +sick1`, "!systemctl")
	wantText(t, "a visitor", m.run("runuser", "-u", "visitor", "--", "awa-agent", "check", "remove", "sshd").errors, "sudo")
	m.sh("awa-agent check remove sshd")
	m.awaitOK(1)
	wantText(t, "the configuration", config(), "640 root:_awa-agent\n"+strings.SplitN(before, "\n", 2)[1])
}
