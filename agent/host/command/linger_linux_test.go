package command

import (
	"os/exec"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestGroupRuns_ignoresZombies(t *testing.T) {
	cmd := exec.Command("sleep", "1000")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testaid.NoError(t, cmd.Start())
	defer cmd.Wait()
	if !groupRuns(cmd.Process.Pid) {
		t.Error("a sleeping process doesn't count")
	}
	testaid.NoError(t, cmd.Process.Kill())
	testaid.Eventually(t, "the zombie no longer counts", func() bool { return !groupRuns(cmd.Process.Pid) })
}
