package test

import (
	"fmt"
	"io"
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

// agent is an awa-agent process, with helpers to run commands against it.
type agent struct {
	*program.Agent
	t   *testing.T
	key string // the key file for commands, "" for none
}

func newAgent(t *testing.T, name string, args ...string) *agent {
	t.Helper()
	return &agent{Agent: program.NewAgent(t, name, args...), t: t}
}

// startAlone starts the only agent of a cluster, a1.
func startAlone(t *testing.T, args ...string) *agent {
	t.Helper()
	return newCluster(t, 1, args...).agents[0]
}

// runLine runs a command line. The line can start with variables and contain double-quoted arguments.
func runLine(t *testing.T, dir, line string, env ...string) program.Result {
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

// run runs a command line in the agent's directory, directed at this agent.
func (a *agent) run(line string) program.Result {
	a.t.Helper()
	return runLine(a.t, a.Dir, line, "AWA_AGENT="+a.Addr(), "AWA_KEY_FILE="+a.key, "LC_ALL=C.UTF-8", "TZ=UTC", "COLUMNS=80")
}

// read returns a command line's output followed by "exit N". Given a URL path, it returns that page from
// the --web port.
func (a *agent) read(line string) string {
	a.t.Helper()
	if line[0] == '/' {
		return readPage(a.web() + line)
	}
	r := a.run(line)
	return fmt.Sprintf("%s%sexit %d", r.Out, r.Errors, r.Code)
}

// wantOutput calls read once, and fails the test unless the output matches the patterns.
func (a *agent) wantOutput(line string, patterns ...string) {
	a.t.Helper()
	if err := mismatch(a.read(line), patterns...); err != nil {
		a.t.Fatalf("%s: %v", line, err)
	}
}

// mustRun runs an awa-agent command, which must succeed.
func (a *agent) mustRun(command string, patterns ...string) {
	a.t.Helper()
	a.wantOutput("awa-agent "+command, append(patterns, "exit 0$")...)
}

// awaitOutput calls read until the output matches the patterns.
func (a *agent) awaitOutput(line string, patterns ...string) {
	a.t.Helper()
	awaitText(a.t, func() string { return a.read(line) }, patterns...)
}

// awaitLog waits until the agent's log contains text.
func (a *agent) awaitLog(text string) {
	a.t.Helper()
	awaitText(a.t, a.Log.String, regexp.QuoteMeta(text))
}

// awaitLogLine waits for the first log line with the given message, and returns it.
func (a *agent) awaitLogLine(msg string) program.LogLine {
	a.t.Helper()
	line := a.Log.Wait(a.t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == msg }, a.Ended)
	if line.Msg == "" {
		a.t.Fatalf("agent %s ended without %q", a.Name, msg)
	}
	return line
}

// awaitListening waits until a spawned agent listens.
func (a *agent) awaitListening() { a.SetAddr(a.awaitLogLine("listening").Addr) }

// mustTerminate sends SIGTERM and expects a clean exit.
func (a *agent) mustTerminate() {
	a.t.Helper()
	if code := a.Stop(syscall.SIGTERM); code != 0 {
		a.t.Errorf("exit code %d", code)
	}
}

// setConfig writes the agent's configuration.
func (a *agent) setConfig(text string) { write(a.t, filepath.Join(a.Dir, "cluster_info.json"), text) }

// web returns the URL of the --web port.
func (a *agent) web() string { return "http://" + a.awaitLogLine("web port open").Addr }

// get asks the agent over plain HTTP.
func (a *agent) get(path string) ([]byte, error) {
	return bodyOf(client.Get("http://" + a.Addr() + path))
}

// client sends one-off requests with a 5 s timeout.
var client = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// bodyOf reads a response body. For any status but 2xx, it returns an error with the status code and the body.
func bodyOf(resp *http.Response, err error) ([]byte, error) {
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

// readPage returns the page at a URL, or the error.
func readPage(address string) string {
	b, err := bodyOf(client.Get(address))
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// mismatch returns an error unless text matches all the regular expressions. A pattern that starts with ! must
// not match.
func mismatch(text string, patterns ...string) error {
	for _, pattern := range patterns {
		if expr, not := strings.CutPrefix(pattern, "!"); regexp.MustCompile(expr).MatchString(text) == not {
			return fmt.Errorf("want %q in\n%s", pattern, text)
		}
	}
	return nil
}

// exactly returns a pattern that matches only text.
func exactly(text string) string { return `\A` + regexp.QuoteMeta(text) + `\z` }

// awaitText calls read until its result matches the patterns, and returns that result.
func awaitText(t *testing.T, read func() string, patterns ...string) (text string) {
	t.Helper()
	testaid.Await(t, time.Minute, func() error {
		text = read()
		return mismatch(text, patterns...)
	})
	return text
}

func write(t *testing.T, path, text string) {
	t.Helper()
	testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	testaid.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

func fileText(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	testaid.NoError(t, err)
	return string(b)
}
