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
	for _, step := range codeOf(t, "README.md", "Try it on your own servers") {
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
