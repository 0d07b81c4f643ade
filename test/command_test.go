package test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// alone starts an agent n1, the first and only of its cluster, and waits
// until it has registered itself.
func alone(t *testing.T) *agent {
	t.Helper()
	a := newAgent(t, "n1", "--first")
	a.Start()
	a.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == "registered" }, a.Ended)
	return a
}

// TestNode edits the list as a person does.
func TestNode(t *testing.T) {
	t.Parallel()
	a := alone(t)
	list := func(rows string) string {
		return strings.ReplaceAll(rows, "PORT", fmt.Sprintf("%-5s", a.Port()))
	}
	for _, step := range []struct {
		args string
		code int
		out  string // of stderr when the code is not 0
	}{
		{"node list", 0, list("Id  Name  Host       Port   Labels\n1   n1    127.0.0.1  PORT  \n")},
		{"node add db1 127.0.0.3", 0, "db1 is node 2 at 127.0.0.3:25483 (change 2).\n"},
		{"node add db2 ::1 7 --label role=database --label=rack=a,b=c", 0, "db2 is node 3 at [::1]:7 (change 3).\n"},
		{args: "node list", out: list("Id  Name  Host       Port   Labels\n1   n1    127.0.0.1  PORT  \n2   db1   " +
			"127.0.0.3  25483  \n3   db2   ::1        7      rack=a,b=c role=database\n")},
		{"node add DB1 127.0.0.4", 1, "the name DB1 is taken by node 2: choose another name, or change that node"},
		{"node set DB1 --name db3 --host db3.invalid --port 80", 0, "db3 is node 2 at db3.invalid:80 (change 4).\n"},
		{"node set db2 --label rack= --label role=web", 0, "db2 is node 3 at [::1]:7 (change 5).\n"},
		{"node set db2 --name db3", 1, "the name db3 is taken by node 2: choose another name, or change that node"},
		{"node set db1 --port 1", 1, "the list has no node db1, so nothing was changed: awa-agent node list shows the names"},
		{"node remove db1", 1, "the list has no node db1, so nothing was changed: awa-agent node list shows the names"},
		{"node list -o json", 0, list(`[
  {
    "id": 1,
    "name": "n1",
    "host": "127.0.0.1",
    "port": "` + a.Port() + `",
    "uid": "UID",
    "changed": 1
  },
  {
    "id": 2,
    "name": "db3",
    "host": "db3.invalid",
    "port": "80",
    "changed": 4
  },
  {
    "id": 3,
    "name": "db2",
    "host": "::1",
    "port": "7",
    "labels": {
      "role": "web"
    },
    "changed": 5
  }
]
`)},
		{"node remove DB3", 0, "Removed db3 (change 6).\n"},
		{"node add db1 127.0.0.3 -o json", 0, `{
  "id": 7,
  "node": {
    "id": 4,
    "name": "db1",
    "host": "127.0.0.3",
    "port": "25483",
    "changed": 7
  }
}
`},
		{"node remove db1 -o json", 0, "{\n  \"id\": 8\n}\n"},
		{args: "node list", out: list("Id  Name  Host       Port   Labels\n1   n1    127.0.0.1  PORT  \n3   db2   ::1    " +
			"    7      role=web\n")},
	} {
		r := program.Run(t, "awa-agent", append(strings.Fields(step.args), "--agent", a.Addr())...)
		out, errs := regexp.MustCompile(`[0-9a-f]{32}`).ReplaceAllString(r.Out, "UID"), ""
		if step.code != 0 {
			step.out, errs = "", "awa-agent: "+step.out+"\n"
		}
		if r.Code != step.code || out != step.out || r.Errors != errs {
			t.Fatalf("awa-agent %s: exit code %d, want %d, with\n%s%swant\n%s%s", step.args, r.Code, step.code, out, r.Errors,
				step.out, errs)
		}
	}
	t.Run("changes", func(t *testing.T) { testChanges(t, a) })
}

// TestNode_again has a command that was run already say that it changes nothing.
func TestNode_again(t *testing.T) {
	t.Parallel()
	a := alone(t)
	for i, args := range []string{
		"node add db1 127.0.0.3 --label role=db", "node set db1 --label rack=7 --label role= --ephemeral 3d",
		"node set db1 --port 7", "cluster name prod",
	} {
		for _, want := range []string{fmt.Sprintf(" (change %d).\n", i+2), " already: nothing was changed.\n"} {
			if r := program.Run(t, "awa-agent", append(strings.Fields(args), "--agent", a.Addr())...); r.Code != 0 ||
				!strings.HasSuffix(r.Out, want) || r.Errors != "" {
				t.Errorf("%s: %+v, want %q", args, r, want)
			}
		}
	}
	if r := program.Run(t, "awa-agent", "node", "maintain", "db1", "--off", "-o", "json", "--agent", a.Addr()); r.Code != 0 ||
		!strings.HasPrefix(r.Out, "{\n  \"node\": {") {
		t.Errorf("as JSON: %+v", r)
	}
}

// TestNode_removeAlive removes a node whose agent runs, which is told. The agent
// comes back only when it is told to join by hand.
func TestNode_removeAlive(t *testing.T) {
	t.Parallel()
	a := alone(t)
	r := program.Run(t, "awa-agent", "node", "remove", "n1", "--agent", a.Addr())
	want := "n1 still answers at " + a.Addr() + ": stop its agent. To put it back, use awa-agent node add.\n"
	if r.Code != 0 || r.Out != "Removed n1 (change 2).\n" || r.Errors != want {
		t.Errorf("exit code %d, %s%s", r.Code, r.Out, r.Errors)
	}
	waits := func() {
		t.Helper()
		testaid.Await(t, 20*time.Second, func() error {
			if !strings.Contains(a.Log.String(), "this agent was removed from the list by "+editorHere(t)+" from 127.0.0.1 at 20") {
				return errors.New("the agent does not say who removed it")
			}
			return nil
		})
	}
	waits()
	a.Kill()
	a.Start() // with a new log
	waits()
	a.Kill()
	a.Args = []string{"--join", "127.0.0.1:1"}
	a.Start()
	a.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == "registered" }, a.Ended)
	if r := program.Run(t, "awa-agent", "node", "list", "--agent", a.Addr()); !strings.Contains(r.Out, "n1") {
		t.Errorf("the list is\n%s%s", r.Out, r.Errors)
	}
}

// TestNode_putBack puts a node back by its name alone: its agent knows where it is.
func TestNode_putBack(t *testing.T) {
	t.Parallel()
	const name = "127.0.0.77" // which is the host too, so that nobody else is looked for
	a := newAgent(t, name, "--first")
	a.Start()
	at := func(host, port string) {
		t.Helper()
		testaid.Await(t, 30*time.Second, func() error {
			r := program.Run(t, "awa-agent", "node", "list", "--agent", a.Addr())
			if !regexp.MustCompile(name + ` +` + host + ` +` + port).MatchString(r.Out) {
				return fmt.Errorf("the list is\n%s%s", r.Out, r.Errors)
			}
			return nil
		})
	}
	at("127.0.0.1", a.Port())
	if r := program.Run(t, "awa-agent", "node", "remove", name, "--agent", a.Addr()); r.Code != 0 {
		t.Fatal(r)
	}
	if r := program.Run(t, "awa-agent", "node", "add", name, "--agent", a.Addr()); r.Out != name+" is node 2 at "+name+
		":25483 (change 3).\n" {
		t.Fatal(r)
	}
	at("127.0.0.1", a.Port())
}

// TestNode_maintain has a dead node under maintenance be not a problem, until it
// ends, by command or by itself.
func TestNode_maintain(t *testing.T) {
	t.Parallel()
	a := alone(t)
	do := func(out, args string) {
		t.Helper()
		r := program.Run(t, "awa-agent", append(strings.Fields(args), "--agent", a.Addr())...)
		if r.Code != 0 || !regexp.MustCompile(out).MatchString(r.Out) {
			t.Fatalf("awa-agent %s: exit code %d with\n%s%swant\n%s", args, r.Code, r.Out, r.Errors, out)
		}
	}
	check := func(out string) {
		t.Helper()
		if r := program.Run(t, "check_awa", "-H", a.Addr(), "-v"); !regexp.MustCompile(out).MatchString(r.Out) {
			t.Errorf("check_awa: exit code %d with\n%swant\n%s", r.Code, r.Out, out)
		}
	}
	do(`change 2`, "node add db1 127.0.0.3 1 --label role=database")
	check(`(?s)^AWA CRITICAL - db1 offline: `)
	do(`^db1 is under maintenance until 20\d\d-\d\d-\d\d \d\d:\d\d:\d\d \S+ \(change 3\)\.\n$`, "node maintain DB1 --for 2h")
	do(`db1 .* role=database \(under maintenance until 20\d\d-\d\d-\d\d \d\d:\d\d:\d\d \S+\)\n$`, "node list")
	check(`(?s)^AWA OK - 1 node online, 1 in maintenance.*db1 .*Offline .*maintenance until \d\d:\d\d, `)
	do(`^db1 is under maintenance until .* \S+: kernel \(change 4\)\.\n$`, "node maintain db1 --for 2h --reason kernel")
	do(`db1 .* \(under maintenance until 20\d\d-\d\d-\d\d \d\d:\d\d:\d\d \S+: kernel\)\n$`, "node list")
	check(`db1 .*Offline .*maintenance until \d\d:\d\d: kernel, `)
	do(`^The maintenance of db1 has ended \(change 5\)\.\n$`, "node maintain db1 --off")
	do(`^db1 is like that already: nothing was changed\.\n$`, "node maintain db1 --off")
	do(`db1 .* role=database\n$`, "node list")
	check(`(?s)^AWA CRITICAL - db1 offline: `)
	do(`change 6`, "node maintain db1 --for 1s")
	for end := time.Now().Add(20 * time.Second); program.Run(t, "check_awa", "-H", a.Addr()).Code != 2; {
		if time.Now().After(end) {
			t.Fatal("a maintenance of one second does not end")
		}
	}
}

// TestNode_many edits several nodes with one command: all of them, or none.
func TestNode_many(t *testing.T) {
	t.Parallel()
	a := alone(t)
	for _, args := range []string{"db1 127.0.0.3 1 --label role=db --label rack=1", "db2 127.0.0.4 1 --label role=db",
		"web1 127.0.0.5 1 --label rack=1"} {
		r := program.Run(t, "awa-agent", append([]string{"node", "add", "--agent", a.Addr()}, strings.Fields(args)...)...)
		if r.Code != 0 {
			t.Fatal(r)
		}
	}
	at := regexp.MustCompile(`until \d\S+ \S+ [A-Z+0-9]+`)
	for _, step := range []struct {
		args string
		code int
		out  string // of stderr where code is not 0
	}{
		{"maintain db1 DB2 nosuch web1 other --for 2h", 1,
			"the list has no node nosuch, other, so nothing was changed: awa-agent node list shows the names"},
		{"remove db1 nosuch", 1, "the list has no node nosuch, so nothing was changed: awa-agent node list shows the names"},
		{"maintain --label role=mail --for 2h", 1,
			"no node has the label role=mail, so nothing was changed: awa-agent node list shows the labels"},
		{"maintain DB2 web1 db2 --for 2h", 0, "db2 is under maintenance until THEN (change 5).\n" +
			"web1 is under maintenance until THEN (change 6).\n"},
		{"maintain --label role=db --for 2h --reason kernel", 0, "db1 is under maintenance until THEN: kernel (change 7).\n" +
			"db2 is under maintenance until THEN: kernel (change 8).\n"},
		{"maintain --label role=db --label rack=1 --off", 0, "The maintenance of db1 has ended (change 9).\n"},
		{"remove web1 db1", 0, "Removed web1 (change 10).\nRemoved db1 (change 11).\n"},
		{"remove --label role=db -o json", 0, "{\n  \"id\": 12\n}\n"},
	} {
		r := program.Run(t, "awa-agent", append(append([]string{"node"}, strings.Fields(step.args)...), "--agent", a.Addr())...)
		out, want := at.ReplaceAllString(r.Out, "until THEN"), step.out
		if step.code != 0 {
			out, want = r.Errors, "awa-agent: "+step.out+"\n"
		}
		if r.Code != step.code || out != want {
			t.Fatalf("awa-agent node %s: exit code %d with\n%swant\n%s", step.args, r.Code, out, want)
		}
	}
}

// editorHere is who edits when a command of this machine does.
func editorHere(t *testing.T) string {
	t.Helper()
	host, err := os.Hostname()
	testaid.NoError(t, err)
	me, err := user.Current()
	testaid.NoError(t, err)
	return me.Username + "@" + host
}

// testChanges reads the log of what TestNode did.
func testChanges(t *testing.T, a *agent) {
	at := regexp.MustCompile(`\d{4}-\d\d-\d\d(T\d\d:\d\d:\d\dZ| \d\d:\d\d:\d\d [A-Z+-]\S+)`)
	for args, want := range map[string]string{
		"--since 3": `     4  AT  UPDATE  db1: name db1 → db3, host 127.0.0.3 → db3.invalid, port 25483 → 80  (WHO)
     5  AT  UPDATE  db2: label rack a,b=c → none, label role database → web  (WHO)
     6  AT  DELETE  db3: node 2 at db3.invalid:80  (WHO)
     7  AT  CREATE  db1: node 4 at 127.0.0.3:25483  (WHO)
     8  AT  DELETE  db1: node 4 at 127.0.0.3:25483  (WHO)
`,
		"--since 6 -o json": `{"id":7,"action":"CREATE","node":4,"name":"db1","addr":"127.0.0.3:25483","by":"WHO","at":"AT",` +
			`"before":null,"after":{"id":4,"name":"db1","host":"127.0.0.3","port":"25483","changed":7}}
{"id":8,"action":"DELETE","node":4,"name":"db1","addr":"127.0.0.3:25483","by":"WHO","at":"AT",` +
			`"before":{"id":4,"name":"db1","host":"127.0.0.3","port":"25483","changed":7},"after":null}
`,
		"--since 8":   "",
		"--since 999": "",
	} {
		r := program.Run(t, "awa-agent", append(append([]string{"changes"}, strings.Fields(args)...), "--agent", a.Addr())...)
		out := strings.ReplaceAll(at.ReplaceAllString(r.Out, "AT"), editorHere(t)+" from 127.0.0.1", "WHO")
		if r.Code != 0 || out != want || r.Errors != "" {
			t.Errorf("changes %s: exit code %d with\n%s%swant\n%s", args, r.Code, out, r.Errors, want)
		}
	}
	if r := program.Run(t, "awa-agent", "changes", "--agent", a.Addr()); strings.Count(r.Out, "\n") != 8 ||
		!strings.Contains(r.Out, "CREATE  n1: node 1 at "+a.Addr()+"  (agent n1)\n") {
		t.Errorf("all changes: %d\n%s", r.Code, r.Out)
	}
}

// TestChanges_follow shows changes as they are made, until it is interrupted.
func TestChanges_follow(t *testing.T) {
	t.Parallel()
	a := alone(t)
	f := newAgent(t, "follower")
	lines := &program.Log{}
	f.Spawn([]string{"changes", "--follow", "-o", "json", "--agent", a.Addr()}, func(cmd *exec.Cmd) { cmd.Stdout = lines })
	first := lines.Wait(t, 20*time.Second, func(l program.LogLine) bool { return l.Addr == a.Addr() }, f.Ended)
	if first.Addr == "" {
		t.Fatalf("it ended: %s", f.Log)
	}
	if r := program.Run(t, "awa-agent", "node", "add", "n2", "127.0.0.2", "--agent", a.Addr()); r.Code != 0 {
		t.Fatal(r)
	}
	lines.Wait(t, 20*time.Second, func(l program.LogLine) bool { return l.Addr == "127.0.0.2:25483" }, f.Ended)
	a.Kill() // as for an upgrade
	testaid.Await(t, 20*time.Second, func() error {
		if !strings.HasSuffix(f.Log.String(), ". Asking again until it answers.\n") {
			return fmt.Errorf("it says %q", f.Log)
		}
		return nil
	})
	a.Start()
	testaid.Await(t, 20*time.Second, func() error {
		if r := program.Run(t, "awa-agent", "node", "add", "n3", "127.0.0.3", "--agent", a.Addr()); r.Code != 0 {
			return errors.New(r.Errors)
		}
		return nil
	})
	lines.Wait(t, 20*time.Second, func(l program.LogLine) bool { return l.Addr == "127.0.0.3:25483" }, f.Ended)
	if code := f.Stop(syscall.SIGINT); code != 0 || strings.Count(f.Log.String(), "\n") != 1 {
		t.Errorf("exit code %d\n%s", code, f.Log)
	}
}

// TestCommand_interrupted ends a command whose agent says nothing.
func TestCommand_interrupted(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer ln.Close()
	for args, more := range map[string]string{"node list": "", "backup x": "", "changes": "",
		"node add n2 h": ": the change may have been made"} {
		a := newAgent(t, "command")
		a.Spawn(append(strings.Fields(args), "--agent", ln.Addr().String()), nil)
		conn, err := ln.Accept()
		testaid.NoError(t, err)
		conn.Read(make([]byte, 1)) // its request is here
		want := "awa-agent: interrupted before the agent answered" + more + "\n"
		if code := a.Stop(syscall.SIGINT); code != 1 || a.Log.String() != want {
			t.Errorf("awa-agent %s: exit code %d with\n%swant\n%s", args, code, a.Log, want)
		}
		conn.Close()
	}
}

// TestCommand_wrong has wrong usage (2) and what fails (1), each with one
// sentence on stderr and nothing on stdout.
func TestCommand_wrong(t *testing.T) {
	t.Parallel()
	const help = " (see awa-agent --help)"
	const noAgent = "the agent at 127.0.0.1:1 was not reached (connect: connection refused): is it running, and is " +
		"--agent right?"
	dir := t.TempDir()
	write(t, filepath.Join(dir, "there"), "x")
	write(t, filepath.Join(dir, "other.json"), `{"format":2,"cluster":"c","changes":[]}`)
	write(t, filepath.Join(dir, "lies.json"), `{"format":1,"cluster":"c","history":"1-ab","state":7,"changes":[]}`)
	for args, want := range map[string]struct {
		code int
		text string
	}{
		"":                 {2, `expected one of "init", "join", "run", "key", "node", ...` + help},
		"nonsense":         {2, "unexpected argument nonsense" + help},
		"node":             {2, `expected one of "list", "add", "import", "set", "remove", ...` + help},
		"node frobnicate":  {2, "unexpected argument frobnicate" + help},
		"node list x":      {2, "unexpected argument x" + help},
		"node list -o xml": {2, `--output must be one of "table","json" but got "xml"` + help},
		"node list --agent a:b:c": {2, `--agent: "a:b:c" is not a host: an IPv6 address is written without brackets and ` +
			`without a port`},
		"node list --agent 127.0.0.1:":  {2, `--agent: "127.0.0.1:" is not an address: the port after the colon is missing`},
		"node list --agent 127.0.0.1:x": {2, `--agent: "x" is not a port: use a number from 1 to 65535`},
		"node list --agent 127.0.0.1:1": {1, noAgent},
		"node add":                      {2, `expected "<name>"` + help},
		"node add n2 h 1 2":             {2, "unexpected argument 2" + help},
		"node add a/b h": {2, "\"a/b\" is not a name for a node: use 1 to 63 letters, digits, . - and _, a letter or " +
			"digit first"},
		"node add n2 h:1":            {2, `"h:1" is a host with a port: give the port by itself`},
		"node add n2 h 0":            {2, `"0" is not a port: use a number from 1 to 65535`},
		"node add n2 h --label role": {2, `--label: expected "<key>=<value>" but got "role"` + help},
		"node add n2 h --label a/b=c": {2,
			`"a/b" is not a name for a label: use 1 to 63 letters, digits, . - and _, a letter or digit first`},
		"node add n2 h --agent 127.0.0.1:1":        {1, noAgent},
		"node set":                                 {2, `expected "<name>"` + help},
		"node set n1":                              {2, "nothing to change: give --name, --host, --port, --label or --ephemeral"},
		"node set n1 --port":                       {2, `--port: expected string value but got "EOL" (<EOL>)` + help},
		"node set n1 --port 1 --agent 127.0.0.1:1": {1, noAgent},
		"node remove":                              {2, "the nodes are missing: give their names, or --label"},
		"node remove n1 --label a=b":               {2, "names and --label exclude each other: give one of them"},
		"node maintain --for 2h":                   {2, "the nodes are missing: give their names, or --label"},
		"node maintain n1": {2, "the time is missing: give --for, such as --for 2h, --until-online, " +
			"or --off"},
		"node maintain n1 --for 2h --off": {2, "--for and --off exclude each other: use one of them"},
		"node maintain n1 --off --reason x": {2, "--reason and --off exclude each other: a maintenance " +
			"that ends has no reason"},
		"node maintain n1 --for 2":      {2, `--for: "2" is not a time: use one such as 30m, 2h or 7d` + help},
		"node maintain n1 --for 367d":   {2, "--for must be 1s to 8784h, a year"},
		"node maintain n1 --for 10000h": {2, "--for must be 1s to 8784h, a year"},
		"changes --since x":             {2, `--since: expected a valid 64 bit int but got "x"` + help},
		"changes --since=-2":            {2, "--since -2: use a change's id, or 0 for all"},
		"changes --agent 127.0.0.1:1":   {1, noAgent},
		"backup":                        {2, `expected "<file>"` + help},
		"backup x --agent 127.0.0.1:1":  {1, noAgent},
		"restore":                       {2, `expected "<file>"` + help},
		"restore nothing --data-dir d":  {1, "read backup: open nothing: no such file or directory"},
		"restore there --data-dir d": {1,
			"there is not a backup of a node list, or is damaged: nothing was changed"},
		"restore other.json --data-dir d": {1, "other.json is a backup of format 2, and this program knows format 1: use " +
			"a newer awa-agent"},
		"restore lies.json --data-dir d": {1, "lies.json is a damaged backup (it should have 7 changes, but has 0): " +
			"nothing was changed"},
	} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			r := program.RunIn(t, dir, nil, "awa-agent", strings.Fields(args)...)
			if text := "awa-agent: " + want.text + "\n"; r.Code != want.code || r.Out != "" || r.Errors != text {
				t.Errorf("exit code %d, want %d; on stdout %q; on stderr\n%swant\n%s", r.Code, want.code, r.Out, r.Errors, text)
			}
		})
	}
	t.Cleanup(func() {
		if _, err := os.Stat(filepath.Join(dir, "d")); !os.IsNotExist(err) {
			t.Errorf("a data directory was made (%v)", err)
		}
	})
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
		t.Fatal(r, err)
	}
	if left := time.Until(pair.Leaf.NotAfter).Round(24 * time.Hour); left != 30*24*time.Hour {
		t.Errorf("it lasts for %v", left)
	}
}
