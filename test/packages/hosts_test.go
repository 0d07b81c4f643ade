//go:build system

package packages

import (
	"fmt"
	"strings"

	"are-we-alive/test/support/testaid"
)

// checkHostsTimer follows "Hosts from the node list" on a machine where the monitoring system's unit runs. The timer
// alone must add the host of a new node, reload the unit, and plan its next run.
func (m *machine) checkHostsTimer(format, unit string) {
	m.t.Helper()
	m.sh(`awa-agent key new-check --for nagios &&
		rm -f /etc/nagios4/conf.d/are-we-alive-example.cfg /etc/icinga2/conf.d/are-we-alive-example.conf`)
	commands := strings.Join(codeOf(m.t, "docs/icinga-and-nagios.md", "Hosts from the node list"), "\n")
	setUp, enable, _ := strings.Cut(strings.ReplaceAll(commands, "icinga2", format), "systemctl enable")
	m.follow(setUp)
	m.must("awa-agent", "node", "add", "new-"+format, "127.0.0.1", "--ping")
	m.sh("systemctl enable" + enable)
	done := fmt.Sprintf(`set -ex
		journalctl -u awa-hosts@%[1]s.service | grep 'awa-hosts: installed'
		grep new-%[1]s /etc/%[2]s/conf.d/awa-hosts.*
		systemctl is-active %[2]s
		systemctl show -p ExecReload %[2]s | grep 'code=exited ; status=0'
		systemctl show -p SubState awa-hosts@%[1]s.timer | grep waiting`, format, unit)
	testaid.Await(m.t, bootMost, func() error {
		if r := m.run("sh", "-c", done); r.code != 0 {
			return fmt.Errorf("the timer has not updated %s:\n%s%s", unit, r.all(), m.sh("journalctl -n 30"))
		}
		return nil
	})
}
