//go:build system

package packages

import (
	"fmt"
	"strings"
	"testing"
)

// monitor is a monitoring host with Icinga, Nagios, NRPE and Telegraf's user. The agents of its cluster run beside them
// as units of their own, with their files in /srv.
type monitor struct {
	*machine
	expected []string // the mails so far
}

// addresses has those of the cluster's nodes.
var addresses = map[string]string{
	"web1": "127.0.0.11", "web2": "127.0.0.12", "web3": "127.0.0.13", "db1": "127.0.0.14", "app1": "127.0.0.15",
	"nas": "127.0.0.21", "ups": "127.0.0.22", "shy": "127.0.0.23", "pdu": "127.0.0.24",
}

// asAdmin makes the commands of a shell line work as on a server of the cluster.
const asAdmin = "export AWA_AGENT=web2 AWA_KEY_FILE=/srv/cluster.key\n"

// newMonitor boots a monitoring host. Its Icinga is a master after the node wizard, to whose zone the default rules
// were copied.
func newMonitor(t *testing.T) *monitor {
	m := &monitor{machine: bootTree(t, "monitor", treeWith(t, "mailing", "nagios4-core", "icinga2", "nagios-nrpe-server",
		"nagios-nrpe-plugin", "monitoring-plugins-basic"), nil)}
	m.install(file(t, theStage.first, debs[0]))
	m.addTelegraf()
	m.sh(`set -e
		rm -f /usr/bin/mail
		printf '#!/bin/sh\ncat >/dev/null\necho "$*" >>/srv/mails\n' >/usr/bin/mail
		chmod 755 /usr/bin/mail
		install -m 666 /dev/null /srv/mails
		icinga2 node setup --master --cn monitor --disable-confd
		mkdir /etc/icinga2/zones.d/master
		cd /etc/icinga2/conf.d
		cp commands.conf notifications.conf services.conf templates.conf timeperiods.conf users.conf ../zones.d/master
		systemctl restart icinga2`)
	m.startCluster()
	blocks := codeOf(t, "docs/install.md", "A monitoring host")
	m.follow(usualUmask + asAdmin + blocks[0])
	m.follow(blocks[1])
	return m
}

// TestDebian_monitoringHost pastes what doctor advises on a host whose files were made with a strict umask.
func TestDebian_monitoringHost(t *testing.T) {
	t.Parallel()
	first := setUpFounder(t, "web1")
	m := boot(t, "monitor", first)
	m.install(file(t, theStage.first, debs[0]))
	m.addTelegraf()
	m.write("/etc/are-we-alive/check.key", first.must("awa-agent", "key", "new-check"))
	m.write("/etc/are-we-alive/check.json", `{"agents": ["web1"]}`)
	m.sh("chmod 600 /etc/are-we-alive/check.*")
	for _, advice := range []string{
		"chmod a+rX /etc/are-we-alive /etc/are-we-alive/check.json", "awa-agent key new-check --for telegraf",
	} {
		wantText(t, "doctor", m.must("awa-agent", "doctor"), "monitoring host", advice)
		m.sh(advice)
	}
	wantText(t, "doctor", m.must("awa-agent", "doctor"), "The user telegraf can use")
	wantText(t, "check_awa as telegraf", m.sh("runuser -u telegraf check_awa"), "AWA OK")
}

// addTelegraf fakes the user, directory and unit of Telegraf, which Debian doesn't package.
func (m *machine) addTelegraf() {
	m.sh(`useradd --system telegraf && mkdir -p /etc/telegraf/telegraf.d &&
		printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/telegraf.service && systemctl daemon-reload`)
}

// startCluster starts five agents, and adds three ping nodes and shy, which has an open port but drops pings.
func (m *monitor) startCluster() {
	m.sh(`awa-agent key new /srv/cluster.key && nft 'add table ip power; add set ip power off { type ipv4_addr; };
		add chain ip power in { type filter hook input priority 0; }; add rule ip power in ip daddr @off drop;
		add rule ip power in ip daddr ` + addresses["shy"] + ` icmp type echo-request drop'`)
	role := `"first": true`
	for _, name := range []string{"web1", "web2", "web3", "db1", "app1"} {
		m.write("/srv/"+name+".json", fmt.Sprintf(`{"my_name": %q, "my_host": %q, "listen": %[2]q, %s,
			"data_dir": "/srv/%[1]s", "key_file": "/srv/cluster.key",
			"checks": {"raid": {"args": ["sh", "-c", "! test -e /srv/%[1]s.fails || exit 2"], "interval": "5s"}}}`,
			name, addresses[name], role))
		m.write("/etc/systemd/system/"+name+".service", "[Service]\nExecStart=awa-agent run --config /srv/"+name+".json\n")
		m.sh("systemctl daemon-reload && systemctl start " + name)
		role = `"join": "web1"`
	}
	m.awaitOutput(asAdmin+"check_awa -o table", "5 voters")
	for _, name := range []string{"nas", "ups", "pdu"} {
		m.admin("node add " + name + " " + addresses[name] + " --ping")
	}
	m.admin("node add shy " + addresses["shy"] + " 5666 --tcp") // NRPE listens on all addresses
	m.awaitOutput(asAdmin+"check_awa", "AWA OK - 9 nodes online")
}

func (m *monitor) admin(command string) { m.sh(asAdmin + "awa-agent " + command) }

// powerOff makes a node silent, and kills its agent if it has one.
func (m *monitor) powerOff(name string) {
	m.sh("nft add element ip power off { " + addresses[name] + " }")
	m.run("systemctl", "kill", "--signal=KILL", name)
}

func (m *monitor) powerOn(name string) {
	m.sh("nft delete element ip power off { " + addresses[name] + " }")
	m.run("systemctl", "start", name)
}

// setUp follows the documents for one monitoring system.
func (m *monitor) setUp(system string) {
	const nrpe = "/usr/share/are-we-alive/nrpe"
	switch system {
	case "telegraf":
		m.follow(codeOf(m.t, "docs/telegraf.md", "Set up Telegraf")[0])
	case "nrpe":
		m.follow("cd " + nrpe + "\n" + strings.Join(headCommands(m.sh("cat "+nrpe+"/*")), "\n"))
	default:
		out := m.follow(codeOf(m.t, "docs/icinga-and-nagios.md", "Hosts from the node list")[0], "icinga2", system)
		_, advised, _ := strings.Cut(out, "is not running: run ") // Debian doesn't start Nagios
		m.sh(advised)
	}
}
