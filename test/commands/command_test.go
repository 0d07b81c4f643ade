package commands

import (
	"crypto/tls"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestNode edits one node and several at once. Repeating an edit changes nothing.
func TestNode(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	a := rig.StartAlone(t)
	tr := transcript{run: a.Run}
	tr.runLines("awa-agent ", `
node add db1 127.0.0.3
node add db2 ::1 7 --label role=database --label=rack=a,b=c
node list
node add DB1 127.0.0.4
node set DB1 --name db3 --host localhost --port 2
node set db2 --label rack= --label role=web
node set db2 --name db3
node set db1 --port 1
node list -o json
node remove DB3
node add db1 127.0.0.3 -o json
node remove db1 -o json
changes
changes --since 6 -o json
changes --since 8
changes --since 999
`)
	for _, line := range []string{"node add db1 127.0.0.3 --label role=db --label a=b", "node set db1 --port 7",
		"node set db1 --label rack=1 --label a= --ephemeral 3d", "cluster name prod"} {
		tr.runLines("awa-agent ", line+"\n"+line)
	}
	tr.runLines("awa-agent node ", `
maintain db1 --off -o json
add db4 127.0.0.4 1 --label role=db
maintain db1 DB2 nosuch db4 other --for 2h
maintain --label role=mail --for 2h
maintain DB2 db4 db2 --for 2h
maintain --label role=db --for 2h --reason kernel
maintain --label role=db --label rack=1 --off
list
remove db2 db1
remove --label role=db -o json
remove a1
`)
	tr.compare(t, "node", masks(a)...)
}

// TestNode_removeAlive removes a node whose agent is running. The agent learns of it, and returns
// only after an explicit join.
func TestNode_removeAlive(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	a := rig.StartAlone(t)
	a.MustRun("node remove a1")
	removed := " was removed from the list by " + editorHere(t) + " from 127.0.0.1 at 20"
	a.AwaitLog(removed)
	a.Kill()
	a.Start() // with a new log
	a.AwaitLog(removed)
	a.Kill()
	a.Args = []string{"--join", "127.0.0.1:1"}
	a.Start()
	a.AwaitLogLine("registered")
	a.MustRun("node list", "a1")
}

// TestNode_putBack re-adds a node by name only. Its agent supplies the address.
func TestNode_putBack(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const name = "127.0.0.77" // also the host, so no other address is contacted
	a := rig.StartAlone(t, "--my-name", name)
	a.MustRun("node remove " + name)
	a.MustRun("node add "+name, "is node 2 at "+name+`:25483 \(change 3\)`)
	a.AwaitOutput("awa-agent node list", name+" +127.0.0.1 +"+a.Port())
}

// TestNode_maintain checks that a dead node isn't a problem until its maintenance is ended or
// expires.
func TestNode_maintain(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	a := rig.StartAlone(t)
	a.MustRun("node add db1 127.0.0.3 1")
	a.MustRun("node maintain db1 --for 2h --reason kernel")
	a.WantOutput("check_awa -v", "^AWA OK - 1 node online, 1 under maintenance",
		`db1 .*Offline .*maintenance until \d\d:\d\d: kernel, `)
	a.MustRun("node maintain db1 --off")
	a.WantOutput("check_awa", "^AWA CRITICAL - "+say.Offline("db1")+": ")
	a.MustRun("node maintain db1 --for 1s")
	a.AwaitOutput("check_awa", "exit 2")
}

// editorHere returns the author recorded for edits made by commands on this machine.
func editorHere(t *testing.T) string {
	t.Helper()
	host, err := os.Hostname()
	testaid.NoError(t, err)
	me, err := user.Current()
	testaid.NoError(t, err)
	return me.Username + "@" + host
}

// TestChanges_follow shows changes as they are made, until it is interrupted.
func TestChanges_follow(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	a, f := rig.StartAlone(t), rig.NewAgent(t, "follower")
	lines := &testaid.Log{}
	f.Spawn([]string{"changes", "--follow", "-o", "json", "--agent", a.Addr()}, func(cmd *exec.Cmd) { cmd.Stdout = lines })
	rig.AwaitText(t, lines.String, a.Addr())
	a.MustRun("node add n2 127.0.0.2 1")
	rig.AwaitText(t, lines.String, `"addr":"127.0.0.2:1"`)
	a.Kill() // as for an upgrade
	f.AwaitLog(". Retrying until it answers.\n")
	a.Start()
	a.AwaitOutput("awa-agent node add n3 127.0.0.3 1", "exit 0")
	rig.AwaitText(t, lines.String, `"addr":"127.0.0.3:1"`)
	if code := f.Stop(syscall.SIGINT); code != 0 || strings.Count(f.Log.String(), "\n") != 1 {
		t.Errorf("exit code %d\n%s", code, f.Log)
	}
}

// TestCommand_interrupted interrupts a command whose agent doesn't respond.
func TestCommand_interrupted(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer ln.Close()
	for args, more := range map[string]string{"node list": "", "backup x": "", "changes": "",
		"node add n2 h": ": the change may have been made"} {
		a := rig.NewAgent(t, "command")
		a.Spawn(append(strings.Fields(args), "--agent", ln.Addr().String()), nil)
		conn, err := ln.Accept()
		testaid.NoError(t, err)
		conn.Read(make([]byte, 1)) // wait for its request
		want := "awa-agent: interrupted before the agent answered" + more + "\n"
		if code := a.Stop(syscall.SIGINT); code != 1 || a.Log.String() != want {
			t.Errorf("awa-agent %s: exit code %d with\n%swant\n%s", args, code, a.Log, want)
		}
		conn.Close()
	}
}

// TestCommand_wrong covers usage errors (exit 2) and failures (exit 1). Each prints one sentence on
// stderr and nothing on stdout.
func TestCommand_wrong(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	rig.Write(t, filepath.Join(dir, "there"), "x")
	rig.Write(t, filepath.Join(dir, "other.json"), `{"format":2,"cluster":"c","changes":[]}`)
	rig.Write(t, filepath.Join(dir, "lies.json"), `{"format":1,"cluster":"c","history":"1-ab","state":7,"changes":[]}`)
	tr := transcript{run: func(line string) program.Result { return rig.RunLine(t, dir, line, "AWA_AGENT=127.0.0.1:1") }}
	tr.runLines("awa-agent ", `
nonsense

node
node list a/b
node list -o xml
node list --agent a:b:c
node list --agent 127.0.0.1:
node list --agent 127.0.0.1:x
node add
node add n2 h 1 2
node add a/b h
node add n2 h:1
node add n2 h 0
node add n2 h --label role
node add n2 h --label a/b=c
node add n2 h
node set
node set n1
node set n1 --port
node set n1 --port 1
node remove n1 --label a=b
node maintain --for 2h
node maintain n1 --for 2h --off
node maintain n1 --off --reason x
node maintain n1 --for 2
node maintain n1 --for 367d
changes --since x
changes --since=-2
changes
backup
backup x
restore
restore nothing --data-dir d
restore there --data-dir d
restore other.json --data-dir d
restore lies.json --data-dir d
`)
	tr.compare(t, "wrong")
	if _, err := os.Stat(filepath.Join(dir, "d")); !os.IsNotExist(err) {
		t.Errorf("a data directory was made (%v)", err)
	}
}

func TestKeyCert_days(t *testing.T) {
	t.Parallel()
	keys, dir := program.NewKey(t), t.TempDir()
	cert := func(days string) program.Result {
		return program.Run(t, "awa-agent", "key", "cert", "--key-file", keys, "--role", "check", "--out", dir, "--days", days)
	}
	if r := cert("0"); r.Code != 2 || !strings.Contains(r.Errors, "--days: use 1 to") {
		t.Errorf("with 0 days: %+v", r)
	}
	r := cert("30")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	if err != nil {
		t.Fatalf("key cert = %+v, and loading its files: %v; want a valid pair", r, err)
	}
	if left := time.Until(pair.Leaf.NotAfter).Round(24 * time.Hour); left != 30*24*time.Hour {
		t.Errorf("it lasts for %v", left)
	}
}
