package main

import (
	"bytes"
	"net"
	"os"
	"regexp"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// TestRun runs two parts, at sizes too small to be meaningful.
func TestRun(t *testing.T) {
	testaid.Slow(t)
	var out bytes.Buffer
	cfg := config{only: []string{"background", "plugin"}, agents: []int{3}, idle: 10 * time.Millisecond, pairs: 1,
		bin: os.Getenv(program.EnvBin), scratch: t.TempDir()}
	testaid.NoError(t, run(t.Context(), cfg, &out))
	for _, want := range []string{
		`machine: \d+ cores`, `kernel \d`,
		`\$ go run ./test/bench -only background\n`, `3 nodes, resident memory +\d+ MB\n`,
		`3 nodes, share of one core +\d+\.\d\d %   at most 0.50 % +(met|MISSED)\n`,
		`\$ go run ./test/bench -only plugin\n`,
		`check_awa / check_http +\d+\.\d\d   at most 1.00 +(met|MISSED)\n|SKIPPED: there is no \S+check_http`,
		`\n\d aims met, \d missed\n$`,
	} {
		if !regexp.MustCompile(want).Match(out.Bytes()) {
			t.Errorf("no %q in:\n%s", want, out.Bytes())
		}
	}
	left, err := os.ReadDir(cfg.scratch)
	testaid.NoError(t, err)
	if len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestRun_unknown_part(t *testing.T) {
	if err := run(t.Context(), config{only: []string{"edit"}}, &bytes.Buffer{}); err == nil {
		t.Error("it is taken")
	}
}

func TestHole(t *testing.T) {
	h, err := testaid.OpenHole()
	testaid.NoError(t, err)
	if err := h.Verify(); err != nil {
		t.Error(err)
	}
	h.Close()
	if h.Verify() == nil {
		t.Error("a closed port passes for a black hole")
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer ln.Close()
	if (&testaid.Hole{Addr: ln.Addr().(*net.TCPAddr)}).Verify() == nil {
		t.Error("an open port passes for a black hole")
	}
}

func TestPercentile(t *testing.T) {
	var samples []time.Duration
	for i := range 100 {
		samples = append(samples, time.Duration(99-i))
	}
	for p, want := range map[int]time.Duration{0: 0, 50: 50, 99: 99, 100: 99} {
		if got := percentile(samples, p); got != want {
			t.Errorf("%d %%: got %d, want %d", p, got, want)
		}
	}
	if got := median([]float64{3, 1, 2}); got != 2 {
		t.Errorf("median: got %v, want 2", got)
	}
	if got := median[float64](nil); got != 0 {
		t.Errorf("median of none: got %v", got)
	}
}

func TestProcessFigures(t *testing.T) {
	before, err := cpuTime(os.Getpid())
	testaid.NoError(t, err)
	for used := cpuUsed(t); cpuUsed(t)-used < 50*time.Millisecond; {
	}
	after, err := cpuTime(os.Getpid())
	testaid.NoError(t, err)
	d := after - before
	if d < 30*time.Millisecond || d > 5*time.Second {
		t.Errorf("50 ms of work are counted as %v", d)
	}
	mb, err := rss(os.Getpid())
	testaid.NoError(t, err)
	if mb < 1 || mb > 10_000 {
		t.Errorf("resident memory: %v MB", mb)
	}
}

// cpuUsed returns the processor time of this process, without reading /proc.
func cpuUsed(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	testaid.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
