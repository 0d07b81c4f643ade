package main

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// TestMain lets the test binary be the program itself, so that signals, pipes
// and exit codes are tested on what users run.
func TestMain(m *testing.M) {
	if os.Getenv("AWA_TEST_MAIN") != "" {
		main()
	}
	time.Local = time.UTC // the golden files hold times as a reader there sees them
	os.Exit(m.Run())
}

// command is check_awa as a process of its own.
func command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	testaid.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Env = append(os.Environ(), "AWA_TEST_MAIN=1", "NO_COLOR=", "TERM=xterm")
	return cmd
}

// exitCode is that of a process that ended; -1 when a signal ended it.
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

// silent accepts connections and never answers. It returns its address, and a
// channel on which each connection appears.
func silent(t *testing.T) (string, <-chan struct{}) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	came, done := make(chan struct{}, 16), make(chan struct{})
	go func() {
		defer close(done)
		var conns []net.Conn
		for {
			c, err := ln.Accept()
			if err != nil {
				break
			}
			conns = append(conns, c)
			came <- struct{}{}
		}
		for _, c := range conns {
			c.Close()
		}
	}()
	t.Cleanup(func() { ln.Close(); <-done })
	return ln.Addr().String(), came
}

// served is an agent that has only a status to give.
type served struct {
	server.Agent
	st  awa.ClusterStatus
	err error
}

func (s served) Status(awa.StatusQuery) (awa.ClusterStatus, error) {
	return s.st, s.err
}

// serve starts a real server with that agent behind it.
func serve(t *testing.T, agent served) string {
	t.Helper()
	return testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
}

func TestProcess(t *testing.T) {
	well := serve(t, served{st: cluster(10)})
	dead := serve(t, served{st: cluster(3, 2)})
	unjoined := serve(t, served{err: &awa.Fault{Code: awa.ErrNotJoined, Text: "this agent holds no list yet"}})
	tests := map[string]struct {
		args string
		code int
		out  string // how stdout begins
	}{
		"all well": {"-H " + well, 0, "AWA OK - 10 nodes online | online=10;;;0;10 " +
			"offline=0;;0;0;10 unreachable=0;0;;0;10 mismatch=0;;0;0;10 maintenance=0;;;0 health=0;;;0 behind=0;;;0 " +
			"rtt_max=0.000200s;;;0 time=0."},
		"one offline": {"-H " + dead, 2, "AWA CRITICAL - n2 is offline: server up, agent not running " +
			"(2 of 3 online) |"},
		"warning": {"-H " + dead + " -w 0 -c 1", 1, "AWA WARNING - n2 is offline: server up, agent not " +
			"running (2 of 3 online) |"},
		"verbose": {"-v -H " + dead, 2, "AWA CRITICAL - n2 is offline"},
		"table": {"-o table -H " + dead, 2, "AWA CRITICAL - n2 is offline: server up, agent not running (2 of 3 " +
			"online)\nOn n2, run journalctl -u awa-agent"},
		"names": {"-o names --problems -H " + dead, 2, "n2\n"},
		"no watch without a terminal": {"--watch -H " + dead, 3, "AWA UNKNOWN - bad --watch: the output must be " +
			"a terminal"},
		"influx": {"-o influx -H " + dead, 0, "awa_cluster,asked=" + dead + ",cluster="},
		"json": {"-o json -H " + dead, 2, `{"state":2,"text":"n2 is offline: server up, agent not running ` +
			`(2 of 3 online)",`},
		"the second one": {"-H 127.0.0.1:1 -H " + well, 0, "AWA OK"},
		"no list": {args: "-H " + unjoined, code: 2, out: "AWA CRITICAL - " + onlyAsked + unjoined + ": this agent " +
			"holds no list yet |"},
		"no list, the second": {"-H " + unjoined + " -H " + dead, 2, "AWA CRITICAL - n2 is offline"},
		"nobody":              {"-p 1", 2, "AWA CRITICAL - " + onlyAsked + "127.0.0.1:1 refuses connections |"},
		"help":                {"-h", 3, "Usage: check_awa [flags]\n"},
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

// onlyAsked comes before the only agent that was asked.
const onlyAsked = "no status: agent "

// TestProcess_timeout proves that the process ends by -t. The bound has room
// above only for a machine that is busy starting processes.
func TestProcess_timeout(t *testing.T) {
	addr, _ := silent(t)
	start := time.Now()
	cmd := command(t, "-t", "0.7", "-H", addr)
	out, err := cmd.Output()
	code := exitCode(t, err)
	took := time.Since(start)
	want := "AWA UNKNOWN - " + onlyAsked + addr + ": reply: no answer within 700ms | time=0."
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
			addr, came := silent(t)
			cmd := command(t, "-t", "60", "-H", addr)
			var out bytes.Buffer
			cmd.Stdout = &out
			testaid.NoError(t, cmd.Start())
			<-came
			testaid.NoError(t, cmd.Process.Signal(sig))
			code := exitCode(t, cmd.Wait())
			if want := "AWA UNKNOWN - stopped by a signal before the check ended\n"; code != 3 || out.String() != want {
				t.Errorf("exit code %d with %q, want 3 with %q", code, &out, want)
			}
		})
	}
}

// TestProcess_brokenPipe closes the reading end first: SIGPIPE must not end
// the process.
func TestProcess_brokenPipe(t *testing.T) {
	addr := serve(t, served{st: cluster(10)})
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
