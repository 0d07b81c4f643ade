package commands

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestStart_refused covers the reasons that an agent fails to start. It exits with 2 for usage or configuration errors
// and 1 otherwise, and prints one sentence on stderr.
func TestStart_refused(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const usual = "awa-agent run --my-host 127.0.0.1 --listen 127.0.0.1:0 --data-dir data "
	var dir, file, text string
	tr := transcript{run: func(line string) program.Result {
		dir = t.TempDir()
		rig.Write(t, filepath.Join(dir, "cluster_info.json"), "{}")
		if file != "" {
			rig.Write(t, filepath.Join(dir, file), text)
		}
		return rig.RunLine(t, dir, line)
	}}
	tr.runLines(usual, "") // no list, and nobody to ask
	tr.runLines(usual+"--first ", `
--listen 0.0.0.0
--listen [::]:0
--listen "" --my-host 192.0.2.1
--listen 127.0.0.1:http
--listen 192.0.2.1 --insecure
--data-dir cluster_info.json
--config other.json
--config .
--my-host h:1
--join "h,a b"
--watch 1ms
--ping-timeout 1m
--web 25484
--web 127.0.0.1:
--web []
--fast
now
--my-name
`)
	for _, env := range []string{"AWA_CONFIG=other.json", "AWA_MY_PORT=http"} {
		tr.runLines(env+" ", usual)
	}

	file = "cluster_info.json"
	for _, text = range []string{
		// Not an object.
		"my_name = n1\n", "{\"my_name\": \"n1\",\n", "\n", "{\n  // this server\n  \"my_name\": \"n1\"\n}\n",
		"{\n  \"my_näme\": \"n1\",\n}\n", `{"my_näme": "n1" "first": true}`, "\xff\xfe{\x00}\x00", `["n1"]`, `null`, `{}{}`,
		// Wrong types.
		`{"my_name":7}`, `{"my_host":["h"]}`, `{"my_port":true}`, `{"my_port":null}`, `{"listen":25483}`, `{"data_dir":{}}`,
		// Wrong values.
		`{"my_name":"a b"}`, `{"my_port":65536}`, `{"my_port":1.5}`,
	} {
		fmt.Fprintf(&tr, "# %s is %#q\n", file, text)
		tr.runLines(usual, "")
	}

	file = "data/awa.db"
	for _, text = range []string{"", strings.Repeat("damaged\n", 4096)} {
		fmt.Fprintf(&tr, "# %s has %d bytes\n", file, len(text))
		tr.runLines(usual, "--first")
		if rig.FileText(t, filepath.Join(dir, file)) != text {
			t.Error("awa.db was changed")
		}
	}
	tr.compare(t, "refused", strings.TrimSpace(usual), "awa-agent run …")
}

// TestStart_damagedPages starts an agent whose file crashes bbolt: only the two meta pages are intact.
func TestStart_damagedPages(t *testing.T) {
	t.Parallel()
	a := rig.StartAlone(t)
	a.MustTerminate()
	file := filepath.Join(a.Data(), "awa.db")
	good, head := rig.FileText(t, file), 2*os.Getpagesize()
	for _, text := range []string{good[:head], good[:head] + strings.Repeat("\x01", len(good)-head)} {
		rig.Write(t, file, text)
		r := a.Run("awa-agent run --my-host 127.0.0.1 --listen 127.0.0.1:0 --data-dir data")
		if r.Code != 1 || !strings.HasPrefix(r.Errors, "awa-agent: data/awa.db is damaged") ||
			strings.Count(r.Errors, "\n") != 1 || rig.FileText(t, file) != text {
			t.Errorf("%+v, want one sentence and an unchanged file", r)
		}
	}
}

// TestStart_configuration starts an agent with an unusual but valid configuration: a byte order mark, a comment,
// unknown keys, and empty variables.
func TestStart_configuration(t *testing.T) {
	t.Parallel()
	a := rig.NewAgent(t, "n1", "--first")
	a.Env = []string{"AWA_FIRST=", "AWA_WATCH=", "AWA_LOG_LEVEL=", "AWA_JOIN=", "AWA_MY_PORT="}
	a.SetConfig("\ufeff" + `{"log_level": "debug", "# my_hosts": "a comment", "my_hots": "127.0.0.1", "quorum": 3}`)
	a.Start()
	a.AwaitLog(`ignoring an unknown configuration key","file":"cluster_info.json","key":"my_hots","nearest":"my_host"`)
	rig.AwaitText(t, a.Log.String, `"level":"DEBUG"`, `!"nearest":""`, `!"key":"#`)
}

// TestStart_mistakes starts an agent with wrong entries. It runs and warns, and its good channel hears of that.
func TestStart_mistakes(t *testing.T) {
	t.Parallel()
	var heard testaid.Log
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(&heard, r.Body)
	}))
	t.Cleanup(receiver.Close)
	a := rig.NewAgent(t, "n1", "--first")
	a.Env = []string{"AWA_TCP_INTERVAL=5"}
	a.SetConfig(`{"notify": ["slak://SECRET", "generic+` + receiver.URL + `"], "web": "192.0.2.1:0"}`)
	a.Start()
	a.AwaitOutput("check_awa -v", "^AWA WARNING", `notify \(entry 1\), AWA_TCP_INTERVAL`, "address in web", "!SECRET")
	rig.AwaitText(t, heard.String, `notify \(entry 1\)`, "!SECRET")
	rig.AwaitText(t, a.Log.String, "unknown service", "!SECRET")
}

// TestStart_inUse starts a second agent on a data directory, with the same name, and from another cluster.
func TestStart_inUse(t *testing.T) {
	t.Parallel()
	const more = "node add more 127.0.0.1 1" // a founder that lists only itself would join another cluster
	a := rig.StartAlone(t)
	a.MustRun(more)
	r := a.Run("awa-agent run --my-host 127.0.0.1 --listen 127.0.0.1:0 --data-dir data")
	const inUse = "awa-agent: data/awa.db is in use by another process: stop the other agent, or use another data directory\n"
	if r.Code != 1 || r.Errors != inUse || r.Took > testaid.Stretch(5*time.Second) {
		t.Errorf("%+v, want %s", r, inUse)
	}

	b := rig.NewAgent(t, "A1", "--join", a.Addr())
	b.Start()
	b.AwaitLog(fmt.Sprintf(`"code":"DUPLICATE","why":"two agents claim node a1: %s (on the list) and %s: stop one, `+
		`give the second another my_name and my_host, or start it with --take-over"`, a.Addr(), b.Addr()))
	b.Kill()

	b = (&rig.Cluster{T: t}).Add("n2")
	b.MustRun(more)
	b.Kill()
	b.Args = []string{"--join", a.Addr()}
	b.Start()
	if code := b.Wait(30 * time.Second); code != 1 {
		t.Errorf("exit code %d", code)
	}
	b.AwaitLog(": to move it, see \"Reset an agent\" in ")
	a.AwaitLog("got a request from an agent of another cluster")
	a.WantOutput("check_awa", say.Offline("more")+`.*\(1 of 2 online\)`)
}

// TestStart_portTaken checks that an agent waits for its main port, but works while it waits for its --web port.
func TestStart_portTaken(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	hasPort, hasWeb, a := rig.StartAlone(t), rig.StartAlone(t), rig.NewAgent(t, "n8")
	a.Spawn([]string{"run", "--first", "--my-name", "n8", "--my-host", "127.0.0.1", "--listen", hasPort.Addr(),
		"--web", hasWeb.Addr(), "--data-dir", a.Data(), "--log-format", "json"}, nil)
	const taken = `%s","error":"open %s: awa-agent (process %d) uses port %s. Stop it, or choose another port with %s. ` +
		`See: sudo ss -tanp sport = :%[4]s"`
	a.AwaitLog(fmt.Sprintf(taken, program.PortTaken, "the port", hasPort.PID(), hasPort.Port(), "--listen"))
	hasPort.Kill()
	if l := a.AwaitLogLine("listening"); l.Addr != hasPort.Addr() {
		t.Errorf("it listens at %q", l.Addr)
	}
	a.AwaitLog(fmt.Sprintf(taken, "the --web port is taken, trying again", "the --web port",
		hasWeb.PID(), hasWeb.Port(), "--web"))
	a.AwaitLogLine("registered")
	hasWeb.Kill()
	a.AwaitLogLine("the --web port is open now")
	_, err := rig.BodyOf(rig.Client.Get("http://" + hasWeb.Addr() + "/healthz"))
	testaid.NoError(t, err)
}

// TestStart_join checks that an agent waits for the agent that it joins, and logs that.
func TestStart_join(t *testing.T) {
	t.Parallel()
	const waits = `"WARN","msg":"not joined yet, trying again: is an agent to join running, and is its address right?"`
	b := rig.NewAgent(t, "n2", "--join", "127.0.0.1:1")
	b.Start()
	b.AwaitLog(waits)
	b.WantOutput("awa-agent node list",
		rig.Exactly("awa-agent: agent n2 has no node list yet: ask another agent, or wait until it has joined\nexit 1"))
	b.WantOutput("check_awa", "n2 has no node list yet, because it cannot join: 127.0.0.1:1 "+
		`\(connect: connection refused\)`, "exit 2")
	b.MustTerminate()

	late := testaid.FreeAddr(t)
	b.Args[1] += ",nosuch.onion," + late // no resolver asks a name server about .onion (RFC 7686)
	b.Start()
	b.AwaitLog("127.0.0.1:1 (connect: connection refused)")
	b.AwaitLog(late + " (connect: connection refused)")
	rig.NewAgent(t, "n1", "--first").Launch(late)
	b.AwaitLogLine("registered")
}

// TestStart_order checks the precedence: flag, environment, file, default.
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
			a := rig.NewAgent(t, "", "")
			a.SetConfig(test.file)
			rig.Write(t, filepath.Join(a.Dir, "other.json"), `{"my_name":"other"}`)
			a.Env = test.env
			a.Spawn(append([]string{"run", "--first", "--listen", "127.0.0.1:0", "--data-dir", "data", "--log-format", "json"},
				test.args...), nil)
			a.AwaitListening()
			testaid.NoError(t, rig.Mismatch(rig.ReadPage("http://"+a.Addr()+"/ping"), `"name":"`+test.want+`"`))
			a.MustTerminate()
		})
	}
}

// TestStart_originalsFile reads the original program's cluster_info.json unmodified, and sets every
// flag of run from the file.
func TestStart_originalsFile(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]string{
		"my_port is a string": `{"my_name": "web1", "my_host": "127.0.0.1", "my_port": "PORT", "first": true, ` +
			`"data_dir": "data", "log_format": "json"}`,
		"my_port is a number": `{"my_name": "web1", "my_host": "127.0.0.1", "my_port": PORT, "first": true, "data_dir": ` +
			`"data", "log_format": "json"}`,
		"with all flags": `{"my_name": "web1", "my_host": "127.0.0.1", "my_port": "PORT", "listen": "127.0.0.1:PORT",
			"data_dir": "data", "first": true, "join": [], "insecure": false, "watch": "1s", "ping_timeout": "500ms",
			"web": "127.0.0.1:0", "log_format": "json", "log_level": "info"}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port := rig.FreePort(t)
			a := rig.NewAgent(t, "")
			rig.Write(t, filepath.Join(a.Dir, "cluster_info.json"), strings.ReplaceAll(file, "PORT", port))
			a.Spawn([]string{"run"}, nil)
			a.AwaitListening()
			if want := "127.0.0.1:" + port; a.Addr() != want {
				t.Errorf("it listens on %s, want %s", a.Addr(), want)
			}
			rig.AwaitText(t, func() string { return rig.ReadPage("http://" + a.Addr() + "/sync?state=-1") },
				regexp.QuoteMeta(`\"name\":\"web1\",\"host\":\"127.0.0.1\",\"port\":\"`+port+`\"`))
		})
	}
}
