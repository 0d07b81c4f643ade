//go:build system && !only

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// server is an agent on a host of its own that has all its settings in a file.
type server struct {
	*agent
	settings map[string]any
}

// newServers starts web1 to web3, each known by its DNS name.
func newServers(t *testing.T) (*cluster, []server) {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t), dir: t.TempDir()}
	c.names = newNameServer(c.net.bridge)
	c.newKey(filepath.Base(c.clusterKey()))
	scp := "#!/bin/sh\ncp " + c.clusterKey() + " \"$2\"\n" // copies the key that all servers share
	testaid.NoError(t, testaid.WriteProgram(filepath.Join(c.dir, "scp"), []byte(scp), 0o755))
	var all []server
	for i := 1; i <= 3; i++ {
		all = append(all, c.newServer(fmt.Sprintf("web%d", i), i, "web1.awa.test"))
		all[i-1].startFromFile()
	}
	for _, s := range all {
		s.awaitHealthy()
	}
	return c, all
}

// newServer prepares a server that is known by its DNS name.
func (c *cluster) newServer(name string, number int, join string) server {
	c.t.Helper()
	h := c.net.addHost(name, number)
	c.names.set(name+".awa.test", h.addr)
	s := server{c.newAgent(name, h, name+".awa.test"), map[string]any{}}
	s.settings = map[string]any{"my_name": name, "my_host": s.at, "data_dir": s.data(), "key_file": c.clusterKey(),
		"log_format": "json", "join": join, "first": number == 1}
	s.configure()
	return s
}

// configure writes the settings.
func (s server) configure() {
	s.c.t.Helper()
	text, err := json.MarshalIndent(s.settings, "", "  ")
	if err == nil {
		err = os.WriteFile(filepath.Join(s.dir, "cluster_info.json"), text, 0o644)
	}
	testaid.NoError(s.c.t, err)
}

// startFromFile starts or restarts the agent with its configuration file, and waits until it listens.
func (s server) startFromFile() {
	s.c.t.Helper()
	from := s.log.len()
	s.launch()
	s.awaitLog(from, `"msg":"listening"`)
}

// launch is like startFromFile, but doesn't wait.
func (s server) launch() {
	s.c.t.Helper()
	s.kill()
	s.startCommand(s.host.command(program.Path("awa-agent"), "run"))
}

// doctor runs awa-agent doctor on the host, and returns its exit code and what it prints.
func (s server) doctor() (code int, out string) {
	s.c.t.Helper()
	cmd := s.host.command(program.Path("awa-agent"), "doctor")
	cmd.Dir, cmd.Env = s.dir, append(cmd.Env, "LC_ALL=C.UTF-8")
	began := time.Now()
	text, err := cmd.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		s.c.t.Fatal(err)
	}
	if took := time.Since(began); took > testaid.Stretch(5*time.Second) {
		s.c.t.Errorf("doctor took %v:\n%s", took, text)
	}
	return cmd.ProcessState.ExitCode(), string(text)
}

// How long an agent can take to give up on a silent name server, and to notice a change of its disk if no write fails.
const lookupTakes, diskChangeTakes = 20 * time.Second, 30 * time.Second

// awaitSlowStep waits until the agent logs the end of a step that takes a known time.
func (s server) awaitSlowStep(t *testing.T, takes time.Duration, text string) {
	t.Helper()
	testaid.Await(t, takes+waitMost, func() error {
		if !strings.Contains(s.log.String(), text) {
			return fmt.Errorf("the log of %s has no %q:\n%s", s.name, text, s.log.tail())
		}
		return nil
	})
}

// awaitHealthy waits until doctor finds nothing on the host.
func (s server) awaitHealthy() {
	s.c.t.Helper()
	testaid.Await(s.c.t, waitMost, func() error {
		if code, out := s.doctor(); code != 0 || !strings.Contains(out, "3 of 3 agents answer") {
			return fmt.Errorf("doctor on %s: exit code %d\n%s", s.name, code, out)
		}
		return nil
	})
}

// awaitAlarm waits until check_awa -v on the host shows the cause in its first line and the remedy below.
func (s server) awaitAlarm(t *testing.T, cause, remedy string) {
	t.Helper()
	testaid.Await(t, waitMost, func() error {
		cmd := s.host.command(program.Path("check_awa"), "-v", "-k", s.settings["key_file"].(string))
		cmd.Dir = s.dir
		out, err := cmd.Output()
		if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
			return err
		}
		first, below, _ := strings.Cut(string(out), "\n")
		if !strings.Contains(first, cause) || !strings.Contains(strings.Join(strings.Fields(below), " "), remedy) {
			return fmt.Errorf("check_awa on %s does not say %q and %q, but\n%s", s.name, cause, remedy, out)
		}
		return nil
	})
}

// run runs a command of awa-agent on the host, as an administrator does.
func (s server) run(t *testing.T, args ...string) {
	t.Helper()
	cmd := s.host.command(program.Path("awa-agent"), args...)
	cmd.Dir = s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("awa-agent %v: %v: %s", args, err, out)
	}
}

// nft loads nftables rules on the host.
func (s server) nft(t *testing.T, rules string) {
	t.Helper()
	cmd := s.host.command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("nft: %v: %s", err, out)
	}
}

// awaitFault waits until doctor names a fault, and runs the commands that it prints if mend is set.
func (s server) awaitFault(t *testing.T, mend bool, want string) {
	t.Helper()
	var out string
	testaid.Await(t, waitMost, func() error {
		code, text := s.doctor()
		if out = text; code != 1 || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			return fmt.Errorf("doctor on %s: exit code %d, want %s in\n%s", s.name, code, want, out)
		}
		return nil
	})
	for line := range strings.Lines(out) {
		command, ok := strings.CutPrefix(line, "    ")
		if !ok || !mend {
			continue
		}
		if host, isLookup := strings.CutPrefix(command, "getent hosts "); isLookup { // doctor doesn't know the address
			host = strings.TrimSpace(host)
			command = "echo '" + s.c.names.addr(host) + " " + host + "' >>/etc/hosts"
		}
		name, _, _ := strings.Cut(command, " ")
		if !slices.Contains([]string{"iptables", "nft", "sed", "awa-agent", "echo", "scp"}, name) ||
			strings.HasPrefix(command, "awa-agent run") {
			t.Fatalf("this test does not run %s", command)
		}
		cmd := s.host.command("sh", "-c", command)
		cmd.Dir = s.dir
		cmd.Env = append(cmd.Env, "PATH="+s.c.dir+":"+filepath.Dir(program.Path("awa-agent"))+":"+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v, want success: %s", command, err, out)
		}
	}
}

// TestDoctor breaks a server's network, DNS, key, clock and disk. Doctor must name the true cause, and those
// of its commands that can run here must fix it. The same goes for check_awa on that server.
func TestDoctor(t *testing.T) {
	t.Parallel()
	c, all := newServers(t)
	web1, web2, web3 := all[0], all[1], all[2]

	for _, step := range []struct {
		name string
		do   func(t *testing.T)
	}{{"a blocked port", func(t *testing.T) {
		web2.host.iptables("-A", "INPUT", "!", "-i", "lo", "-p", "tcp", "--dport", port, "-j", "DROP")
		web2.awaitAlarm(t, "AWA WARNING - "+say.Plain(say.Of(awa.NotReached).Headline("web2")),
			"web2 at web2.awa.test:25483 (connect: no answer")
		web2.startFromFile()          // it must not mistake itself for a clone
		<-time.After(5 * time.Second) // long enough for two clone checks
		web2.awaitAlarm(t, say.Plain(say.Of(awa.NotReached).Headline("web2")),
			"run awa-agent doctor and open the port in the firewall")
		web2.awaitFault(t, true, "✗ web1 and web3 can't reach web2 at web2.awa.test:25483, and its agent runs: a "+
			"firewall blocks the port Open TCP port 25483 here, and in any firewall in between. To keep it open after a "+
			"reboot, add ")
		web2.awaitHealthy()
		web2.host.clearFirewall()
	}}, {"a port that is refused", func(t *testing.T) {
		web2.host.iptables("-A", "INPUT", "!", "-i", "lo", "-p", "tcp", "--dport", port, "-j", "REJECT")
		web2.awaitFault(t, true, "a firewall blocks the port")
		web2.awaitHealthy()
		web2.host.clearFirewall()
	}}, {"two tables of nftables with other names", func(t *testing.T) {
		web2.nft(t, `table inet wall { chain incoming { type filter hook input priority 0; policy drop;
				iif lo accept; ct state established accept; }; }
			table ip extra { chain late { type filter hook input priority 9; iif != lo tcp dport `+port+` reject; }; }`)
		web2.awaitFault(t, true, `the first rule of chain late (table extra) in the file or script that loads it: `+
			"nft insert rule inet wall incoming tcp dport 25483 accept nft insert rule ip extra late tcp dport 25483 accept")
		web2.awaitHealthy()
		web2.nft(t, "delete table inet wall; delete table ip extra")
	}}, {"a firewall on the other side", func(t *testing.T) {
		web1.host.iptables("-A", "OUTPUT", "-d", web2.host.addr, "-p", "tcp", "--dport", port, "-j", "REJECT")
		web2.awaitFault(t, false, "No rule on web2 blocks TCP port 25483. Open it in any firewall in between, and in the "+
			"outbound rules of web1.")
		web1.host.clearFirewall()
		web2.awaitHealthy()
	}}, {"no DNS for the others' names", func(t *testing.T) {
		c.names.forget("web3.awa.test")
		web2.awaitFault(t, false, "✗ "+say.Unresolved.From("web2").Line("web3")+" (no such host) "+
			say.Unresolved.From("web2").Advice("web3.awa.test")+": echo '"+web3.host.addr+" web3.awa.test' >>/etc/hosts")
		c.names.set("web3.awa.test", web3.host.addr)
		c.names.silence(true)
		web2.awaitFault(t, false, "✗ "+say.Unresolved.From("web2").Headline("web1 and web3")+": ")
		c.names.silence(false)
		web2.awaitHealthy()
	}}, {"no DNS on a new server", func(t *testing.T) {
		db1 := c.newServer("db1", 4, web1.host.addr)
		db1.host.resolveBy(subnet + "99")
		db1.startFromFile()
		db1.awaitSlowStep(t, lookupTakes, "using the address that others have")
		db1.awaitAlarm(t, "AWA OK - 4 nodes online", "") // at the addresses that web1 has
		db1.awaitFault(t, true, "✗ "+say.Unresolved.From("db1").Headline("web1-web3")+": ")
		db1.awaitAlarm(t, "AWA OK - 4 nodes online", "")
		db1.stop()
		web1.run(t, "node", "remove", "db1")
		web2.awaitHealthy() // it must have this edit before it gets a wrong key
	}}, {"a wrong key", func(t *testing.T) {
		web2.settings["key_file"] = c.newKey("web2.key")
		web2.configure()
		web2.startFromFile()
		web2.awaitAlarm(t, "AWA CRITICAL - "+say.Of(diagnosis.OwnKeyWrong).From("web2").Headline("web1 and web3"),
			say.Of(diagnosis.WrongKey).From("web1").Advice("web2"))
		web2.awaitFault(t, true, "✗ "+say.Of(diagnosis.OwnKeyWrong).From("web2").Line("web1 and web3")+" On web2, "+
			"copy ")
		web2.signal(syscall.SIGHUP) // a reload is enough, as check_awa says
		web2.awaitHealthy()
	}}, {"a server that is cut off", func(t *testing.T) {
		const network = ", though web2 itself may be cut off Check the network of web2, then the power of web1 and web3"
		web2.host.cutOff()
		web2.awaitFault(t, false, network)
		web2.awaitAlarm(t, "web2 itself may be cut off", "Check the network of web2")
		web2.startFromFile() // it then knows the others only by name
		web2.awaitFault(t, false, network)
		web2.awaitAlarm(t, "web2 itself may be cut off", "Check the network of web2")
		web2.host.clearFirewall()
		web2.awaitHealthy()
	}}, {"a way that is closed", func(t *testing.T) {
		web2.host.dropFrom(web3.host)
		web2.awaitFault(t, false, "✗ "+say.Unreachable.From("web2").Headline("web3")+": web1 reaches it")
		web2.host.clearFirewall()
		web2.awaitHealthy()
	}}, {"a changed address", func(t *testing.T) {
		web2.host.readdress(subnet+"12", web1.host, web3.host)
		leaderless := time.After(15 * time.Second) // it then has no leader, but that is not the cause
		<-leaderless
		web2.awaitAlarm(t, say.Plain(say.Of(awa.NotReached).Headline("web2")), "web2.awa.test in DNS, or set my_host")
		web1.awaitAlarm(t, say.Blocked.Headline("web2"), "Also check that web2.awa.test resolves to "+subnet+"12")
		web2.awaitFault(t, true, "✗ web1 and web3 can't reach web2 at "+subnet+"2, which is not its address "+
			"Register its new address, then restart the agent: sed -i")
		web2.startFromFile()
		web2.awaitFault(t, true, "✗ The node list still has web2 at web2.awa.test:25483, not at "+subnet+"12:25483")
		web2.awaitHealthy()
	}}, {"clocks", func(t *testing.T) {
		ahead := func(s server) {
			s.kill()
			s.ahead = 2 * time.Minute
			s.start()
		}
		ahead(web1)
		web2.awaitFault(t, false, "✗ "+say.Of(diagnosis.ClockDiffers).From("web2").Headline("web1")+": web1 is 2 min ahead "+
			say.Of(diagnosis.ClockDiffers).From("web2").Advice("web1"))
		ahead(web3)
		web2.awaitFault(t, false, "✗ "+say.Of(diagnosis.OwnClockWrong).Headline("web2")+
			": it differs from 2 of 2 other agents. web1 is 2 min ahead "+
			"and web3 is 2 min ahead "+say.Of(diagnosis.OwnClockWrong).Advice("web2"))
		for _, s := range []server{web1, web3} {
			s.ahead = 0
			s.startFromFile()
		}
		web2.awaitHealthy()
	}}, {"a full disk", func(t *testing.T) {
		web3.kill()
		testaid.NoError(t, os.RemoveAll(web3.data()))
		web3.onTmpfs(8 << 20)
		web3.log.expected = true
		web3.startFromFile()
		web3.awaitHealthy()
		filler := filepath.Join(web3.data(), "filler")
		fill(t, filler)
		web3.awaitFault(t, false, "✗ The disk of "+web3.data()+" is full (")
		for i := range 40 { // the file still has free pages for a while
			web1.run(t, "node", "set", "web1", "--label", fmt.Sprint("x=", i, strings.Repeat("x", 50)))
		}
		web3.awaitSlowStep(t, diskChangeTakes, "a file system is full")
		web3.awaitAlarm(t, say.DiskFull.Headline("web3"), "disk space")
		testaid.NoError(t, os.Remove(filler))
		web3.awaitSlowStep(t, diskChangeTakes, "a file system has recovered")
		web3.awaitHealthy()
		web3.kill() // which writes there
		testaid.NoError(t, syscall.Mount("", web3.data(), "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
		web3.awaitFault(t, false, "✗ The disk of "+web3.data()+" is read-only If dmesg shows no error of this disk, allow "+
			"writing again: mount -o remount,rw "+web3.data())
		must(t, "mount", "-o", "remount,rw", web3.data()) // each host has its own mounts
		web3.startFromFile()
		web3.awaitHealthy()
	}}} {
		ok := t.Run(step.name, func(t *testing.T) {
			c.t = t
			step.do(t)
		})
		if c.t = t; !ok { // the fault is still in place
			return
		}
	}
}
