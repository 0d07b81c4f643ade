package host

import (
	"errors"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Ambient is a set of ambient capabilities, which a process passes on to every program that it starts. See
// capabilities(7).
type Ambient []uintptr

// ClearAmbient keeps the capabilities of this process from the programs that it starts. The process can still use them.
// It returns the set that it found. It fails in a program that was built with cgo, unless the set is empty.
func ClearAmbient() (Ambient, error) {
	found := readAmbient()
	if len(found) == 0 {
		return nil, nil
	}
	// Each thread has its own set, and any thread can start a program.
	_, _, errno := syscall.AllThreadsSyscall6(unix.SYS_PRCTL, unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0, 0)
	switch errno {
	case 0:
		return found, nil
	case syscall.ENOTSUP:
		return found, errors.New("the program was built with cgo: build it with CGO_ENABLED=0")
	}
	return found, os.NewSyscallError("prctl", errno)
}

func readAmbient() Ambient {
	var found Ambient
	for capability := uintptr(0); ; capability++ {
		isSet, err := unix.PrctlRetInt(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_IS_SET, capability, 0, 0)
		if err != nil { // past the kernel's last capability
			return found
		}
		if isSet == 1 {
			found = append(found, capability)
		}
	}
}

// Exec is like syscall.Exec, but the new program gets the capabilities in a. If it fails, the process should exit.
func (a Ambient) Exec(path string, args, env []string) error {
	runtime.LockOSThread() // never unlocked, so that no other goroutine starts a program from this thread
	for _, capability := range a {
		if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_RAISE, capability, 0, 0); err != nil {
			return os.NewSyscallError("prctl", err)
		}
	}
	return syscall.Exec(path, args, env)
}

// PassNetRaw gives CAP_NET_RAW to the program that is started with attr, and to its children. It does nothing unless
// this process has the capability and may pass it on, which remains true after ClearAmbient.
func PassNetRaw(attr *syscall.SysProcAttr) {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData // capabilities 0 to 31, and 32 to 63
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return
	}
	passable := sets[0].Permitted & sets[0].Inheritable
	if passable&(1<<unix.CAP_NET_RAW) != 0 {
		attr.AmbientCaps = []uintptr{unix.CAP_NET_RAW}
	}
}
