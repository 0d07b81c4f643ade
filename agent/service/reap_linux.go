package service

import (
	"os"
	"os/signal"
	"runtime"
	"syscall"
)

// init keeps main on the process's first thread, which ReapDuring needs. Only an init function can do that.
func init() {
	if os.Getpid() == 1 {
		runtime.LockOSThread()
	}
}

// ReapDuring returns the result of work. In process 1, as in a container, it meanwhile collects the orphans that the
// kernel hands to that process, which would otherwise stay zombies. Only main can call it.
//
// Linux gives orphans to the first thread, while a child that we start belongs to the thread that started it. The first
// thread runs only this loop and waits only for its own children, so it never takes an exit status from os/exec.
func ReapDuring(work func() int) int {
	if os.Getpid() != 1 {
		return work()
	}
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	defer signal.Stop(ended)
	done := make(chan int)
	go func() { done <- work() }()
	for {
		reapOrphans() // before the first signal too, because zombies survive an exec
		select {
		case code := <-done:
			return code
		case <-ended:
		}
	}
}

// reapOrphans collects all children of the calling thread that have ended.
func reapOrphans() {
	for {
		pid, _ := syscall.Wait4(-1, nil, syscall.WNOHANG|syscall.WNOTHREAD, nil) // fails if there are no children
		if pid <= 0 {
			return
		}
	}
}
