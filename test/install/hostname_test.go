//go:build system

package install

import (
	"os/exec"
	"syscall"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestHostname boots a server that gets its name late, as cloud images do.
func TestHostname(t *testing.T) {
	if !rig.OwnHost(t) {
		return
	}
	a, b := rig.NewSite(t, "10.0.0", "n1")["n1"], rig.NewAgent(t, "n2")
	testaid.NoError(t, syscall.Mkfifo(b.Dir+"/named", 0o600))
	const name = "/proc/sys/kernel/hostname"
	b.Spawn(nil, func(cmd *exec.Cmd) {
		agent := program.Path("awa-agent") + " run --log-format json --data-dir data --key-file " + a.Key +
			" --listen 10.0.0.2 --join " + a.Addr()
		cmd.Path, cmd.Args = "/bin/sh", []string{"sh", "-c", "echo localhost >" + name + "; (read x <named; echo 10.0.0.2 >" +
			name + ") & exec " + agent}
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUTS
	})
	b.AwaitLogLine("waiting for this server to get a host name before joining")
	rig.Write(t, b.Dir+"/named", "\n")
	b.AwaitLogLine("registered")
}
