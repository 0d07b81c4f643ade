//go:build system

package packages

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

const (
	pingRange = "/proc/sys/net/ipv4/ping_group_range"
	// The verdicts of the nodes that addPingNodes adds.
	pinged    = "dead offline, ups4 online, ups6 online"
	notPinged = "dead unjudged, ups4 unjudged, ups6 unjudged"
)

// The service pings although Debian 12 allows no ping sockets. Without its capability it calls no node dead, and doctor
// repairs it.
func TestDebian_ping(t *testing.T) {
	t.Parallel()
	m := bootForPing(t)
	m.write("/usr/local/bin/caps", "#!/bin/sh\ngrep CapPrm /proc/self/status >>/tmp/caps\n")
	m.sh("chmod 755 /usr/local/bin/caps")
	m.write("/etc/are-we-alive/cluster_info.json", `{"on_event": "/usr/local/bin/caps"}`)
	m.sh("awa-agent init")
	m.addPingNodes("")
	m.awaitVerdicts("", pinged)
	const netRaw, none = "0000000000002000", "0000000000000000"
	wantText(t, "the agent's status", m.sh("grep CapEff /proc/"+m.property("MainPID")+"/status"), netRaw)
	testaid.Await(t, bootMost, func() error {
		out := m.run("cat", "/tmp/caps").all()
		if !strings.Contains(out, none) {
			return fmt.Errorf("want an on_event script without capabilities, got %s", out)
		}
		return nil
	})

	m.write("/etc/systemd/system/awa-agent.service.d/override.conf",
		codeOf(t, "docs/reference/keys.md", "The capability for ping")[0])
	m.sh("systemctl daemon-reload; systemctl restart awa-agent")
	m.awaitVerdicts("", notPinged)
	m.pasteRemedy("awa-agent doctor", "Give the service CAP_NET_RAW")
	m.awaitVerdicts("", pinged)
	m.sh("awa-agent doctor")
}

// An agent without root or capabilities pings after doctor's remedy has allowed ping sockets.
func TestDebian_pingWithoutRoot(t *testing.T) {
	t.Parallel()
	m := bootForPing(t)
	const config, agent = "/srv/awa/config.json", " --agent 127.0.0.1 --key-file="
	m.write(config, `{"first": true, "my_host": "127.0.0.1", "key_file": "", "data_dir": "/srv/awa/data"}`)
	m.sh("chown -R daemon: /srv/awa")
	m.sh("systemd-run --unit=by-hand --uid=daemon -p Type=notify awa-agent run --config " + config)
	m.addPingNodes(agent)
	m.awaitVerdicts(" -H 127.0.0.1 --key-file=", notPinged)

	m.pasteRemedy("AWA_CONFIG="+config+" runuser -u daemon -- awa-agent doctor", "As root, allow ping")
	m.sh("systemctl restart by-hand")
	m.awaitVerdicts(" -H 127.0.0.1 --key-file=", pinged)
}

// The service also starts where systemd itself lacks CAP_NET_RAW, as in many containers. Doctor then has another remedy.
func TestDebian_pingInContainer(t *testing.T) {
	t.Parallel()
	m := bootForPing(t)
	m.flags = []string{"--drop-capability=CAP_NET_RAW"}
	m.reboot()
	connect(t, []*machine{m})
	m.sh("awa-agent init")
	m.addPingNodes("")
	m.awaitVerdicts("", notPinged)
	m.pasteRemedy("awa-agent doctor", "As root, allow ping")
	m.awaitVerdicts("", pinged)
}

// bootForPing boots a machine with the package and a network of its own, 10.25.0.0/24. It checks that the machine allows
// no ping sockets.
func bootForPing(t *testing.T) *machine {
	t.Helper()
	m := bootTree(t, "web1", treeWith(t, "web1", "procps"), nil)
	connect(t, []*machine{m})
	m.install(file(t, theStage.first, debs[0]))
	if got := strings.Join(strings.Fields(m.must("cat", pingRange)), " "); got != "1 0" {
		t.Fatalf("%s is %s, want the empty range 1 0", pingRange, got)
	}
	return m
}

// addPingNodes adds two nodes that answer ping and one that doesn't. flags select the agent.
func (m *machine) addPingNodes(flags string) {
	m.t.Helper()
	for _, node := range []string{"dead 10.25.0.99", "ups4 127.0.0.9", "ups6 ::1"} {
		m.sh("awa-agent node add " + node + " --ping" + flags)
	}
}

// awaitVerdicts waits until check_awa with flags reports these verdicts for the nodes without an agent.
func (m *machine) awaitVerdicts(flags, want string) {
	m.t.Helper()
	testaid.Await(m.t, bootMost, func() error {
		r := m.run("sh", "-c", "check_awa -o json --exclude web1"+flags)
		var status struct {
			Nodes []struct{ Name, Verdict string }
		}
		if err := json.Unmarshal([]byte(r.out), &status); err != nil {
			return fmt.Errorf("%w: %s", err, r.all())
		}
		var got []string
		for _, n := range status.Nodes {
			got = append(got, n.Name+" "+n.Verdict)
		}
		slices.Sort(got)
		if strings.Join(got, ", ") != want {
			return fmt.Errorf("want %s in %s", want, r.out)
		}
		return nil
	})
	m.t.Log(m.run("sh", "-c", "check_awa -v"+flags).all())
}

// pasteRemedy runs doctor, which must find one fault with this remedy, and then runs the commands that it prints.
func (m *machine) pasteRemedy(doctor, remedy string) {
	m.t.Helper()
	r := m.run("sh", "-c", "cd /; "+doctor)
	m.t.Log(r.all())
	wantText(m.t, "doctor", r.all(), "isn't permitted to send pings", remedy, "1 fault was found")
	m.paste(r)
}

// paste runs the commands that doctor printed.
func (m *machine) paste(r result) {
	m.t.Helper()
	for line := range strings.Lines(r.out) {
		if command, ok := strings.CutPrefix(line, "    "); ok {
			m.sh(command)
		}
	}
}
