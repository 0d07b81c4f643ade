package system

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"are-we-alive/pkg/conf"
)

// LockHere marks this process as the agent of the working directory, until the result is closed. Unlike a pid file, the
// lock ends with its process, so that no advice names a pid that another program has got since.
func LockHere() (io.Closer, error) {
	file, err := os.OpenFile(conf.HereLockFile, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	err = syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK})
	if err == nil {
		return file, nil
	}
	file.Close()
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return nil, errors.New("the agent of this directory is already running")
	}
	return nil, fmt.Errorf("lock %s: %w", conf.HereLockFile, err)
}

// HerePID returns the process id of the agent of the working directory, or 0 if it doesn't run on this server. The agent
// itself must not call it, because closing the file would release its lock.
func HerePID() int {
	file, err := os.Open(conf.HereLockFile)
	if err != nil {
		return 0
	}
	defer file.Close()
	lock := syscall.Flock_t{Type: syscall.F_WRLCK}
	if syscall.FcntlFlock(file.Fd(), syscall.F_GETLK, &lock) != nil || lock.Type == syscall.F_UNLCK {
		return 0
	}
	return max(0, int(lock.Pid)) // negative for a process on another NFS client
}

// Verb is something to do with an agent. Its value is the verb of systemctl, if there is one.
type Verb string

// The verbs.
const (
	Start   Verb = "start"
	Stop    Verb = "stop"
	Restart Verb = "restart"
	Reload  Verb = "reload"
	ShowLog Verb = "log"
	Remove  Verb = "remove"
)

// HereCommand returns the command that does verb with the agent of the working directory. An agent that isn't running
// needs a start in place of a restart or a reload, and the command that stops it is "".
func HereCommand(verb Verb) string {
	pid := HerePID()
	switch {
	case verb == ShowLog:
		return conf.ShowHereLog
	case verb == Remove:
		return conf.RemoveHere
	case verb == Stop && pid == 0:
		return ""
	case verb == Start || pid == 0:
		return conf.StartHere()
	case verb == Stop:
		return fmt.Sprint("kill ", pid)
	case verb == Reload:
		return fmt.Sprint("kill -HUP ", pid)
	}
	return RestartHere(pid)
}

// RestartHere returns the command that restarts the agent of the working directory, whose process is pid.
func RestartHere(pid int) string { return fmt.Sprintf("kill %d && %s", pid, conf.StartHere()) }
