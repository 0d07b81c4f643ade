package command

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/agent/host"
	"are-we-alive/test/support/testaid"
)

func TestRun_keepsTheTimerSlackFromPrograms(t *testing.T) {
	ownSlack := func() time.Duration {
		slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
		testaid.NoError(t, err)
		return time.Duration(slack)
	}
	if ownSlack() != 50*time.Microsecond || hasCgo() {
		t.Skip("RelaxTimers does nothing here")
	}
	host.RelaxTimers()
	lines, err := Command{Args: []string{"/bin/cat", "/proc/self/timerslack_ns"}, Timeout: time.Minute}.Run(t.Context())
	if err != nil || !slices.Equal(lines, []string{"50000"}) {
		t.Errorf("the program has a slack of %v ns (%v), want 50000", lines, err)
	}
	if got := ownSlack(); got != time.Millisecond {
		t.Errorf("this process has a slack of %v, want 1ms", got)
	}
}

func hasCgo() bool {
	_, _, errno := syscall.AllThreadsSyscall(unix.SYS_GETPID, 0, 0, 0)
	return errno == syscall.ENOTSUP
}
