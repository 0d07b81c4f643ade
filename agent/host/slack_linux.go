package host

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A thread's timer slack is how late the kernel may end its sleep. See PR_SET_TIMERSLACK(2const).
const (
	kernelSlack  = 50 * time.Microsecond
	relaxedSlack = time.Millisecond
)

// RelaxTimers saves an idle process half of its context switches. Whenever a Go program wakes, a thread of the runtime
// polls every 20 µs until the program sleeps again. With more slack, it polls once. A packet still wakes the process at
// once.
//
// It leaves a slack that an administrator has set, as with systemd's TimerSlackNSec. It does nothing in a program that
// was built with cgo.
func RelaxTimers() {
	if timerSlack() == kernelSlack {
		syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(relaxedSlack), 0)
	}
}

// WithExactTimers calls start, so that a program that it starts doesn't inherit the effect of RelaxTimers.
func WithExactTimers(start func() error) error {
	runtime.LockOSThread() // a child gets the slack of the thread that starts it
	defer runtime.UnlockOSThread()
	if timerSlack() == relaxedSlack {
		setTimerSlack(kernelSlack)
		defer setTimerSlack(relaxedSlack)
	}
	return start()
}

// timerSlack returns the slack of the calling thread.
func timerSlack() time.Duration {
	slack, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0) // 0 if a sandbox forbids it
	return time.Duration(slack)
}

func setTimerSlack(slack time.Duration) { unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0) }
