package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/admin/setup"
	"are-we-alive/agent/cli/term"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// Init sets up a first server. A second run changes nothing.
func TestInit(t *testing.T) {
	b := newTestServer(t, "web1")
	line := "awa-agent join ADDR - <<< "
	out := b.mustRun("", &initCmd{})
	keys := readKeys(t, filepath.Join(b.dir, "cluster.key"))
	end := "\n\nOn every other server, install the package and run as root:\n" + line + setup.Token(keys) +
		"\n\ncheck_awa -o table -H ADDR -k DIR/cluster.key\n"
	if want := "Wrote the cluster key: DIR/cluster.key\nAdded first to the configuration: DIR/cluster_info.json\n" +
		"Started the service: awa-agent" + end; out != want || keys[0].Role() != awa.RoleMember {
		t.Errorf("it prints\n%s\nwant\n%s", out, want)
	}
	if info, err := os.Stat(b.dir + "/cluster_info.json"); err != nil || info.Mode() != 0o640 {
		t.Errorf("the configuration has the mode %v (%v)", info.Mode(), err)
	}
	if want, out := "Kept the cluster key: DIR/cluster.key\nKept the configuration: DIR/cluster_info.json\n"+
		"The service is already running: awa-agent"+end, b.mustRun("", &initCmd{}); out != want {
		t.Errorf("run twice, it prints\n%s\nwant\n%s", out, want)
	}
	if out := b.mustRun("", &initCmd{ShowJoin: true}); out != line+setup.Token(keys)+"\n" {
		t.Errorf("--show-join prints %s", out)
	}
}

// Without systemd, as in a container, init prints how to start the agent.
func TestInit_bare(t *testing.T) {
	b := newTestServer(t, "web1")
	b.noSystemd, b.host = true, "web1"
	writeFile(t, b.dir, "cluster_info.json", `{"listen": "`+b.addr+`"}`, 0o644)
	if _, err := b.run("", &initCmd{ShowJoin: true}); err == nil || err.Error() != "web1 has no cluster key yet: set it "+
		"up with awa-agent init" {
		t.Errorf("before that, --show-join says %v", err)
	}
	_, port, _ := net.SplitHostPort(b.addr)
	out := b.mustRun("", &initCmd{MyHost: "web1.example"})
	wants := []string{"Added my_host and first to the configuration: DIR/cluster_info.json\n" +
		"systemd isn't running here, so start the agent yourself: awa-agent run --config DIR/cluster_info.json\n",
		": awa-agent init --here\n",
		"\nawa-agent join web1.example:" + port}
	for _, want := range wants {
		if !strings.Contains(strings.ReplaceAll(out, b.dir, "DIR"), want) {
			t.Errorf("it prints\n%s\nwithout\n%s", out, want)
		}
	}
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	if want := `{"first": true, "my_host": "web1.example", "listen": "` + b.addr + `"}`; err != nil || string(text) != want {
		t.Errorf("the configuration is %s, want %s (%v)", text, want, err)
	}
	b.user = true
	if _, err := b.run("", &initCmd{}); err == nil || !strings.Contains(err.Error(), ": sudo awa-agent init\n") ||
		!strings.HasSuffix(err.Error(), ": awa-agent init --here") {
		t.Errorf("a normal user gets %v", err)
	}
	if _, err := b.run("", &initCmd{Web: ":8080"}); err == nil || strings.Count(err.Error(), " --web :8080") != 2 {
		t.Errorf("with --web, a normal user gets %v", err)
	}
}

// Without systemd, join doesn't suggest init --here, which would start a separate cluster.
func TestJoin_withoutSystemd(t *testing.T) {
	web1, token := startCluster(t, "web1")
	web2 := newTestServer(t, "web2")
	web2.noSystemd = true
	out := web2.mustRun("", &joinCmd{Host: web1.addr, Token: []string{token}})
	if !strings.Contains(out, "start the agent yourself") || strings.Contains(out, "--here") {
		t.Errorf("it prints\n%s", out)
	}
}

func TestInit_nameAndLabels(t *testing.T) {
	b := newTestServer(t, "web1")
	b.noSystemd, b.host = true, "web1"
	writeFile(t, b.dir, "cluster_info.json", `{"listen": "`+b.addr+`"}`, 0o644)
	given := identityFlags{MyName: "shop", Label: map[string]string{"role": `a"b`}}
	b.mustRun("", &initCmd{identityFlags: given})
	b.mustRun("", &initCmd{identityFlags: given})
	for _, other := range []identityFlags{{MyName: "db1"}, {MyName: "a b"}, {Label: map[string]string{"role": "db"}}} {
		if _, err := b.run("", &initCmd{identityFlags: other}); err == nil {
			t.Errorf("init%s succeeds, want a refusal", other.text())
		}
	}
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	if want := `"labels": {"role":"a\"b"}, "my_name": "shop"`; !strings.Contains(string(text), want) {
		t.Errorf("the configuration is %s (%v), want %s in it", text, err, want)
	}
}

// testServer is a server on loopback, whose service is an agent in this process.
type testServer struct {
	t         *testing.T
	dir, addr string
	host      string // its host name, used if the configuration has no my_host
	user      bool   // commands run as a normal user
	noSystemd bool   // no systemd runs
	stop      func()
}

// newTestServer returns a server whose configuration has only its name, address and data directory.
func newTestServer(t *testing.T, name string) *testServer {
	t.Helper()
	b := &testServer{t: t, dir: t.TempDir(), addr: testaid.FreeAddr(t), stop: func() {}}
	t.Cleanup(func() { b.stop() })
	_, port, _ := net.SplitHostPort(b.addr)
	writeFile(t, b.dir, "cluster_info.json", fmt.Sprintf(`{
  "my_name": %q, "my_host": "127.0.0.1", "my_port": %s, "listen": "127.0.0.1",
  "data_dir": %q
}
`, name, port, b.dir+"/data"), 0o640)
	return b
}

// start starts or restarts the agent if its files have changed.
func (b *testServer) start(_ context.Context, changed bool) (bool, error) {
	if !changed {
		return false, nil
	}
	b.stop()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	var log testaid.Log
	go func() {
		defer close(ended)
		run(ctx, []string{"run", "--config", b.dir + "/cluster_info.json", "--key-file", b.dir + "/cluster.key"},
			strings.NewReader(""), &log, &log)
	}()
	b.stop = func() {
		cancel()
		<-ended
		if b.t.Failed() {
			b.t.Log(log.String())
		}
	}
	return true, nil
}

// setupCommand is initCmd or joinCmd.
type setupCommand interface {
	run(context.Context, term.Streams, *setup.Server) error
}

// server returns b as a command sees it. All output goes to out.
func (b *testServer) server(out io.Writer) *setup.Server {
	s := &setup.Server{
		ConfigFile: b.dir + "/cluster_info.json",
		KeyFile:    b.dir + "/cluster.key",
		DataDir:    b.dir + "/data",
		Root:       !b.user,
		Hostname:   func() (string, error) { return b.host, nil },
		Start:      b.start,
		Doctor: func(context.Context) error {
			_, err := fmt.Fprintln(out, "(awa-agent doctor)")
			return err
		},
		Check: func(_ context.Context, args ...string) error {
			_, err := fmt.Fprintln(out, "check_awa", strings.Join(args, " "))
			return err
		},
		Out:    out,
		Printf: term.Printf,
	}
	if b.noSystemd {
		s.Start = nil
	}
	return s
}

// waitingLine is printed only if the agent takes some seconds to start, as it may on a busy machine.
var waitingLine = regexp.MustCompile(`(?m)^Waiting for .* to be online: .*\n`)

// run runs a command and returns its output, with DIR and ADDR in place of this server's directory and address, and
// without a waitingLine.
func (b *testServer) run(stdin string, cmd setupCommand) (string, error) {
	b.t.Helper()
	var out bytes.Buffer
	err := cmd.run(b.t.Context(), term.Streams{In: strings.NewReader(stdin), Out: &out, Err: &out}, b.server(&out))
	named := strings.NewReplacer(b.dir, "DIR", b.addr, "ADDR")
	if err != nil {
		err = errors.New(named.Replace(err.Error()))
	}
	return named.Replace(waitingLine.ReplaceAllString(out.String(), "")), err
}

// mustRun is like run, and fails the test on an error.
func (b *testServer) mustRun(stdin string, cmd setupCommand) string {
	b.t.Helper()
	out, err := b.run(stdin, cmd)
	if err != nil {
		b.t.Fatalf("running %T: %v, want success\n%s", cmd, err, out)
	}
	return out
}

// startCluster sets up the first server of a cluster, and returns it with its token.
func startCluster(t *testing.T, name string) (b *testServer, token string) {
	t.Helper()
	b = newTestServer(t, name)
	b.mustRun("", &initCmd{})
	words := strings.Fields(b.mustRun("", &initCmd{ShowJoin: true}))
	return b, words[len(words)-1]
}

// A server joins. Joining again changes nothing, even while the first server is down.
func TestJoin(t *testing.T) {
	first, token := startCluster(t, "web1")
	second := newTestServer(t, "web2")
	line := first.mustRun("", &initCmd{ShowJoin: true})
	out := second.mustRun(strings.ReplaceAll(line, "ADDR", first.addr), &joinCmd{Host: first.addr, Token: []string{"-"}})
	if want := "Wrote the cluster key: DIR/cluster.key\nAdded join to the configuration: DIR/cluster_info.json\n" +
		"Started the service: awa-agent\n\ncheck_awa -o table -H " + first.addr + " -k DIR/cluster.key\n"; out != want {
		t.Errorf("it prints\n%s\nwant\n%s", out, want)
	}
	const again = "Kept the cluster key: DIR/cluster.key\nKept the configuration: DIR/cluster_info.json\n" +
		"The service is already running: awa-agent\n\ncheck_awa -o table -H "
	before := dumpFiles(t, second.dir+"/cluster_info.json")
	join := &joinCmd{Host: first.addr, Token: []string{token}}
	if out := second.mustRun("", join); !strings.HasPrefix(out, again+first.addr) {
		t.Errorf("run twice, it prints\n%s", out)
	}
	first.stop()
	if out := second.mustRun("", join); !strings.HasPrefix(out, again+"ADDR") {
		t.Errorf("while the first server is down, it prints\n%s", out)
	}
	if after := dumpFiles(t, second.dir+"/cluster_info.json"); after != before {
		t.Errorf("run again, it has changed the configuration to\n%s", after)
	}
}

// unknownHost is a name that Go asks no name server for, because no DNS name has a dash before a dot.
const unknownHost = "nosuch-.test"

// While join waits, it explains that the other agents can't resolve the new server's name.
func TestSetup_seenFrom(t *testing.T) {
	first, token := startCluster(t, "web1")
	b := newTestServer(t, "web2")
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	testaid.NoError(t, err)
	writeFile(t, b.dir, "cluster_info.json", strings.NewReplacer(`"my_host": "127.0.0.1"`, `"my_host": "`+unknownHost+`"`,
		"{", `{"join": "`+first.addr+`",`).Replace(string(text)), 0o644)
	writeFile(t, b.dir, "cluster.key", setup.ParseToken(token)[0].FileText(), 0o600)
	b.start(t.Context(), true)
	s := b.server(io.Discard)
	testaid.NoError(t, s.Read(""))
	_, port, _ := net.SplitHostPort(b.addr)
	want := say.Unresolved.From("web1").Line("web2") + " (at " + net.JoinHostPort(unknownHost, port) + ")"
	testaid.Await(t, 20*time.Second, func() error {
		if err := s.SeenFrom(t.Context(), first.addr); err == nil || err.Error() != want {
			return fmt.Errorf("it says\n%v\nwant\n%s", err, want)
		}
		return nil
	})
}

// A refused join fails with a message that never contains the token, and writes nothing.
func TestJoin_refused(t *testing.T) {
	first, token := startCluster(t, "web1")
	member, otherToken := startCluster(t, "db1")
	closed := testaid.FreeAddr(t)
	const copyAgain = ": on FIRST, run awa-agent init --show-join and copy the whole line"
	const cut = "the token is incomplete" + copyAgain
	const oneServer = "name one server of the cluster: it knows the others"
	const move = " To move it, first run: systemctl stop awa-agent; mv DIR/cluster.key DIR/cluster.key.old; mv " +
		"DIR/data DIR/data.old"
	for name, c := range map[string]struct {
		host, token, stdin string
		change             func(*testServer)
		want               string
	}{
		"no token":           {want: "the token is missing" + copyAgain},
		"nothing on stdin":   {token: "-", want: "the token is missing" + copyAgain},
		"cut at the end":     {token: token[:len(token)-3], want: cut},
		"cut at the front":   {token: token[3:], want: cut},
		"a letter too many":  {token: token + "a", want: cut},
		"a letter exchanged": {token: token[:9] + otherLetter(token[9:10]) + token[10:], want: cut},
		"of another cluster": {token: otherToken, want: "the token doesn't match the cluster of FIRST: on FIRST, run " +
			"awa-agent init --show-join"},
		"no server": {host: token, want: "the server is missing before the token: use awa-agent join HOST - <<< TOKEN"},
		"a token in a list": {host: "web1," + token, token: token, want: "the server is missing before the token: " +
			"use awa-agent join HOST - <<< TOKEN"},
		"the failure that got furthest": {host: unknownHost + "," + closed + "," + first.addr, token: otherToken,
			want: "the token doesn't match the cluster of FIRST: on FIRST, run awa-agent init --show-join"},
		"two, with a blank": {host: "web1 web2", token: token, want: oneServer},
		"a name without an address": {host: unknownHost, token: token, want: say.Unresolved.From("127.0.0.1").Line(unknownHost) +
			" (resolve: no such host). " + say.Unresolved.From("127.0.0.1").Advice(unknownHost) + "."},
		"a closed port": {host: closed, token: token, want: say.AgentDown.Line("127.0.0.1") + " " +
			"(connect: connection refused). " + say.AgentDown.Advice("127.0.0.1")},
		"a normal user": {token: token, change: func(b *testServer) { b.user = true }, want: "awa-agent join needs root: " +
			"run this and enter the token: sudo awa-agent join FIRST -"},
		"localhost": {token: token, change: func(b *testServer) {
			b.host = "localhost.localdomain"
			writeFile(t, b.dir, "cluster_info.json", "{}", 0o644)
		}, want: "the host name is localhost.localdomain, which other servers can't reach: choose a name, " +
			"and set it with hostnamectl"},
		"another key": {token: token, change: func(b *testServer) {
			writeFile(t, b.dir, "cluster.key", setup.ParseToken(otherToken)[0].FileText(), 0o600)
		}, want: "127.0.0.1 belongs to another cluster: its key is " + setup.ParseToken(otherToken)[0].ID() +
			", the token's is " + setup.ParseToken(token)[0].ID() + "." + move},
		"another node list": {token: token, change: func(b *testServer) {
			member.stop()
			testaid.NoError(t, os.CopyFS(b.dir+"/data", os.DirFS(member.dir+"/data")))
		}, want: "127.0.0.1 has a node list of a different cluster from FIRST." + move},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestServer(t, "web2")
			if c.change != nil {
				c.change(b)
			}
			if c.host == "" {
				c.host = first.addr
			}
			before := dumpFiles(t, b.dir)
			out, err := b.run(c.stdin, &joinCmd{Host: c.host, Token: strings.Fields(c.token)})
			if want := strings.ReplaceAll(c.want, "FIRST", first.addr); err == nil || err.Error() != want || out != "" {
				t.Errorf("it prints %q, and fails with\n%v\nwant\n%s", out, err, want)
			}
			if after := dumpFiles(t, b.dir); after != before {
				t.Errorf("the directory has\n%s\nwant\n%s", after, before)
			}
		})
	}
}

// Without a host and a token, join says where to get them.
func TestJoin_bare(t *testing.T) {
	const want = "awa-agent: type the line that awa-agent init --show-join prints on the first " +
		"server (see awa-agent join --help)\n"
	for _, args := range [][]string{{"join"}, {"join", "--my-host", "web2"}} {
		var out, errs strings.Builder
		if code := run(t.Context(), args, strings.NewReader(""), &out, &errs); code != exitUsage || errs.String() != want {
			t.Errorf("%v has exit code %d and says %swant %s", args, code, &errs, want)
		}
	}
	var out, errs strings.Builder
	if code := run(t.Context(), []string{"join", "--help"}, strings.NewReader(""), &out, &errs); code != 0 {
		t.Errorf("--help has exit code %d and says %s", code, &errs)
	}
}

// otherLetter returns a different letter.
func otherLetter(letter string) string {
	if letter == "b" {
		return "c"
	}
	return "b"
}

// setHost replaces my_host in the configuration.
func (b *testServer) setHost(host string) {
	b.t.Helper()
	b.editConfig(`"my_host": "127.0.0.1"`, `"my_host": "`+host+`"`)
}

// editConfig replaces the first occurrence of a text in the configuration.
func (b *testServer) editConfig(from, to string) {
	b.t.Helper()
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	testaid.NoError(b.t, err)
	writeFile(b.t, b.dir, "cluster_info.json", strings.Replace(string(text), from, to, 1), 0o644)
}

// Of a list of hosts, join takes the first that answers.
func TestJoin_list(t *testing.T) {
	first, token := startCluster(t, "web1")
	b := newTestServer(t, "web2")
	b.mustRun("", &joinCmd{Host: unknownHost + "," + testaid.FreeAddr(t) + "," + first.addr, Token: []string{token}})
	if text := dumpFiles(t, b.dir+"/cluster_info.json"); !strings.Contains(text, `"join": ["`+first.addr+`"]`) {
		t.Errorf("the configuration is %s", text)
	}
}

// If a my_host doesn't work in either direction, join warns, doesn't replace it, and sets the server up.
func TestJoin_oneDirection(t *testing.T) {
	testaid.Slow(t)
	for name, want := range map[string]string{
		"web1": "web1 is listed at " + unknownHost + ":",
		"web2": "web1 can't reach this server at " + unknownHost + " (resolve: no such host).",
	} {
		t.Run(name, func(t *testing.T) {
			servers := map[string]*testServer{"web1": newTestServer(t, "web1"), "web2": newTestServer(t, "web2")}
			servers[name].setHost(unknownHost)
			first, second := servers["web1"], servers["web2"]
			first.mustRun("", &initCmd{})
			token := setup.Token(readKeys(t, first.dir+"/cluster.key"))
			out, err := second.run("", &joinCmd{Host: first.addr, Token: []string{token}})
			isOnline := name == "web1"
			if (err == nil) != isOnline || !strings.HasPrefix(out, "Warning: "+want) || strings.Contains(out, "AWA OK") {
				t.Errorf("it prints %q, and returns %v, want the warning %q", out, err, want)
			}
			if !strings.Contains(out, "Wrote the cluster key") {
				t.Errorf("it prints %q, want it to set the server up", out)
			}
		})
	}
}

// wantPage checks that out names the page at addr, and that an agent serves it.
func wantPage(t *testing.T, out, addr string) {
	t.Helper()
	want := "\nStatus page: http://" + addr + "/\nEvery user of this server can read it without a key"
	if !strings.Contains(out, want) {
		t.Errorf("it prints\n%s\nwithout\n%s", out, want)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + addr + "/metrics")
	testaid.NoError(t, err)
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("the port answers %s", resp.Status)
	}
}

func (b *testServer) config() string {
	b.t.Helper()
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	testaid.NoError(b.t, err)
	return string(text)
}

// With --web, init and join open the page on a new server, and open or move it on a server that is set up.
func TestSetup_web(t *testing.T) {
	testaid.Slow(t)
	web1, token := startCluster(t, "web1")
	first := testaid.FreeAddr(t)
	wantPage(t, web1.mustRun("", &initCmd{Web: first}), first)
	if out := web1.mustRun("", &initCmd{Web: first}); !strings.Contains(out, "The service is already running") {
		t.Errorf("run twice, it prints\n%s", out)
	}

	before := web1.config()
	moved := testaid.FreeAddr(t)
	wantPage(t, web1.mustRun("", &initCmd{Web: moved}), moved)
	if want := strings.Replace(before, first, moved, 1); web1.config() != want {
		t.Errorf("the configuration is\n%s\nwant\n%s", web1.config(), want)
	}

	writeFile(t, web1.dir, "cluster_info.json", before, 0o640) // as if init had been interrupted before the restart
	wantPage(t, web1.mustRun("", &initCmd{Web: first}), first)

	web2 := newTestServer(t, "web2")
	joined := testaid.FreeAddr(t)
	wantPage(t, web2.mustRun("", &joinCmd{Host: web1.addr, Token: []string{token}, Web: joined}), joined)

	web2.noSystemd = true
	if out := web2.mustRun("", &initCmd{Web: testaid.FreeAddr(t)}); !strings.Contains(out, "restart the agent yourself") {
		t.Errorf("without systemd, it prints\n%s", out)
	}
}

// A page on all addresses gets the server's name, and a warning.
func TestInit_webOnAllAddresses(t *testing.T) {
	b := newTestServer(t, "web1")
	b.noSystemd = true
	b.host = "web1"
	writeFile(t, b.dir, "cluster_info.json", `{"listen": "`+b.addr+`"}`, 0o644)
	_, port, _ := net.SplitHostPort(testaid.FreeAddr(t))
	want := "Status page: http://web1:" + port + "/\nAnyone who reaches port " + port + " can read it without a key"
	if out := b.mustRun("", &initCmd{Web: ":" + port}); !strings.Contains(out, want) {
		t.Errorf("it prints\n%s\nwithout\n%s", out, want)
	}
}

// An address that the agent couldn't open changes nothing.
func TestInit_wrongWeb(t *testing.T) {
	b := newTestServer(t, "web1")
	before := b.config()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer taken.Close()
	for web, want := range map[string]string{
		"8080":                "8080 is a port without an address",
		"127.0.0.1:99999":     "99999",
		"http://127.0.0.1/":   "--web: ",
		"127.0.0.1:0":         "port 0 changes at every start",
		"127.0.0.1:80":        "the service can't open a port below 1024",
		"192.0.2.1":           "use an address of 127.0.0.1, or :25484 for all",
		b.addr:                "is the agent's own port",
		taken.Addr().String(): "another program uses port",
	} {
		_, err := b.run("", &initCmd{Web: web})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--web %s: the error is %v, want %s", web, err, want)
		}
		if b.config() != before {
			t.Fatalf("--web %s has written\n%s", web, b.config())
		}
	}
}
