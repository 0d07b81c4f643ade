//go:build system

package packages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// breakage is a fault to inject on web2 or around it.
type breakage struct {
	name   string
	breaks string // shell lines for web2, or for the server named at the start
	// person is the manual fix for a remedy whose command only shows something or opens an editor.
	person string
	undo   string // runs once doctor finds no more faults
	args   string // doctor's arguments
}

// shellPrelude is the shell prelude for the lines of a breakage.
const shellPrelude = `set -e
K=/etc/are-we-alive/cluster.key C=/etc/are-we-alive/cluster_info.json D=/var/lib/are-we-alive N=/usr/local/bin/notify
restart() { systemctl restart awa-agent 2>/dev/null || true; }
usual() { echo '{"join": ["web1"]}' >$C; chmod 644 $C; } # so that a user's doctor sees the file's faults too
found() { usual; restart; awa-agent node set web2 --host web2 --port 25483; }
setting() { sed -i "s|^{|{$1, |" $C; }
useCopy() { usual; setting '"on_event": "/usr/local/lib/are-we-alive/notify"'; }
script() { rm -rf /usr/local/lib/are-we-alive; printf "$1" >$N; chmod 755 $N; setting "\"on_event\": \"$N\""; }
stranger() { systemctl stop awa-agent; systemd-run -q --unit=stranger perl -MIO::Socket::INET -e '
	$$s = IO::Socket::INET->new(Listen => 9, LocalPort => 25483, ReuseAddr => 1);
	while ($$c = $$s->accept) { print $$c "HTTP/1.0 404 No\r\n\r\n"; close $$c }'
	timeout 60 sh -c 'until grep -q ":638B 00000000:0000 0A" /proc/net/tcp; do sleep 0.05; done'; } # listens at 25483
block() { nft add rule inet filter input iif != lo $1 drop; }
open() { nft flush chain inet filter input; }
away() { systemctl stop awa-agent; rm -rf /root/away; mkdir /root/away; mv $D/* /root/away; }
back() { systemctl stop awa-agent; rm -rf $D/*; mv /root/away/* $D; usual; cat /root/key >$K; restart; }
ahead() { systemctl stop awa-agent; systemd-run -q --unit=ahead --uid=_awa-agent -p Conflicts=awa-agent.service \
	-E AWA_TEST_CHILD=$(hostname) /usr/local/bin/ahead; }
pid() { systemctl show --value -p MainPID awa-agent; }
`

// breakages lists the faults in the order in which doctor checks for them.
var breakages = []breakage{
	{name: "the configuration is gone", breaks: "rm $C; restart"},
	{name: "no JSON", breaks: `echo '{"join": ["web1"],}' >$C; restart`, person: "usual"},
	{name: "a value of a wrong type", breaks: `setting '"data_dir": 7'; restart`, person: "usual"},
	{name: "a value out of range", breaks: `setting '"watch": "1ms"'; restart`, person: "usual"},
	{name: "unknown settings", breaks: `setting '"wach": "5s", "quorum": 3'`},
	{name: "a configuration for root alone", breaks: "chmod 600 $C; restart"},

	{name: "a key that all can read", breaks: "chmod 644 $K; restart"},
	{name: "a key that nobody can read", breaks: "chmod 200 $K; restart"},
	{name: "no key", breaks: "rm $K; restart"},
	{name: "no key in a file", breaks: "echo hello >$K; restart"},
	{name: "a check key", breaks: "awa-agent key new-check /root/check.key; cat /root/check.key >$K; restart"},
	{name: "another key in the file", breaks: "rm $K; awa-agent key new"},
	{name: "another key", breaks: "rm $K; awa-agent key new; restart"},
	{name: "the agent has another key than the file", breaks: "rm $K; awa-agent key new; restart; cat /root/key >$K"},
	{name: "an agent without a key", breaks: `rm $K $D/key-ids; setting '"insecure": true'; restart; usual; cp /root/key $K`},
	{name: "a new cluster without a key", breaks: `away; rm $K; echo '{"first": true}' >$C; restart`, undo: "back"},

	// The agent's spare blocks and test writes can hold 768 KiB while the disk fills, and give them back. That must stay
	// below the 1% that counts as full.
	{name: "a full disk", breaks: `systemctl stop awa-agent; cp -aT $D /root/data
		mount -t tmpfs -o size=128m,mode=700 tmpfs $D; cp -a /root/data/. $D; chown _awa-agent: $D; restart
		cat /dev/zero >$D/filler 2>/dev/null || true`,
		person: "rm $D/filler"},
	{name: "a disk that takes no more files",
		breaks: "mount -o remount,nr_inodes=$(df --output=iused $D | sed 1d | tr -d ' ') $D",
		person: "mount -o remount,nr_inodes=0 $D"},
	{name: "a read-only disk", breaks: "systemctl stop awa-agent; mount -o remount,ro $D; restart",
		undo: "systemctl stop awa-agent; umount $D; restart"},
	{name: "a file of root's", breaks: "systemctl stop awa-agent; chown root $D/awa.db; restart"},
	{name: "a damaged node list", breaks: "systemctl stop awa-agent; head -c 65536 /dev/urandom >$D/awa.db; restart"},

	{name: "an address of another server", breaks: `setting '"listen": "10.25.0.9"'; restart`, undo: "usual"},
	{name: "an upgrade without a restart", breaks: `cp /usr/bin/awa-agent /root
		sed -i 's/` + regexp.QuoteMeta(awa.Version) + "/" + strings.Repeat("9", len(awa.Version)) + `/g' /usr/bin/awa-agent
		restart; mv /root/awa-agent /usr/bin`},
	{name: "another program has the port", breaks: "stranger; systemctl start --no-block awa-agent",
		person: "systemctl stop stranger"},
	{name: "an agent that hangs", breaks: "kill -STOP $(pid)"},
	{name: "an agent that was stopped", breaks: "systemctl stop awa-agent"},
	{name: "a service that is masked", breaks: "systemctl mask --now awa-agent"},
	{name: "no node list, and nobody to ask", breaks: "away; echo '{}' >$C; restart", person: "usual"},
	{name: "no node list, and a wrong name to ask", breaks: `away; echo '{"join": "web9"}' >$C; restart`,
		person: "usual; restart"},
	{name: "a port that was changed", breaks: `setting '"my_port": "25999"'`, undo: "found"},
	{name: "an agent that was started by hand", breaks: `systemctl stop awa-agent
		systemd-run -q --unit=hand --uid=_awa-agent awa-agent run --config $C; sleep 1`},
	{name: "a service that is disabled", breaks: "systemctl disable awa-agent"},
	{name: "another host name", breaks: "hostname db2; awa-agent node set web2 --host db2; restart",
		undo: "hostname web2; found"},

	{name: "web3 has another key", breaks: "web3: rm $K; awa-agent key new; restart"},
	{name: "web3 has no key", breaks: `web3: rm $K $D/key-ids; setting '"insecure": true'; restart`,
		undo: "web3: usual; restart"},
	{name: "name servers that don't answer", breaks: "echo nameserver 10.25.0.99 >/etc/resolv.conf; sed -i /web3/d /etc/hosts"},
	{name: "a name that isn't known",
		breaks: "sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf; sed -i /web3/d /etc/hosts\n" +
			"web1: cp /etc/hosts /root/hosts; sed -i /web3/d /etc/hosts", // or web2 would use the address that web1 has
		undo: "sed -i 's/^hosts:.*/hosts: files dns/' /etc/nsswitch.conf\nweb1: cp /root/hosts /etc/hosts"},
	{name: "web3 was stopped", breaks: "web3: systemctl stop awa-agent"},
	{name: "another program has the port of web3", breaks: "web3: stranger",
		person: "web3: systemctl stop stranger; restart"},
	{name: "the name of web3 leads to web1", breaks: "sed -i 's/^10.25.0.3 /10.25.0.1 /' /etc/hosts"},
	{name: "the name of web3 leads to an old address", breaks: "sed -i 's/^10.25.0.3 /10.25.0.33 /' /etc/hosts"},
	{name: "web3 hangs", breaks: "web3: kill -STOP $(pid)"},
	{name: "web3 lets web2 not in", breaks: "web3: block 'ip saddr 10.25.0.2'", person: "web3: open"},
	{name: "web3 is cut off", breaks: "web3: block", person: "web3: open"},
	{name: "web2 is cut off", breaks: "block", person: "open"},
	{name: "web2 is cut off, from its name servers too", person: "open",
		breaks: "block; echo nameserver 10.25.0.99 >/etc/resolv.conf; sed -i '/web[13]/d' /etc/hosts"},
	{name: "the clock of web3 is wrong", breaks: "web3: ahead", person: "web3: restart"},
	{name: "the clock of web2 is wrong", breaks: "web1: ahead\nweb3: ahead", person: "web1: restart\nweb3: restart"},

	{name: "a blocked port", breaks: "block 'tcp dport 25483'", undo: "open"},
	{name: "an old address", breaks: `setting '"my_host": "10.25.0.22"'; restart`, undo: "found"},
	{name: "an agent that listens to itself", breaks: `setting '"listen": "127.0.0.1"'; restart`, undo: "usual"},

	{name: "no on_event to try", args: " --notify", breaks: "true", person: "script '#!/bin/sh\n'"},
	{name: "a script that fails", args: " --notify", breaks: `script '#!/bin/sh\necho no mail server; exit 1\n'`,
		person: `usual; script '#!/bin/sh\n'`},
	{name: "a script that the service can't see", breaks: `script '#!/bin/sh\n'; cp $N /root; sed -i "s|$N|/root/notify|" $C`,
		person: "useCopy"},
	{name: "no script", breaks: "script x; rm $N", person: "usual"},
	{name: "a script that isn't executable", breaks: `script '#!/bin/sh\n'; chmod 644 $N`},
	{name: "a script that everybody may change", breaks: `script '#!/bin/sh\n'; chmod 777 $N`},
	{name: "a script for root alone", breaks: `script '#!/bin/sh\n'; chmod 700 $N`, person: "useCopy"},
	{name: "a script without #!", breaks: `script 'echo hello\n'`},
	{name: "a script from Windows", breaks: `script '#!/bin/sh\r\n'`},
	{name: "a script with #! alone", breaks: `script '#!\n'`},
	{name: "a script without its interpreter", breaks: `script '#!/usr/bin/env python9\n'`,
		person: "ln -s sh /usr/bin/python9"},
	{name: "much at once", args: " --notify", breaks: `chmod 644 $K; restart; script '#!/bin/sh\nsleep 2; false\n'
		setting '"wach": "5s"'; echo nameserver 10.25.0.99 >/etc/resolv.conf; sed -i /web3/d /etc/hosts
web1: kill -STOP $(pid)`, person: `usual; script '#!/bin/sh\n'`},
}

// varyingValues matches the values that vary between runs, by the text before them: ids, disk space and versions.
var varyingValues = regexp.MustCompile(
	`(systemctl status |kill |chgrp |pid |is full \(|version 9+, and )[\d.]+( kB| bytes)?`)

// clinic is a group of servers that the test breaks on purpose.
type clinic struct {
	*testing.T
	servers map[string]*machine
}

// runScript runs the lines of a breakage.
func (c *clinic) runScript(lines string) {
	c.Helper()
	at, script := c.servers["web2"], shellPrelude
	for line := range strings.Lines(lines) {
		if name, rest, ok := strings.Cut(line, ": "); ok && c.servers[name] != nil {
			at.sh(script)
			at, script, line = c.servers[name], shellPrelude, rest
		}
		script += line
	}
	at.sh(script)
}

// doctor runs awa-agent doctor on web2 as user, or as root if user is "", and returns the faults that it prints.
func (c *clinic) doctor(user, args string) (code int, faults string) {
	c.Helper()
	line := "cd /; awa-agent doctor" + args
	if user != "" {
		line = "runuser -u " + user + " -- sh -c '" + line + "'"
	}
	began := time.Now()
	r := c.servers["web2"].run("sh", "-c", line)
	if took := time.Since(began); took > testaid.Stretch(5*time.Second) {
		c.Errorf("doctor took %v:\n%s", took, r.out)
	}
	fault := false
	for line := range strings.Lines(r.out) {
		if !strings.HasPrefix(line, " ") {
			fault = strings.HasPrefix(line, "✗")
		}
		if fault {
			faults += line
		}
	}
	return r.code, faults
}

// manualCommands matches commands that fix nothing, at least in a container.
var manualCommands = regexp.MustCompile(`^(vi|cat|apt|du|journalctl|ping|ss|ip|getent|` +
	`systemctl status|awa-agent doctor|check_awa|timedatectl) ?`)

// applyAdvice follows doctor's advice by running the commands below the faults.
func (c *clinic) applyAdvice(faults string, a *breakage) {
	c.Helper()
	person := func() {
		c.runScript(a.person)
		a.person = ""
	}
	for line := range strings.Lines(faults) {
		command, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "    ")
		if !ok {
			continue
		}
		at := c.servers["web2"]
		path := func(name string) string {
			if host, path, remote := strings.Cut(name, ":"); remote {
				return c.servers[host].path(path)
			}
			return at.path(name)
		}
		words := strings.Fields(command)
		if words[0] == "ssh" {
			at, command = c.servers[words[1]], strings.Join(words[2:], " ")
		}
		switch {
		case manualCommands.MatchString(command):
			person()
		case words[0] == "scp":
			must(c.T, "cp", path(words[1]), path(words[2]))
		default:
			at.sh(command)
		}
	}
	person()
}

// testDoctor runs awa-agent doctor on a healthy server, then injects each fault. Doctor must name the cause first, and
// its advice must fix it.
func testDoctor(t *testing.T, all []*machine) {
	c := &clinic{t, map[string]*machine{}}
	own, err := os.Executable()
	testaid.NoError(t, err)
	for _, m := range all {
		m.t = t
		c.servers[m.name] = m
		must(t, "cp", own, m.path("/usr/local/bin/ahead"))
		m.sh(shellPrelude + `nft -f /etc/nftables.conf; usual; cp -p $K /root/key; echo nameserver 127.0.0.1 >/etc/resolv.conf`)
	}
	// cure follows doctor's advice until it finds no more faults.
	cure := func(a *breakage) {
		t.Helper()
		testaid.Await(t, bootMost, func() error {
			code, faults := c.doctor("", a.args)
			if code == 0 { // wait until dead voters are replaced: the next fault may kill another
				return c.checkVoters()
			}
			c.applyAdvice(faults, a)
			return fmt.Errorf("with %s doctor still finds\n%s", a.name, faults)
		})
	}
	cure(&breakage{name: "nothing"})
	s := &transcript{began: time.Now()}
	s.run(c.servers["web2"], "awa-agent doctor")
	s.run(c.servers["web2"], "runuser -u daemon -- awa-agent doctor")
	testaid.Golden(t, "testdata/doctor-healthy.golden", s.String(), *update)

	const file = "testdata/doctor-broken.golden"
	golden, _ := os.ReadFile(file) // Golden reports a missing file
	var found strings.Builder
	for _, a := range breakages {
		began := time.Now()
		c.runScript(a.breaks)
		section, faults := c.section(&a)
		for settles := time.Now(); !strings.Contains(string(golden), section) && time.Since(settles) < settleMost; {
			section, faults = c.section(&a)
		}
		found.WriteString(section)
		if !*update && !strings.Contains(string(golden), section) {
			_, want, _ := strings.Cut(string(golden), "== "+a.name+"\n")
			want, _, _ = strings.Cut(want, "\n\n")
			t.Errorf("doctor says\n%swant\n%s", section, want)
		}
		c.applyAdvice(faults, &a)
		cure(&a)
		if a.undo != "" {
			c.runScript(a.undo)
			cure(&breakage{name: a.name + " undone"})
		}
		c.runScript("usual")
		t.Logf("%.1f s: %s", time.Since(began).Seconds(), a.name)
	}
	testaid.Golden(t, file, found.String(), *update)
}

// settleMost is how long doctor's output may take to match the golden file, because the other agents notice some
// faults late. A node that has just called counts as alive for 15 s, and the next background sweep takes up to 7 s
// more.
const settleMost = 35 * time.Second

// section returns doctor's output for root and for a user, in the golden file's format, and the faults that it shows
// root.
func (c *clinic) section(a *breakage) (text, faults string) {
	c.Helper()
	user := ""
	var both sync.WaitGroup
	both.Go(func() { _, user = c.doctor("daemon", a.args) })
	_, faults = c.doctor("", a.args)
	both.Wait()
	text = "== " + a.name + "\n" + faults
	if user != "" && user != faults {
		text += "-- as a user\n" + user
	}
	text = strings.ReplaceAll(text, adviceAfterSlowAnswer, adviceAfterQuickAnswer)
	return varyingValues.ReplaceAllString(text, "${1}1") + "\n", faults
}

// The advice for a silent node depends on how long its last answer took, and so on the load of this machine.
const (
	adviceAfterSlowAnswer = "If the link is slow, raise ping_timeout\n" +
		"  on all agents. If a ping is answered, a firewall blocks TCP port 25483:"
	adviceAfterQuickAnswer = "If a ping is answered, a firewall blocks\n  TCP port 25483:"
)

// checkVoters returns an error unless exactly the three servers vote.
func (c *clinic) checkVoters() error {
	var found struct{ Voters []string }
	out := c.servers["web1"].run("check_awa", "-H", "web1", "-o", "json").out
	if err := json.Unmarshal([]byte(out), &found); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	if slices.Sort(found.Voters); !slices.Equal(found.Voters, []string{"web1", "web2", "web3"}) {
		return fmt.Errorf("%v vote", found.Voters)
	}
	return nil
}

// envAhead makes this program run as the named server's agent, with its clock two minutes ahead. The machines
// themselves share one clock.
const envAhead = testaid.EnvChild

func runAhead(name string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	d, err := daemon.Open(daemon.Config{Name: name, Host: name, DataDir: awa.DataDir, KeyFile: awa.ClusterKeyFile,
		Clock: func() time.Time { return time.Now().Add(2 * time.Minute) }, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	if err == nil {
		err = errors.Join(d.Run(ctx), d.Close())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}
