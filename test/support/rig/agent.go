package rig

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// Agent is an awa-agent process, with helpers to run commands against it.
type Agent struct {
	*program.Agent
	T   *testing.T
	Key string // the key file for commands, "" for none
}

// NewAgent prepares an agent, with extra arguments for run.
func NewAgent(t *testing.T, name string, args ...string) *Agent {
	t.Helper()
	return &Agent{Agent: program.NewAgent(t, name, args...), T: t}
}

// StartAlone starts the only agent of a cluster, a1.
func StartAlone(t *testing.T, args ...string) *Agent {
	t.Helper()
	return NewCluster(t, 1, args...).Agents[0]
}

// RunLine runs a command line. The line can start with variables and contain double-quoted arguments.
func RunLine(t *testing.T, dir, line string, env ...string) program.Result {
	t.Helper()
	var args []string
	for _, word := range regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(line, -1) {
		if args == nil && strings.Contains(word, "=") {
			env = append(env, word)
		} else {
			args = append(args, strings.Trim(word, `"`))
		}
	}
	return program.RunIn(t, dir, env, args[0], args[1:]...)
}

// Run runs a command line in the agent's directory, directed at this agent.
func (a *Agent) Run(line string) program.Result {
	a.T.Helper()
	return RunLine(a.T, a.Dir, line, "AWA_AGENT="+a.Addr(), "AWA_KEY_FILE="+a.Key, "LC_ALL=C.UTF-8", "TZ=UTC", "COLUMNS=80")
}

// Read returns a command line's output followed by "exit N". Given a URL path, it returns that page from
// the --web port.
func (a *Agent) Read(line string) string {
	a.T.Helper()
	if line[0] == '/' {
		return ReadPage(a.Web() + line)
	}
	r := a.Run(line)
	return fmt.Sprintf("%s%sexit %d", r.Out, r.Errors, r.Code)
}

// WantOutput calls Read once, and fails the test unless the output matches the patterns.
func (a *Agent) WantOutput(line string, patterns ...string) {
	a.T.Helper()
	if err := Mismatch(a.Read(line), patterns...); err != nil {
		a.T.Fatalf("%s: %v", line, err)
	}
}

// MustRun runs an awa-agent command, which must succeed.
func (a *Agent) MustRun(command string, patterns ...string) {
	a.T.Helper()
	a.WantOutput("awa-agent "+command, append(patterns, "exit 0$")...)
}

// AwaitOutput calls Read until the output matches the patterns.
func (a *Agent) AwaitOutput(line string, patterns ...string) {
	a.T.Helper()
	AwaitText(a.T, func() string { return a.Read(line) }, patterns...)
}

// AwaitLog waits until the agent's log contains text.
func (a *Agent) AwaitLog(text string) {
	a.T.Helper()
	AwaitText(a.T, a.Log.String, regexp.QuoteMeta(text))
}

// AwaitLogLine waits for the first log line with the given message, and returns it.
func (a *Agent) AwaitLogLine(msg string) program.LogLine {
	a.T.Helper()
	line := a.Log.Wait(a.T, 30*time.Second, func(l program.LogLine) bool { return l.Msg == msg }, a.Ended)
	if line.Msg == "" {
		a.T.Fatalf("agent %s ended without %q", a.Name, msg)
	}
	return line
}

// AwaitListening waits until a spawned agent listens.
func (a *Agent) AwaitListening() { a.SetAddr(a.AwaitLogLine("listening").Addr) }

// MustTerminate sends SIGTERM and expects a clean exit.
func (a *Agent) MustTerminate() {
	a.T.Helper()
	if code := a.Stop(syscall.SIGTERM); code != 0 {
		a.T.Errorf("exit code %d", code)
	}
}

// SetConfig writes the agent's configuration.
func (a *Agent) SetConfig(text string) { Write(a.T, filepath.Join(a.Dir, "cluster_info.json"), text) }

// Web returns the URL of the --web port.
func (a *Agent) Web() string { return "http://" + a.AwaitLogLine("web port open").Addr }

// Get asks the agent over plain HTTP.
func (a *Agent) Get(path string) ([]byte, error) {
	return BodyOf(Client.Get("http://" + a.Addr() + path))
}

// Client sends one-off requests with a 5 s timeout.
var Client = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// BodyOf reads a response body. For any status but 2xx, it returns an error with the status code and the body.
func BodyOf(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%d %s", resp.StatusCode, b)
	}
	return b, err
}

// ReadPage returns the page at a URL, or the error.
func ReadPage(address string) string {
	b, err := BodyOf(Client.Get(address))
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// Mismatch returns an error unless text matches all the regular expressions. A pattern that starts with ! must
// not match.
func Mismatch(text string, patterns ...string) error {
	for _, pattern := range patterns {
		if expr, not := strings.CutPrefix(pattern, "!"); regexp.MustCompile(expr).MatchString(text) == not {
			return fmt.Errorf("want %q in\n%s", pattern, text)
		}
	}
	return nil
}

// Exactly returns a pattern that matches only text.
func Exactly(text string) string { return `\A` + regexp.QuoteMeta(text) + `\z` }

// AwaitText calls read until its result matches the patterns, and returns that result.
func AwaitText(t *testing.T, read func() string, patterns ...string) (text string) {
	t.Helper()
	testaid.Await(t, time.Minute, func() error {
		text = read()
		return Mismatch(text, patterns...)
	})
	return text
}

// Write writes a private file, and creates its directory.
func Write(t *testing.T, path, text string) {
	t.Helper()
	testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	testaid.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// FileText returns the contents of a file.
func FileText(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	testaid.NoError(t, err)
	return string(b)
}

// FreePort returns a port that was free just now.
func FreePort(t *testing.T) string {
	t.Helper()
	_, port, err := net.SplitHostPort(testaid.FreeAddr(t))
	testaid.NoError(t, err)
	return port
}
