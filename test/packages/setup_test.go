//go:build system

package packages

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the golden files again")

// transcript records the commands typed on the servers, and their output.
type transcript struct {
	strings.Builder
	began time.Time
}

// add records a command's output, masking the values that vary between runs.
func (s *transcript) add(m *machine, line string, r result) {
	m.t.Logf("after %.1f s on %s: %s\n%s", time.Since(s.began).Seconds(), m.name, line, r.all())
	prompt := m.name + "# "
	text := prompt + strings.ReplaceAll(strings.TrimSpace(line), "\n", "\n"+prompt) + "\n" + r.all()
	for _, mask := range []struct{ differs, now string }{
		{`awa1[a-z2-7]{40,}`, "TOKEN"}, {`\d+(\.\d+)? (ms|s|min)\b`, "1 s"}, {`(\S)  +`, "$1  "}, {`\d voters?`, "1 voter"},
		{`\S+ [MGT]B of`, "60 GB of"}, {`version \d\S*`, "version 1"},
		{`Waiting for .*\n`, ""}, // on a busy machine
	} {
		text = regexp.MustCompile(mask.differs).ReplaceAllString(text, mask.now)
	}
	s.WriteString(text)
	if r.code != 0 {
		fmt.Fprintf(s, "[exit code %d]\n", r.code)
	}
	s.WriteString("\n")
}

// run runs a command line and records it.
func (s *transcript) run(m *machine, line string) {
	m.t.Helper()
	s.add(m, line, m.run("sh", "-c", line))
}

// TestDebian_setUp follows the README from three bare servers, each with its own network interface, to a table that
// lists all three. It then injects every fault that awa-agent doctor knows.
func TestDebian_setUp(t *testing.T) {
	t.Parallel()
	var all []*machine
	for _, name := range []string{"web1", "web2", "web3"} {
		m := boot(t, name, nil)
		m.copyIn(file(t, theStage.first, debs[0]))
		all = append(all, m)
	}
	connect(t, all)
	web1, web2, web3 := all[0], all[1], all[2]
	first, other := setUpBlocks(t)
	s := &transcript{began: time.Now()}
	s.add(web1, first, result{out: web1.follow(first)})
	token := web1.token()
	s.add(web2, other, result{out: web2.follow(other, "TOKEN", token)})
	other = strings.Replace(other, "awa-agent join web1 - <<< TOKEN", "echo TOKEN | awa-agent join web1 -", 1)
	s.add(web3, other, result{out: web3.follow(usualUmask+other, "TOKEN", token)})
	t.Logf("three servers were set up in %.1f s", time.Since(s.began).Seconds())

	state := func() (text string) {
		for _, m := range all {
			text += m.property("MainPID") + m.sh("cd /etc/are-we-alive; stat -c '%n %U:%G %a %Y' *; cat *; awa-agent changes")
		}
		return text
	}
	before := state()
	for _, m := range all {
		wantText(t, "the files of "+m.name, m.sh("stat -c '%n %U:%G %a' /etc/are-we-alive/*"),
			"cluster.key _awa-agent:_awa-agent 600\n", "cluster_info.json root:_awa-agent 640\n",
			"address root:root 644\n")
	}
	s.run(web1, "awa-agent init")
	for _, line := range []string{"join web1 " + token, "join", "join web1", "join web1 -", "join http://web1 " + token,
		"join " + token, "join web1 " + token[:50], "init now", "init --show-join"} {
		s.run(web2, "awa-agent "+line)
	}
	if after := state(); after != before {
		t.Errorf("run again, the commands have changed\n%s\nto\n%s", before, after)
	}
	// If the service doesn't start, the command prints the cause.
	web3.sh("systemctl stop awa-agent; sed -i 's/^{/{\"data_dir\": 7, /' /etc/are-we-alive/cluster_info.json")
	s.run(web3, "awa-agent join web1 "+token)
	web3.sh("sed -i 's/\"data_dir\": 7, //' /etc/are-we-alive/cluster_info.json; systemctl restart awa-agent")
	testaid.Golden(t, "testdata/set-up.golden", s.String(), *update)
	for _, m := range all {
		if log := m.must("journalctl", "--no-pager") + m.sh("cat /var/log/*.log"); strings.Contains(log, token[4:]) {
			t.Errorf("the logs of %s have the token", m.name)
		}
	}
	t.Run("doctor", func(t *testing.T) { testDoctor(t, all) })
}

// connect attaches machines with separate networks to one switch, and lets them resolve each other's names.
func connect(t *testing.T, machines []*machine) {
	t.Helper()
	names := "127.0.0.1 localhost\n"
	for i, m := range machines {
		names += fmt.Sprintf("10.25.0.%d %s\n", i+1, m.name)
	}
	ip := func(m *machine, args string) {
		t.Helper()
		must(t, "nsenter", append([]string{"--target", m.init, "--net", "ip"}, strings.Fields(args)...)...)
	}
	hub := machines[0]
	ip(hub, "link add eth0 type bridge")
	for i, m := range machines {
		m.write("/etc/hosts", names)
		if m != hub {
			ip(hub, fmt.Sprintf("link add port%d type veth peer name eth0 netns %s", i, m.init))
			ip(hub, fmt.Sprintf("link set port%d master eth0 up", i))
		}
		ip(m, fmt.Sprintf("address add 10.25.0.%d/24 dev eth0", i+1))
		ip(m, "link set eth0 up")
	}
}
