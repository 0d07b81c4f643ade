//go:build system && !only

package faults

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// wantOutput runs a shell command on the server, with both programs in the path, and checks that the output contains
// each text. A text that starts with "-" must be absent.
func (s server) wantOutput(t *testing.T, command string, want ...string) string {
	t.Helper()
	cmd := s.host.command("sh", "-c", command)
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Env, "PATH="+filepath.Dir(program.Path("awa-agent"))+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+s.dir,
		"KEY="+s.settings["key_file"].(string))
	out, _ := cmd.CombinedOutput() // some commands are expected to fail
	for _, text := range want {
		text, not := strings.CutPrefix(text, "-")
		if strings.Contains(string(out), text) == not {
			t.Errorf("%s on %s: %q is there: %t\n%s", command, s.name, text, not, out)
		}
	}
	return string(out)
}

// awaitOutput reruns a command until its output contains want.
func (s server) awaitOutput(t *testing.T, command, want string) {
	t.Helper()
	testaid.Await(t, waitMost, func() error {
		if out := s.wantOutput(t, command); !strings.Contains(out, want) {
			return fmt.Errorf("%s on %s does not say %q, but\n%s", command, s.name, want, out)
		}
		return nil
	})
}

// TestAdmin runs common administration tasks on three servers. Each message must say what to do next, and its advice
// must work as printed.
func TestAdmin(t *testing.T) {
	t.Parallel()
	c, all := newServers(t)
	web1, web2, web3 := all[0], all[1], all[2]
	// Three agents with one voter need no intervention.
	web1.wantOutput(t, "check_awa -k $KEY", "AWA OK - 3 nodes online |")
	out := web1.wantOutput(t, "check_awa -k $KEY -vv")
	if !strings.Contains(out, "LAST_MAJORITY: the node list can") && !strings.Contains(out, "3 voters") { // after a slow start
		t.Errorf("check_awa -vv doesn't say that no voter can be spared:\n%s", out)
	}

	for _, step := range []struct {
		name string
		do   func(t *testing.T)
	}{{"who made a change", func(t *testing.T) {
		web2.wantOutput(t, "awa-agent node add printer 198.51.100.1 1 --agent web1.awa.test && awa-agent node remove printer",
			"Removed")
		web1.wantOutput(t, "awa-agent changes", " from "+web2.host.addr)
	}}, {"a URL, and blanks between hosts", func(t *testing.T) {
		web1.wantOutput(t, "check_awa -H http://web1:25483/", "http://web1:25483/ is a URL: write web1:25483", "-brackets")
		web1.wantOutput(t, "check_awa -H 'web1 web2'", "web1 web2 contains a space: separate hosts with commas", "-brackets")
		web1.wantOutput(t, "awa-agent run --join https://web1", `"https://web1" is a URL: write web1`, "-brackets")
	}}, {"check.json", func(t *testing.T) {
		web1.wantOutput(t, `mkdir are-we-alive && echo '{"agents": 7}' >are-we-alive/check.json; script -qec check_awa /dev/null`,
			`such as ["web1", "web2:25483"]`) // as a terminal shows it
		web1.wantOutput(t, `echo '{"agents": "web2.awa.test", "key_file": "'$KEY'"}' >are-we-alive/check.json; check_awa -o json`,
			`"agent":"web2"`)
		web1.wantOutput(t, "rm -r are-we-alive")
	}}, {"a check key of a group", func(t *testing.T) {
		// Other users can't read this test's programs and keys where they are.
		const as = "; setpriv --reuid 1 --regid 1 --clear-groups ./check_awa -k check.key -H " + subnet + "1"
		web1.wantOutput(t, `cp "$(command -v check_awa)" . && chmod 755 . .. && awa-agent key new-check check.key --key-file $KEY && `+
			"chown 0:1 check.key && chmod 640 check.key"+as, "AWA OK - ")
		web1.wantOutput(t, "chmod 644 check.key"+as, "AWA UNKNOWN - ", "too many users can read")
		web1.wantOutput(t, "cp $KEY check.key; chmod 640 check.key"+as, "AWA UNKNOWN - ", "other users can read it")
	}}, {"a backup in a pipe", func(t *testing.T) {
		web1.wantOutput(t, "awa-agent backup - 2>sentence | gzip >list.gz; cat sentence", "Saved the list of cluster ")
		web1.wantOutput(t, `(printf '\357\273\277'; zcat list.gz) | awa-agent restore - --data-dir restored --force; ls`,
			"restored up to change ", "-\n-\n")
	}}, {"a change of the configuration", func(t *testing.T) {
		web2.settings["labels"] = map[string]string{"role": "web"}
		web2.configure()
		web2.signal(syscall.SIGHUP)
		web2.awaitLog(0, `"msg":"the configuration has changed and needs a restart",`+
			`"changed":"labels"`)
	}}, {"another host name", func(t *testing.T) {
		web3.settings["my_name"] = "db9"
		web3.configure()
		web3.startFromFile()
		const command = "awa-agent node set web3 --name db9"
		web3.awaitOutput(t, "check_awa -v -k $KEY",
			"OTHER_NAME on web3: the host name of web3 is now db9. On web3, run "+command)
		web3.wantOutput(t, command, "db9 is node 3 at ")
		web3.awaitOutput(t, "check_awa -k $KEY", "AWA OK - 3 nodes online |")
	}}, {"a connection has the port", func(t *testing.T) {
		db1 := c.newServer("db1", 4, "web1.awa.test")
		var conn net.Conn
		db1.host.inside(func() (err error) {
			from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(db1.host.addr), Port: 25483}}
			conn, err = from.Dial("tcp", web1.host.addr+":"+port)
			return err
		})
		defer conn.Close()
		conn.(*net.TCPConn).SetLinger(0) // otherwise the port stays in TIME_WAIT for a minute
		db1.launch()
		db1.awaitLog(0, `"msg":"the agent's port is taken, trying again"`)
		db1.awaitLog(0, "sudo ss -tanp sport = :"+port)
		db1.wantOutput(t, "ss -tanp sport = :"+port, web1.host.addr+":"+port)
		conn.Close()
		db1.awaitLog(0, `"msg":"listening"`)
	}}, {"the key file is gone", func(t *testing.T) {
		web2.stop()
		delete(web2.settings, "key_file")
		web2.configure()
		web2.settings["key_file"] = c.clusterKey()
		web2.wantOutput(t, "awa-agent run", "/etc/are-we-alive/cluster.key with cluster key ",
			"copy it from another server")
	}}} {
		t.Run(step.name, func(t *testing.T) {
			c.t = t
			step.do(t)
		})
		c.t = t
	}
}
