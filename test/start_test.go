package test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// TestStart_refused has all that keeps an agent from starting: the exit code
// is 2 for wrong usage or configuration and 1 for what else fails, and stderr
// holds one sentence. DIR stands for the directory that it is started in.
func TestStart_refused(t *testing.T) {
	t.Parallel()
	const (
		keyless = "listen: there is no key, so anyone who reaches "
		advice  = " could change the node list: make the cluster's key with awa-agent key new, use 127.0.0.1 for a " +
			"trial (--my-host 127.0.0.1), or --insecure on a trusted network"
		help      = " (see awa-agent --help)"
		looksLike = `; it looks like {"my_name": "web1", "my_host": "10.0.0.1", "my_port": "25483"}` + help
		noPort    = " is not a port: use a number from 1 to 65535"
		noAddress = ": this server does not have the address 192.0.2.1 (see ip address): correct "
		damaged   = ": move the data directory away and start the agent with join. If no other agent has the list, " +
			"restore a backup"
	)
	usual := func(more ...string) []string {
		return append([]string{"run", "--my-name", "n1", "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0", "--data-dir",
			"DIR/data"}, more...)
	}
	tests := map[string]struct {
		args []string
		file string // cluster_info.json, {} when ""
		env  string
		db   string // awa.db, none when ""
		code int
		text string
	}{
		"no list, and nobody to ask": {args: usual(), code: 2,
			text: "DIR/data has no node list yet: use --first on the first server, --join HOST on all others (\"first\" " +
				"or \"join\" in cluster_info.json)"},
		"another address":     {args: usual("--first", "--listen", "0.0.0.0"), code: 2, text: keyless + "0.0.0.0" + advice},
		"another address, v6": {args: usual("--first", "--listen", "[::]:0"), code: 2, text: keyless + "::" + advice},
		"an address of nobody's, by my_host": {args: []string{"run", "--first", "--data-dir", "DIR/data", "--my-host",
			"192.0.2.1"}, code: 2, text: keyless + "192.0.2.1" + advice},
		"a listen that is none": {args: usual("--first", "--listen", "127.0.0.1:http"), code: 2, text: `listen: "http"` +
			noPort},
		"an empty awa.db": {args: usual("--first"), db: "EMPTY", code: 1, text: "DIR/data/awa.db is damaged, or is not a " +
			"node list (it is empty)" + damaged},
		"a damaged awa.db": {args: usual("--first"), db: strings.Repeat("damaged\n", 4096), code: 1,
			text: "DIR/data/awa.db is damaged, or is not a node list (invalid database)" + damaged},
		"a data directory that is a file": {args: []string{"run", "--first", "--my-host", "127.0.0.1", "--data-dir",
			"DIR/cluster_info.json"}, code: 1,
			text: "make the data directory: mkdir DIR/cluster_info.json: not a directory; choose another with --data-dir"},

		"the file named is not there": {args: usual("--first", "--config", "DIR/other.json"), code: 2,
			text: "the configuration can't be read: open DIR/other.json: no such file or directory" + help},
		"the file named, by the environment": {args: usual("--first"), env: "AWA_CONFIG=DIR/other.json", code: 2,
			text: "the configuration can't be read: open DIR/other.json: no such file or directory" + help},
		"the file is a directory": {args: usual("--first", "--config", "DIR"), code: 2, text: "the configuration can't " +
			"be read: DIR is a directory: name a file in it" + help},
		"the file is not JSON": {args: usual("--first"), file: "my_name = n1\n", code: 2,
			text: "cluster_info.json:1:1 is not JSON: 'm' is not expected here" + looksLike},
		"the file is half JSON": {args: usual("--first"), file: "{\"my_name\": \"n1\",\n", code: 2,
			text: "cluster_info.json:1:18 is not JSON: the file ends too early" + looksLike},
		"the file is empty": {args: usual("--first"), file: "\n", code: 2,
			text: "cluster_info.json:1:1 is not JSON: the file ends too early" + looksLike},
		"the file has a comment": {args: usual("--first"), file: "{\n  // this server\n  \"my_name\": \"n1\"\n}\n", code: 2,
			text: "cluster_info.json:2:3 is not JSON: JSON has no comments" + looksLike},
		"the file has a comma too many": {args: usual("--first"), file: "{\n  \"my_näme\": \"n1\",\n}\n", code: 2,
			text: "cluster_info.json:3:1 is not JSON: the comma before the } is one too many" + looksLike},
		"the file lacks a comma": {args: usual("--first"), file: `{"my_näme": "n1" "first": true}`, code: 2,
			text: "cluster_info.json:1:18 is not JSON: '\"' is not expected here" + looksLike},
		"the file is UTF-16": {args: usual("--first"), file: "\xff\xfe{\x00}\x00", code: 2,
			text: "cluster_info.json:1:1 is not JSON: it is UTF-16, and must be UTF-8" + looksLike},
		"the file is an array": {args: usual("--first"), file: `["n1"]`, code: 2,
			text: "cluster_info.json:1:1 is not JSON: the file must contain an object" + looksLike},
		"the file is null": {args: usual("--first"), file: `null`, code: 2,
			text: "cluster_info.json:1:1 is not JSON: the file must contain an object" + looksLike},
		"the file has a second object": {args: usual("--first"), file: `{}{}`, code: 2,
			text: "cluster_info.json:1:3 is not JSON: more follows after the end of the object" + looksLike},

		"my_name of a wrong type": {args: []string{"run"}, file: `{"my_name":7}`, code: 2, text: "cluster_info.json: " +
			"my_name must be a string, not 7" + help},
		"my_host of a wrong type": {args: []string{"run"}, file: `{"my_host":["h"]}`, code: 2,
			text: `cluster_info.json: my_host must be a string, not ["h"]` + help},
		"my_port of a wrong type": {args: []string{"run"}, file: `{"my_port":true}`, code: 2, text: "cluster_info.json: " +
			"my_port must be a number or a string, not true" + help},
		"my_port that is null": {args: []string{"run"}, file: `{"my_port":null}`, code: 2, text: "cluster_info.json: " +
			"my_port must be a number or a string, not null" + help},
		"listen of a wrong type": {args: []string{"run"}, file: `{"listen":25483}`, code: 2, text: "cluster_info.json: " +
			"listen must be a string, not 25483" + help},
		"data_dir of a wrong type": {args: []string{"run"}, file: `{"data_dir":{}}`, code: 2, text: "cluster_info.json: " +
			"data_dir must be a string, not {}" + help},
		"first of a wrong type": {args: []string{"run"}, file: `{"first":"yes"}`, code: 2,
			text: `cluster_info.json: first must be true or false, not "yes"` + help},
		"join of a wrong type": {args: []string{"run"}, file: `{"join":[7]}`, code: 2, text: "cluster_info.json: join " +
			"must be a string or an array of strings, not [7]" + help},
		"insecure of a wrong type": {args: []string{"run"}, file: `{"insecure":1}`, code: 2, text: "cluster_info.json: " +
			"insecure must be true or false, not 1" + help},
		"watch of a wrong type": {args: []string{"run"}, file: `{"watch":5}`, code: 2, text: "cluster_info.json: watch " +
			"must be a string, not 5" + help},
		"watch without a unit": {args: []string{"run"}, file: `{"watch":"5"}`, code: 2,
			text: `--watch: "5" is not a time: use one such as 30m, 2h or 7d` + help},
		"ping_timeout of a wrong type": {args: []string{"run"}, file: `{"ping_timeout":false}`, code: 2,
			text: "cluster_info.json: ping_timeout must be a string, not false" + help},
		"log_format of a wrong type": {args: []string{"run"}, file: `{"log_format":{}}`, code: 2,
			text: "cluster_info.json: log_format must be a string, not {}" + help},
		"log_level that is none": {args: []string{"run"}, file: `{"log_level":"loud"}`, code: 2,
			text: `--log-level must be one of "debug","info","warn","error" but got "loud"` + help},

		"a bad name in the file": {args: []string{"run", "--my-host", "127.0.0.1"}, file: `{"my_name":"a b"}`, code: 2,
			text: "my_name: \"a b\" is not a name for a node: use 1 to 63 letters, digits, . - and _, a letter or digit " +
				"first"},
		"a host with a port": {args: usual("--my-host", "h:1"), code: 2,
			text: `my_host: "h:1" is a host with a port: give the port by itself`},
		"a port too high in the file": {args: []string{"run", "--my-host", "127.0.0.1"}, file: `{"my_port":65536}`, code: 2,
			text: `my_port: "65536"` + noPort},
		"a port with a fraction": {args: []string{"run", "--my-host", "127.0.0.1"}, file: `{"my_port":1.5}`, code: 2,
			text: `my_port: "1.5"` + noPort},
		"a port that is not a number": {args: []string{"run", "--my-host", "127.0.0.1"}, env: "AWA_MY_PORT=http", code: 2,
			text: `my_port: "http"` + noPort},
		"a join that is not an address": {args: usual("--join", "h,a b"), code: 2,
			text: `join: "a b" has a blank in it: put a comma between two hosts`},
		"a short watch": {args: usual("--watch", "1ms"), code: 2, text: "watch: use 100ms to 1h, not 1ms"},
		"a watch for days": {args: []string{"run", "--my-host", "127.0.0.1"}, file: `{"watch":"24h"}`, code: 2,
			text: "watch: use 100ms to 1h, not 24h0m0s"},
		"a ping of 0s": {args: []string{"run", "--my-host", "127.0.0.1"}, file: `{"ping_timeout":"0s"}`, code: 2,
			text: "watch and ping_timeout must not be 0: leave them out for the defaults"},
		"a long ping": {args: usual("--ping-timeout", "1m"), code: 2, text: "ping_timeout: use 10ms to 10s, not 1m0s"},
		"a web port alone": {args: usual("--first", "--web", "25484"), code: 2, text: "web: 25484 is a port without " +
			"an address: use 127.0.0.1:25484 for this server only, or :25484 for all"},
		"a web port that is none": {args: usual("--first"), env: "AWA_WEB=127.0.0.1:http", code: 2, text: `web: "http"` +
			noPort},
		"a web port that is missing": {args: usual("--first", "--web", "127.0.0.1:"), code: 2, text: `web: ""` + noPort},
		"a web host that is none": {args: []string{"run", "--my-host", "127.0.0.1"}, file: `{"web":"a b"}`, code: 2,
			text: `web: "a b" is not a host: give a DNS name or an IP address`},
		"a web host that is missing": {args: usual("--first", "--web", "[]"), code: 2, text: "web: the host is empty: " +
			"give a DNS name or an IP address"},
		"a web address of nobody's": {args: usual("--first", "--web", "192.0.2.1:0"), code: 1, text: "open the --web " +
			"port" + noAddress + "--web"},
		"an address of another machine": {args: usual("--first", "--insecure", "--listen", "192.0.2.1"),
			code: 1, text: "open the port" + noAddress + "--listen"},
		"web of a wrong type": {args: []string{"run"}, file: `{"web":25484}`, code: 2, text: "cluster_info.json: web " +
			"must be a string, not 25484" + help},
		"an unknown flag": {args: usual("--fast"), code: 2, text: `unknown flag --fast, did you mean "--first"?` + help},
		"an argument":     {args: usual("now"), code: 2, text: "unexpected argument now" + help},
		"a flag without a value": {args: []string{"run", "--my-name"}, code: 2,
			text: `--my-name: expected string value but got "EOL" (<EOL>)` + help},
		"a boolean that is none": {args: []string{"run"}, env: "AWA_FIRST=maybe", code: 2,
			text: `--first: bool value must be true, 1, yes, false, 0 or no but got "maybe" (from envar AWA_FIRST="maybe")` +
				help},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			own := strings.NewReplacer("DIR", dir)
			file := test.file
			if file == "" {
				file = "{}"
			}
			write(t, filepath.Join(dir, "cluster_info.json"), own.Replace(file))
			db := filepath.Join(dir, "data", "awa.db")
			if test.db != "" {
				write(t, db, strings.TrimPrefix(test.db, "EMPTY"))
			}
			args := slices.Clone(test.args)
			for i := range args {
				args[i] = own.Replace(args[i])
			}
			begin := time.Now()
			r := program.RunIn(t, dir, []string{own.Replace(test.env)}, "awa-agent", args...)
			want := "awa-agent: " + own.Replace(test.text)
			if r.Code != test.code || r.Out != "" || r.Errors != want+"\n" {
				t.Errorf("exit code %d, want %d; on stdout %q; on stderr\n%swant\n%s", r.Code, test.code, r.Out, r.Errors, want)
			}
			if took := time.Since(begin); took > testaid.Stretch(10*time.Second) {
				t.Errorf("it took %v", took)
			}
			if test.db != "" {
				if b, err := os.ReadFile(db); err != nil || string(b) != strings.TrimPrefix(test.db, "EMPTY") {
					t.Errorf("awa.db was changed (%v)", err)
				}
			}
		})
	}
}

// TestStart_configuration starts agents whose configuration is unusual, and usable.
func TestStart_configuration(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		file string
		env  []string
		want string // in the log, nothing when ""
	}{
		"a key that is not known": {file: `{"# my_hosts": "a comment", "my_hots": "127.0.0.1", "quorum": 3}`,
			want: `"msg":"a key of the configuration is not known, and is ignored","file":"cluster_info.json",` +
				`"key":"my_hots","nearest":"my_host"`},
		"a byte order mark": {file: "\ufeff{\"log_level\": \"debug\"}", want: `"level":"DEBUG"`},
		"variables that are empty": {file: `{"log_level": "debug"}`, env: []string{"AWA_FIRST=", "AWA_WATCH=", "AWA_LOG_LEVEL=",
			"AWA_JOIN=", "AWA_MY_PORT="}, want: `"level":"DEBUG"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newAgent(t, "n1", "--first")
			a.Env = test.env
			write(t, filepath.Join(a.Dir, "cluster_info.json"), test.file)
			a.Start()
			testaid.Await(t, 10*time.Second, func() error {
				if !strings.Contains(a.Log.String(), test.want) {
					return fmt.Errorf("the log is\n%s\nwant in it\n%s", a.Log, test.want)
				}
				return nil
			})
			if strings.Contains(a.Log.String(), `"nearest":""`) || strings.Contains(a.Log.String(), `"key":"#`) {
				t.Errorf("the log is\n%s", a.Log)
			}
		})
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	testaid.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// TestStart_inUse starts a second agent on a data directory, on the same port,
// and as a copy of the first.
func TestStart_inUse(t *testing.T) {
	t.Parallel()
	// A founder whose list has nothing but itself would join another cluster.
	holdMore := func(founder *agent) {
		t.Helper()
		founder.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == "registered" }, founder.Ended)
		if r := program.Run(t, "awa-agent", "node", "add", "more", "127.0.0.1", "1", "--agent", founder.Addr()); r.Code != 0 {
			t.Fatal(r.Errors)
		}
	}
	a := newAgent(t, "n1", "--first")
	a.Start()
	holdMore(a)
	t.Run("the data directory", func(t *testing.T) {
		begin := time.Now()
		r := program.Run(t, "awa-agent", "run", "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0", "--data-dir", a.Data())
		want := "awa-agent: " + a.Data() + "/awa.db is in use by another process: stop the other agent, or use " +
			"another data directory\n"
		if r.Code != 1 || r.Errors != want {
			t.Errorf("exit code %d with\n%swant\n%s", r.Code, r.Errors, want)
		}
		if took := time.Since(begin); took > testaid.Stretch(5*time.Second) {
			t.Errorf("it took %v", took)
		}
	})
	_, port, _ := net.SplitHostPort(a.Addr())
	holder := func(pid int, what, flag string) string {
		return fmt.Sprintf("open %s: awa-agent (process %d) uses port %s. Stop it, or choose another port with %s. "+
			"See: sudo ss -tanp sport = :%[3]s", what, pid, port, flag)
	}
	t.Run("the port", func(t *testing.T) {
		first, second := newAgent(t, "n7", "--first"), newAgent(t, "n8", "--first")
		first.Start()
		_, port, _ = net.SplitHostPort(first.Addr())
		second.Spawn([]string{"run", "--first", "--my-name", "n8", "--my-host", "127.0.0.1", "--listen", first.Addr(),
			"--data-dir", second.Data(), "--log-format", "json"}, nil)
		says := func(msg string) program.LogLine {
			return second.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == msg }, second.Ended)
		}
		if l := says(program.PortTaken); l.Error != holder(first.PID(), "the port", "--listen") {
			t.Errorf("it says %q", l.Error)
		}
		first.Kill()
		if l := says("listening"); l.Addr != first.Addr() {
			t.Errorf("it listens at %q", l.Addr)
		}
	})
	t.Run("the port for browsers", func(t *testing.T) {
		first := newAgent(t, "n7", "--first")
		first.Start()
		_, port, _ = net.SplitHostPort(first.Addr())
		second := newAgent(t, "n8", "--first", "--web", first.Addr())
		second.Start() // it watches the cluster meanwhile
		says := func(msg string) program.LogLine {
			return second.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == msg }, second.Ended)
		}
		want := holder(first.PID(), "the --web port", "--web")
		if l := says("the --web port is taken, trying again"); l.Error != want {
			t.Errorf("it says %q", l.Error)
		}
		says("registered")
		first.Kill()
		says("the --web port is open now")
		if answer, err := http.Get("http://" + first.Addr() + "/healthz"); err != nil || answer.StatusCode != 200 {
			t.Errorf("%v, %v", answer, err)
		}
	})
	t.Run("the name", func(t *testing.T) {
		b := newAgent(t, "N1", "--join", a.Addr())
		b.Start()
		want := fmt.Sprintf("\"code\":\"DUPLICATE\",\"why\":\"two agents claim node n1: %s (on the list) and %s: stop one, "+
			"give the second another my_name and my_host, or start it with --take-over\"", a.Addr(), b.Addr())
		testaid.Await(t, 30*time.Second, func() error { // while the first one does not answer, it says that
			if !strings.Contains(b.Log.String(), want) {
				return fmt.Errorf("the log is\n%s, and does not hold\n%s", b.Log, want)
			}
			return nil
		})
		b.Kill()
	})
	t.Run("another cluster", func(t *testing.T) {
		b := newAgent(t, "n2", "--first")
		b.Start()
		holdMore(b)
		b.Kill()
		b.Args = []string{"--join", a.Addr()}
		b.Start()
		code := b.Wait(30 * time.Second)
		if text := b.Log.String(); code != 1 || !strings.Contains(text, ": to move it, start it with an empty data "+
			"directory\n") {
			t.Errorf("exit code %d with\n%s", code, text)
		}
		if text := a.Log.String(); !strings.Contains(text, "an agent of another cluster calls") {
			t.Errorf("the other side says nothing of it:\n%s", text)
		}
	})
	if st, err := a.status(false); err != nil || len(st.Nodes) != 2 || st.Nodes[0].Verdict != "online" {
		t.Errorf("the first agent: %v, %+v", err, st)
	}
}

// TestStart_join has an agent wait for the one that it joins, and say so.
func TestStart_join(t *testing.T) {
	t.Parallel()
	waits := func(l program.LogLine) bool {
		return l.Level == "WARN" && l.Msg == "not joined yet, trying again: is an agent to join running, and is its "+
			"address right?"
	}
	t.Run("it comes late", func(t *testing.T) {
		t.Parallel()
		a, b := newAgent(t, "n1", "--first"), newAgent(t, "n2", "--join", "127.0.0.1:1,no-such-host.invalid")
		addr := "127.0.0.1:" + freePort(t)
		b.Args[1] += "," + addr
		b.Start()
		b.Log.Wait(t, 30*time.Second, waits, b.Ended)
		if text := b.Log.String(); !strings.Contains(text, addr+" (connect: connection refused)") ||
			!strings.Contains(text, "127.0.0.1:1 (connect: connection refused)") {
			t.Errorf("the log does not name all that were tried:\n%s", text)
		}
		if !a.Launch(addr) {
			t.Fatalf("it ended before it listened:\n%s", a.Log)
		}
		b.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == "registered" }, b.Ended)
	})
	t.Run("it never comes", func(t *testing.T) {
		t.Parallel()
		b := newAgent(t, "n2", "--join", "127.0.0.1:1")
		b.Start()
		b.Log.Wait(t, 30*time.Second, waits, b.Ended)
		r := program.Run(t, "awa-agent", "node", "list", "--agent", b.Addr())
		if want := "awa-agent: agent n2 has no node list yet: ask another agent, or wait until it has joined\n"; r.Code != 1 ||
			r.Errors != want {
			t.Errorf("exit code %d with\n%swant\n%s", r.Code, r.Errors, want)
		}
		r = program.Run(t, "check_awa", "-H", b.Addr())
		const joins = "agent n2 has no node list yet, because it cannot join: 127.0.0.1:1: connect: connection refused"
		if r.Code != 2 || !strings.Contains(r.Out, joins) {
			t.Errorf("exit code %d with\n%swant\n%s", r.Code, r.Out, joins)
		}
		if code := b.Stop(syscall.SIGTERM); code != 0 {
			t.Errorf("exit code %d", code)
		}
	})
}

// TestStart_order has flag before environment before file before default.
func TestStart_order(t *testing.T) {
	t.Parallel()
	host, err := os.Hostname()
	testaid.NoError(t, err)
	for name, test := range map[string]struct {
		file string
		env  []string
		args []string
		want string // the agent's name
	}{
		"default":     {`{}`, nil, nil, host},
		"file":        {`{"my_name":"file"}`, nil, nil, "file"},
		"environment": {`{"my_name":"file"}`, []string{"AWA_MY_NAME=environment"}, nil, "environment"},
		"flag": {file: `{"my_name":"file"}`, env: []string{"AWA_MY_NAME=environment"}, args: []string{"--my-name", "flag"},
			want: "flag"},
		"flag before file":                 {`{"my_name":"file"}`, nil, []string{"--my-name", "flag"}, "flag"},
		"another file":                     {`{"my_name":"file"}`, nil, []string{"--config", "other.json"}, "other"},
		"another file, by the environment": {`{"my_name":"file"}`, []string{"AWA_CONFIG=other.json"}, nil, "other"},
		"keys of the original's and others": {file: `{"my_name":"file","my_host":"127.0.0.1",` +
			`"nodes":[{"name":"x"}],"x":null}`, want: "file"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newAgent(t, "", "")
			write(t, filepath.Join(a.Dir, "cluster_info.json"), test.file)
			write(t, filepath.Join(a.Dir, "other.json"), `{"my_name":"other"}`)
			a.Env = test.env
			a.Spawn(append([]string{"run", "--first", "--listen", "127.0.0.1:0", "--data-dir", "data", "--log-format", "json"},
				test.args...), nil)
			a.listening()
			if got := a.self(); got != test.want {
				t.Errorf("its name is %q, want %q", got, test.want)
			}
			if code := a.Stop(syscall.SIGTERM); code != 0 {
				t.Errorf("exit code %d", code)
			}
		})
	}
}

// TestStart_originalsFile reads the original program's cluster_info.json as
// it is, and takes every flag of run from it.
func TestStart_originalsFile(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]string{
		"my_port is a string": `{"my_name": "web1", "my_host": "127.0.0.1", "my_port": "PORT", "first": true, ` +
			`"data_dir": "data", "log_format": "json"}`,
		"my_port is a number": `{"my_name": "web1", "my_host": "127.0.0.1", "my_port": PORT, "first": true, "data_dir": ` +
			`"data", "log_format": "json"}`,
		"with all flags": `{"my_name": "web1", "my_host": "127.0.0.1", "my_port": "PORT", "listen": "127.0.0.1:PORT", "data_dir": "data", "first": true, "join": [],
			"insecure": false, "watch": "1s", "ping_timeout": "500ms", "web": "127.0.0.1:0", "log_format": "json", "log_level": "info"}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port := freePort(t)
			a := newAgent(t, "")
			write(t, filepath.Join(a.Dir, "cluster_info.json"), strings.ReplaceAll(file, "PORT", port))
			a.Spawn([]string{"run"}, nil)
			a.listening()
			if want := "127.0.0.1:" + port; a.Addr() != want {
				t.Errorf("it listens on %s, want %s", a.Addr(), want)
			}
			testaid.Await(t, 20*time.Second, func() error {
				b, err := a.get("/sync?state=-1")
				if want := fmt.Sprintf(`\"name\":\"web1\",\"host\":\"127.0.0.1\",\"port\":\"%s\"`, port); err == nil &&
					!strings.Contains(string(b), want) {
					err = fmt.Errorf("%s is not on the list: %s", want, b)
				}
				return err
			})
		})
	}
}

// listening waits until a spawned agent listens.
func (a *agent) listening() {
	a.t.Helper()
	line := a.Log.Wait(a.t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == "listening" }, a.Ended)
	if line.Addr == "" {
		a.t.Fatalf("the agent ended before it listened:\n%s", a.Log)
	}
	a.SetAddr(line.Addr)
}

// self is the name that the agent gives itself.
func (a *agent) self() string {
	a.t.Helper()
	b, err := a.get("/ping")
	var ping struct{ Status struct{ Name string } }
	if err == nil {
		err = json.Unmarshal(b, &ping)
	}
	testaid.NoError(a.t, err)
	return ping.Status.Name
}

// freePort returns a port that was free just now.
func freePort(t *testing.T) string {
	t.Helper()
	_, port, err := net.SplitHostPort(testaid.FreeAddr(t))
	testaid.NoError(t, err)
	return port
}
