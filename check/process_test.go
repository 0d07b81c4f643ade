package main

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestMain lets the test binary run as check_awa, so that signals, pipes and exit codes are tested on a real process.
func TestMain(m *testing.M) {
	if os.Getenv(testaid.EnvChild) != "" {
		main()
	}
	time.Local = time.UTC // the golden files show times in UTC
	os.Exit(m.Run())
}

// command returns a command that runs check_awa as a separate process.
func command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	testaid.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Env = append(os.Environ(), testaid.EnvChild+"=1", "NO_COLOR=", "TERM=xterm")
	return cmd
}

// exitCode returns the exit code for an error from Run or Wait, or -1 if a signal killed the process.
func exitCode(t *testing.T, err error) int {
	t.Helper()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	t.Fatal(err)
	return -1
}

// listenSilently accepts connections and never answers. It returns its address, and a channel that receives a value for
// each connection.
func listenSilently(t *testing.T) (string, <-chan struct{}) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	accepted, done := make(chan struct{}, 16), make(chan struct{})
	go func() {
		defer close(done)
		var conns []net.Conn
		for {
			c, err := ln.Accept()
			if err != nil {
				break
			}
			conns = append(conns, c)
			accepted <- struct{}{}
		}
		for _, c := range conns {
			c.Close()
		}
	}()
	t.Cleanup(func() { ln.Close(); <-done })
	return ln.Addr().String(), accepted
}

// statusAgent is an agent that implements only Status.
type statusAgent struct {
	server.Agent
	st  awa.ClusterStatus
	err error
}

func (s statusAgent) Status(awa.StatusQuery) (awa.ClusterStatus, error) {
	return s.st, s.err
}

func (s statusAgent) Nodes() (list awa.NodeSet, err error) {
	for _, n := range s.st.Nodes {
		list.Nodes = append(list.Nodes, n.Node)
	}
	return list, s.err
}

// serve starts a real API server for agent, and returns its address.
func serve(t *testing.T, agent statusAgent) string {
	t.Helper()
	return testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
}

func TestProcess(t *testing.T) {
	healthy := serve(t, statusAgent{st: cluster(10)})
	dead := serve(t, statusAgent{st: cluster(3, 2)})
	unjoined := serve(t, statusAgent{err: &awa.Fault{Code: awa.ErrNotJoined, Text: "this agent holds no list yet"}})
	tests := map[string]struct {
		args string
		code int
		out  string // how stdout begins
	}{
		"all well": {"-H " + healthy, 0, "AWA OK - 10 nodes online | online=10;;;0;10 " +
			"offline=0;;0;0;10 unreachable=0;0;;0;10 mismatch=0;;0;0;10 maintenance=0;;;0 health=0;;;0 behind=0;;;0 " +
			"rtt_max=0.000200s;;;0 time=0."},
		"one offline": {"-H " + dead, 2, "AWA CRITICAL - " + say.AgentDown.Plugin("n2") + " " +
			"(2 of 3 online) |"},
		"warning": {"-H " + dead + " -w 0 -c 1", 1, "AWA WARNING - " + say.AgentDown.Plugin("n2") + " (2 of 3 online) |"},
		"verbose": {"-v -H " + dead, 2, "AWA CRITICAL - " + say.Offline("n2")},
		"table": {"-o table -H " + dead, 2, "AWA CRITICAL - " + say.AgentDown.Plugin("n2") + " (2 of 3 " +
			"online)\n" + say.AgentDown.Advice("n2")},
		"names": {"-o names --problems -H " + dead, 2, "n2\n"},
		"no watch without a terminal": {"--watch -H " + dead, 3, "AWA UNKNOWN - bad --watch: the output must be " +
			"a terminal"},
		"influx": {"-o influx -H " + dead, 0, "awa_cluster,asked=" + dead + ",cluster="},
		"json": {"-o json -H " + dead, 2, `{"state":2,"text":"` + say.AgentDown.Plugin("n2") + " " +
			`(2 of 3 online)",`},
		"the second one": {"-H 127.0.0.1:1 -H " + healthy, 0, "AWA OK"},
		"no list": {args: "-H " + unjoined, code: 2, out: "AWA CRITICAL - " + noStatus + unjoined + ": this agent " +
			"holds no list yet |"},
		"no list, the second": {"-H " + unjoined + " -H " + dead, 2, "AWA CRITICAL - " + say.Offline("n2")},
		"nobody":              {"-p 1", 2, "AWA CRITICAL - " + noStatus + "127.0.0.1:1 refuses connections |"},
		"help":                {"-h", 3, "Usage: check_awa [flags]\n"},
		"help as a word":      {"help", 3, "Usage: check_awa [flags]\n"},
		"version":             {"-V", 3, "check_awa v" + awa.Version + " (are-we-alive)\n"},
		"wrong usage":         {"-c x", 3, "AWA UNKNOWN - bad -c: x is not a range"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			cmd := command(t, strings.Fields(test.args)...)
			var out, errs bytes.Buffer
			cmd.Stdout, cmd.Stderr = &out, &errs
			code := exitCode(t, cmd.Run())
			if code != test.code || !strings.HasPrefix(out.String(), test.out) || errs.Len() > 0 {
				t.Errorf("exit code %d, want %d, with\n%s%s", code, test.code, &out, &errs)
			}
		})
	}
}

// noStatus starts the text of a check in which no agent returned a status.
const noStatus = "no status: agent "

// The process exits within -t. The upper bound allows for a slow process start on a busy machine.
func TestProcess_timeout(t *testing.T) {
	addr, _ := listenSilently(t)
	start := time.Now()
	cmd := command(t, "-t", "0.7", "-H", addr)
	out, err := cmd.Output()
	code := exitCode(t, err)
	took := time.Since(start)
	want := "AWA UNKNOWN - " + noStatus + addr + ": reply: no answer within 700 ms | time=0."
	if code != 3 || !strings.HasPrefix(string(out), want) {
		t.Errorf("exit code %d with %q, want 3 with %q", code, out, want)
	}
	if took < 500*time.Millisecond || took > testaid.Stretch(1500*time.Millisecond) {
		t.Errorf("it took %v with -t 0.7", took)
	}
}

func TestProcess_signal(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			addr, accepted := listenSilently(t)
			cmd := command(t, "-t", "60", "-H", addr)
			var out bytes.Buffer
			cmd.Stdout = &out
			testaid.NoError(t, cmd.Start())
			<-accepted
			testaid.NoError(t, cmd.Process.Signal(sig))
			code := exitCode(t, cmd.Wait())
			if want := "AWA UNKNOWN - stopped by a signal before the check ended\n"; code != 3 || out.String() != want {
				t.Errorf("exit code %d with %q, want 3 with %q", code, &out, want)
			}
		})
	}
}

// SIGPIPE must not kill the process if the reader has closed the pipe.
func TestProcess_brokenPipe(t *testing.T) {
	addr := serve(t, statusAgent{st: cluster(10)})
	for _, args := range []string{"-H " + addr, "-o influx -H " + addr, "-h"} {
		r, w, err := os.Pipe()
		testaid.NoError(t, err)
		r.Close()
		cmd := command(t, strings.Fields(args)...)
		var errs bytes.Buffer
		cmd.Stdout, cmd.Stderr = w, &errs
		if code := exitCode(t, cmd.Run()); code != 3 || errs.Len() > 0 {
			t.Errorf("check_awa %s exits with %d, and says %q", args, code, errs.String())
		}
		w.Close()
	}
}

// Telegraf passes on the variables of /etc/default/telegraf.
func TestProcess_variablesOfTelegraf(t *testing.T) {
	addr := serve(t, statusAgent{st: cluster(3)})
	for key, want := range map[string]string{"": "AWA OK - 3 nodes", "/missing.key": "/missing.key"} {
		cmd := command(t)
		cmd.Env = append(cmd.Env, "AWA_AGENTS="+addr, "AWA_CHECK_KEY="+key)
		if out, err := cmd.Output(); !strings.Contains(string(out), want) {
			t.Errorf("check_awa with AWA_CHECK_KEY=%s = %s, %v, want %q in it", key, out, err, want)
		}
	}
}

// fixedLabels matches the rest of a line with --perfdata fixed.
var fixedLabels = strings.Join(strings.Fields("online offline unreachable stopped unjudged mismatch maintenance health "+
	"behind rtt_max skew_max time state loss_max"), `=[\d.U]\S* `) + `=[\d.U]\S*\n`

func TestProcess_fixedLabels(t *testing.T) {
	t.Parallel()
	unjudged := cluster(3)
	unjudged.Nodes[2].Verdict = awa.Unjudged
	healthy := "-H " + serve(t, statusAgent{st: cluster(3)})
	for _, args := range []string{
		healthy, healthy + " --stopped-state ok", healthy + " --label role=none", healthy + " -k /missing.key",
		"-H " + serve(t, statusAgent{st: unjudged}), "-H " + serve(t, statusAgent{st: cluster(1, 1)}), "-H 127.0.0.1:1",
	} {
		out, _ := command(t, strings.Fields("--perfdata nodes --perfdata fixed "+args)...).Output()
		if !regexp.MustCompile(`^[^|]* \| ` + fixedLabels + `$`).Match(out) {
			t.Errorf("check_awa --perfdata fixed %s lacks a label: %s", args, out)
		}
		if regexp.MustCompile(`=U(;[^;\s]*){4}`).Match(out) {
			t.Errorf("check_awa --perfdata fixed %s has a maximum for an unknown value: %s", args, out)
		}
	}
}
