//go:build system

package faults

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"are-we-alive/test/support/testaid"
)

// service is a real server program on a host of its own.
type service struct {
	host *host
	port string
	log  testaid.Log
	// syslogFile has the log as a syslog daemon writes it. Only sshd has one.
	syslogFile string
	signal     func(os.Signal) error
	kill       func() // kills the daemon, and waits until it is gone

	// login logs in from a host, as an administrator does.
	login func(from *host) error
	// complaints returns all that the daemon has logged or counted since its start, except successful logins.
	complaints func() []string
}

// start runs the daemon until the test ends, and waits until it logs that it is ready.
func (s *service) start(daemon *exec.Cmd, ready string) {
	t := s.host.t
	t.Helper()
	daemon.Stderr = &s.log
	testaid.NoError(t, daemon.Start())
	s.signal = daemon.Process.Signal
	s.kill = sync.OnceFunc(func() {
		daemon.Process.Kill() // fails if it has ended
		daemon.Wait()         // reports the signal
	})
	t.Cleanup(s.kill)
	testaid.Await(t, waitMost, func() error {
		if !strings.Contains(s.log.String(), ready) {
			return fmt.Errorf("the daemon on %s is not ready:\n%s", s.host.name, s.log.String())
		}
		return nil
	})
}

// linesAfter returns the lines of the log that follow the first one with a text.
func (s *service) linesAfter(text string) []string {
	_, rest, _ := strings.Cut(s.log.String(), text)
	lines := strings.FieldsFunc(rest, func(r rune) bool { return r == '\r' || r == '\n' })
	return lines[1:] // the first is the end of the line with the text
}

// run runs a program on the host, and returns its output. It is safe for any goroutine.
func (h *host) run(name string, args ...string) (string, error) {
	out, err := h.command(name, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s on %s: %w: %s", name, h.name, err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}

// mustRun is like run, but ends the test if the program fails.
func (h *host) mustRun(name string, args ...string) string {
	h.t.Helper()
	out, err := h.run(name, args...)
	testaid.NoError(h.t, err)
	return out
}

// etc returns the path of the file or directory that programs on the host see as /etc/name.
func (h *host) etc(name string) string { return filepath.Join(confDir, h.ns, name) }

// writeEtc replaces a file in /etc for the programs on the host only.
func (h *host) writeEtc(name, text string) {
	h.t.Helper()
	testaid.NoError(h.t, os.WriteFile(h.etc(name), []byte(text), 0o644))
}
