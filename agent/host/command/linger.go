package command

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// awaitGroup returns when no process of a killed process group runs any more.
// It polls, because a process can only wait for its own children.
func awaitGroup(group int) {
	pause := time.Millisecond
	for groupRuns(group) {
		time.Sleep(pause)
		pause = min(2*pause, 5*time.Second)
	}
}

// groupRuns reports whether a process group has a member that is not a zombie. Zombies don't count, because process 1
// of a container may never collect them. Without Linux's /proc it returns false.
func groupRuns(group int) bool {
	if syscall.Kill(-group, 0) == syscall.ESRCH {
		return false
	}
	for _, pid := range allProcesses() {
		b, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat") // fails if the process has ended
		stat := string(b)
		// The program's name is in parentheses, and is followed by the state, the parent and the group.
		fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
		if len(fields) > 2 && fields[0] != "Z" && fields[2] == strconv.Itoa(group) {
			return true
		}
	}
	return false
}
