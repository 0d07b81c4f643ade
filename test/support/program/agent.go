package program

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// Agent is an awa-agent process with a data directory. A test can restart it any number of times.
type Agent struct {
	Name string
	Dir  string   // holds the data directory; the process runs in it
	Args []string // extra arguments for run
	Env  []string // added to the test's environment, minus its AWA_…
	Log  *Log     // the log of the latest start
	// Ended is closed when the newest process has ended.
	Ended chan struct{}
	// Errors lists the texts allowed in ERROR lines. Any other ERROR line fails the test.
	Errors []string
	// Change, if not nil, modifies the command before every start.
	Change func(*exec.Cmd)

	t   testing.TB
	at  atomic.Pointer[string] // host:port of the newest start
	cmd *exec.Cmd
}

// NewAgent prepares an agent with extra arguments for run. It is killed when the test ends.
func NewAgent(t testing.TB, name string, args ...string) *Agent {
	t.Helper()
	a := &Agent{t: t, Name: name, Dir: t.TempDir(), Args: args}
	// An empty configuration keeps the agent from reading this machine's.
	if err := os.WriteFile(filepath.Join(a.Dir, "cluster_info.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		a.Kill()
		if a.Log != nil {
			a.Log.check(t, a)
		}
	})
	return a
}

// NewKey makes a cluster key and returns its file.
func NewKey(t testing.TB) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "cluster.key")
	if r := Run(t, "awa-agent", "key", "new", file); r.Code != 0 {
		t.Fatalf("key new: %d %s%s", r.Code, r.Out, r.Errors)
	}
	return file
}

// Check asks this agent with check_awa; keys is the key file, "" for none.
func (a *Agent) Check(keys string, args ...string) Result {
	a.t.Helper()
	return Run(a.t, "check_awa", append([]string{"-H", a.Addr(), "-k", keys}, args...)...)
}

// Addr is where the agent listens, or listened last: host:port.
func (a *Agent) Addr() string { return *a.at.Load() }

// SetAddr sets the address of the next start.
func (a *Agent) SetAddr(addr string) { a.at.Store(&addr) }

// Data is the agent's data directory.
func (a *Agent) Data() string { return filepath.Join(a.Dir, "data") }

// PID is the process id of the newest start.
func (a *Agent) PID() int { return a.cmd.Process.Pid }

// Start starts the agent and waits until it listens. It reuses the previous port unless that is
// taken.
func (a *Agent) Start() {
	a.t.Helper()
	var listen string
	if at := a.at.Load(); at != nil {
		listen = *at
	} else {
		listen = testaid.FreeAddr(a.t)
	}
	if a.Launch(listen) {
		return
	}
	if !strings.Contains(a.Log.String(), PortTaken) || !a.Launch("127.0.0.1:0") {
		a.t.Fatalf("agent %s exited before it started listening:\n%s", a.Name, a.Log)
	}
}

// PortTaken is the message that an agent logs while it waits for its port.
const PortTaken = "the agent's port is taken, trying again"

// Launch starts the process and reports whether it began listening.
func (a *Agent) Launch(listen string) bool {
	a.t.Helper()
	args := []string{"run", "--my-name", a.Name, "--my-host", "127.0.0.1", "--listen", listen, "--data-dir", a.Data(),
		"--watch", "200ms", "--log-format", "json"}
	a.Spawn(append(args, a.Args...), a.Change)
	line := a.Log.Wait(a.t, 30*time.Second, func(l LogLine) bool { return l.Msg == "listening" || l.Msg == PortTaken }, a.Ended)
	if line.Addr == "" {
		a.Kill()
		return false
	}
	a.at.Store(&line.Addr)
	return true
}

// Spawn starts awa-agent with the given arguments. If change is not nil, it modifies the command
// first.
func (a *Agent) Spawn(args []string, change func(*exec.Cmd)) {
	a.t.Helper()
	cmd := exec.Command(Path("awa-agent"), args...)
	cmd.Dir = a.Dir
	cmd.Env = Environment(a.Env...)
	a.Log = &Log{}
	cmd.Stderr = a.Log
	// Kill the process when the test process dies, for whatever reason.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if change != nil {
		change(cmd)
	}
	a.StartCommand(cmd)
}

// StartCommand starts cmd as the agent's process. Unlike Spawn, it leaves the log to the caller.
func (a *Agent) StartCommand(cmd *exec.Cmd) {
	a.t.Helper()
	if err := cmd.Start(); err != nil {
		a.t.Fatal(err)
	}
	ended := make(chan struct{})
	a.cmd, a.Ended = cmd, ended
	go func() {
		cmd.Wait() // the exit code is in cmd.ProcessState
		close(ended)
	}()
}

// Alive reports whether the process runs.
func (a *Agent) Alive() bool {
	if a.cmd == nil {
		return false
	}
	select {
	case <-a.Ended:
		return false
	default:
		return true
	}
}

// Signal sends a signal to the process.
func (a *Agent) Signal(sig syscall.Signal) {
	a.t.Helper()
	if err := a.cmd.Process.Signal(sig); err != nil {
		a.t.Fatalf("%v to agent %s: %v", sig, a.Name, err)
	}
}

// Kill kills the process and waits until it is gone.
func (a *Agent) Kill() {
	if a.Alive() {
		a.cmd.Process.Kill() // fails when it has just ended
	}
	if a.cmd != nil {
		<-a.Ended
	}
}

// Stop sends a signal and returns the exit code. An agent promises to end within three seconds.
func (a *Agent) Stop(sig syscall.Signal) int {
	a.t.Helper()
	a.Signal(sig)
	return a.Wait(4 * time.Second)
}

// Wait waits for the process to exit and returns its exit code, or -1 if a signal killed it. It
// fails the test on timeout.
func (a *Agent) Wait(most time.Duration) int {
	a.t.Helper()
	select {
	case <-a.Ended:
		return a.cmd.ProcessState.ExitCode()
	case <-time.After(testaid.Stretch(most)):
		a.t.Fatalf("agent %s has not ended after %v:\n%s", a.Name, most, a.Log)
		return -1
	}
}

// Port is the port of the agent's address.
func (a *Agent) Port() string {
	_, port, err := net.SplitHostPort(a.Addr())
	if err != nil {
		a.t.Fatal(err)
	}
	return port
}

// LogLine is a line of the agent's log in JSON.
type LogLine struct {
	Time                          time.Time
	Level, Msg, Addr, Text, Error string
}

// Log is a log whose lines are JSON.
type Log struct{ testaid.Log }

// Wait returns the first line that match accepts, or the zero line if the process exits first. It
// fails the test on timeout.
func (l *Log) Wait(t testing.TB, most time.Duration, match func(LogLine) bool, ended <-chan struct{}) LogLine {
	t.Helper()
	over := time.After(testaid.Stretch(most))
	for last := false; ; {
		text, more := l.Read()
		for line := range strings.Lines(text) {
			var found LogLine
			if json.Unmarshal([]byte(line), &found) == nil && match(found) {
				return found
			}
		}
		if last {
			return LogLine{}
		}
		select {
		case <-more:
		case <-ended:
			last = true
		case <-over:
			t.Fatalf("the line has not come after %v:\n%s", most, l)
		}
	}
}

// check fails the test if the log contains anything forbidden.
func (l *Log) check(t testing.TB, a *Agent) {
	text := l.String()
	for line := range strings.Lines(text) {
		bad := strings.Contains(line, "panic") || strings.Contains(line, "fatal error") ||
			strings.Contains(line, `"level":"ERROR"`)
		for _, expected := range a.Errors {
			bad = bad && !strings.Contains(line, expected)
		}
		if bad {
			t.Errorf("the log of agent %s holds %s", a.Name, line)
		}
	}
	if t.Failed() {
		t.Logf("the end of the log of agent %s:\n%s", a.Name, text[max(0, len(text)-4000):])
	}
}
