//go:build system

package packages

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// headCommands returns the commands after "$ " in an example's header comment.
func headCommands(text string) []string {
	var all []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !strings.ContainsAny(line[:1], "#/*") {
			break // end of the header
		}
		if _, command, ok := strings.Cut(line, " $ "); ok {
			all = append(all, command)
		}
	}
	return all
}

// example is a sample configuration for a monitoring system.
type example struct {
	file    string // in the directory of examples
	change  string // a shell line with the site's changes, run before the commands
	user    string // who runs the check; "" is root
	command string // the check command that the example configures
	want    string // expected in its output
}

// findHiddenCopies lists the installed examples that a monitoring system's user can't read.
const findHiddenCopies = `find /etc/nagios* /etc/icinga2 /etc/prometheus /etc/telegraf ` +
	`\( -name 'are-we-alive*' -o -name 'check_awa*' \) ! -perm -o=r`

// TestDebian_examples follows docs/icinga-and-nagios.md and the examples' headers on a server that
// monitors itself, with Debian's monitoring systems.
func TestDebian_examples(t *testing.T) {
	t.Parallel()
	m := bootTree(t, "monitor", treeWith(t, "monitoring", "nagios4-core", "icinga2", "nagios-nrpe-server", "nagios-nrpe-plugin",
		"prometheus"), nil)
	m.install(file(t, theStage.first, debs[0]))
	m.write("/etc/are-we-alive/cluster_info.json", `{"my_name": "web1", "my_host": "web1", "web": ":25484"}`)
	m.must("awa-agent", "init")
	m.awaitOK(1)
	m.addTelegraf()

	const plugin = "/usr/lib/nagios/plugins/check_awa -H 127.0.0.1"
	const ownAddress = `sed -i 's/10\.0\.0\.[0-9]*/127.0.0.1/g' `
	examples := []example{
		{"nagios/example.cfg", ownAddress + "example.cfg", "nagios", plugin, "AWA OK - 1 node"},
		{"icinga2/are-we-alive-example.conf", ownAddress + "are-we-alive-example.conf", "nagios", plugin, "AWA OK - 1 node"},
		{"nrpe/are-we-alive.cfg", "", "", "/usr/lib/nagios/plugins/check_nrpe -H 127.0.0.1 -c check_awa", "AWA OK - 1 node"},
		{"checkmk/are_we_alive", "", "", "/usr/lib/check_mk_agent/local/are_we_alive", `0 "are-we-alive" online=1`},
		// Debian's Prometheus is older than 2.43: the job is in prometheus.yml itself.
		{"prometheus/are-we-alive.yml", "{ sed 's/web2/web1/' are-we-alive.yml; echo 'rule_files: [are-we-alive.rules.yml]'; } " +
			">/etc/prometheus/prometheus.yml", "", "promtool query instant http://localhost:9090 awa_node_online", `node="web1"`},
	}
	for _, name := range []string{"nagios", "influx", "nagios-before-1.39", "influx-before-1.39"} {
		e := example{file: "telegraf/check_awa-" + name + ".conf", user: "telegraf", command: plugin,
			want: "AWA OK - 1 node"}
		if strings.HasPrefix(name, "influx") {
			e.command, e.want = plugin+" -o influx", "awa_cluster,asked=127.0.0.1:25483,"
		}
		examples = append(examples, e)
	}
	defer func() { m.t = t }()
	for _, e := range examples {
		t.Run(strings.ReplaceAll(e.file, "/", " "), func(t *testing.T) {
			m.t = t
			text := m.sh("cat /usr/share/are-we-alive/" + e.file)
			commands := headCommands(text)
			if len(commands) == 0 {
				t.Fatal("its head has no commands")
			}
			m.sh("rm -rf /root/example /etc/are-we-alive/check*.key; cp -r /usr/share/are-we-alive/" +
				filepath.Dir(e.file) + " /root/example")
			m.sh("set -e; cd /root/example; " + e.change)
			m.follow("cd /root/example\n" + strings.Join(commands, "\n"))
			if hidden := m.sh(findHiddenCopies); hidden != "" {
				t.Fatalf("only root can read\n%s", hidden)
			}
			check := []string{"sh", "-c", e.command}
			if e.user != "" {
				check = append([]string{"runuser", "-u", e.user, "--"}, check...)
			}
			testaid.Await(t, 2*bootMost, func() error {
				if r := m.run(check...); !strings.Contains(r.out, e.want) {
					return fmt.Errorf("%q says, with exit code %d, %.2000s", check, r.code, r.all())
				}
				return nil
			})
		})
	}
	m.t = t
	m.checkHostsTimer("icinga2", "icinga2")
	m.checkHostsTimer("nagios", "nagios4")
}
