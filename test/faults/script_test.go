//go:build system

package faults

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"are-we-alive/test/support/testaid"
)

// roleScript makes this program run as an on_event script that posts its input to the given URL.
const roleScript = "script"

// postWithin is how long the script waits for the receiver.
const postWithin = 3 * time.Second

// runScript is that script.
func runScript(url string) int {
	client := http.Client{Timeout: postWithin}
	resp, err := client.Post(url, "application/json", os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	resp.Body.Close()
	return 0
}

// scriptFile returns the path of the script, which is the same for all agents.
func (c *cluster) scriptFile() string { return filepath.Join(c.dir, "post") }

// writeScript writes a script that posts to url, and returns its path.
func (c *cluster) writeScript(url string) string {
	c.t.Helper()
	self, err := os.Executable()
	testaid.NoError(c.t, err)
	// The argument lets killScripts recognize the process.
	text := fmt.Appendf(nil, "#!/bin/sh\n%s exec '%s' \"$0\"\n", childEnv(roleScript, url), self)
	testaid.NoError(c.t, testaid.WriteProgram(c.scriptFile(), text, 0o755))
	return c.scriptFile()
}

// killScripts kills the scripts that a dead agent has left on its host, as systemd does.
func (a *agent) killScripts() {
	a.c.t.Helper()
	script := a.c.scriptFile()
	if _, err := os.Stat(script); err != nil {
		return
	}
	testaid.Await(a.c.t, waitMost, func() error {
		pids, err := processes(a.host.ns)
		for _, pid := range pids {
			args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // empty if it has just ended
			if strings.Contains(string(args), script) {
				syscall.Kill(pid, syscall.SIGKILL) // fails if it has just ended
				err = fmt.Errorf("the script still runs on %s", a.host.name)
			}
		}
		return err
	})
}
