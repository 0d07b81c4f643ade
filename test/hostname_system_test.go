//go:build system

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// TestHostname boots a server that gets its name late, as cloud images do.
func TestHostname(t *testing.T) {
	if !ownHost(t, []string{"192.0.2.1", "192.0.2.2"}) {
		return
	}
	key := filepath.Join(t.TempDir(), "cluster.key")
	if r := program.Run(t, "awa-agent", "key", "new", key); r.Code != 0 {
		t.Fatal(r)
	}
	a := newAgent(t, "n1", "--first", "--key-file", key, "--my-host", "192.0.2.1", "--listen", "192.0.2.1")
	a.Start()
	b := newAgent(t, "n2")
	t.Chdir(b.Dir)
	testaid.NoError(t, syscall.Mkfifo("named", 0o600))
	const name = "/proc/sys/kernel/hostname"
	b.Spawn(nil, func(cmd *exec.Cmd) {
		agent := program.Path("awa-agent") + " run --log-format json --data-dir data --key-file " + key +
			" --listen 192.0.2.2 --join " + a.Addr()
		cmd.Path, cmd.Args = "/bin/sh", []string{"sh", "-c", "echo localhost >" + name + "; (read x <named; echo 192.0.2.2 >" +
			name + ") & exec " + agent}
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUTS
	})
	says := func(text string) {
		t.Helper()
		if l := b.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == text }, b.Ended); l.Msg == "" {
			t.Fatalf("it ended with\n%s", b.Log)
		}
	}
	says("this server has no host name yet, and joins when it has one")
	testaid.NoError(t, os.WriteFile("named", []byte("\n"), 0o600))
	says("registered")
}
