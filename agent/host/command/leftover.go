package command

import (
	"bytes"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Linux hands out process ids in order, so a run's processes have ids between that of its program and the newest one. A
// server can have tens of thousands of others. All are searched only if the ids may have come full circle.
const (
	longestShortRun = 5 * time.Second
	mostRecentIDs   = 1000
)

// killGroup kills a run's process group, and any process that left the group but still has mark in its environment.
func killGroup(group int, mark string, began time.Time) {
	for range 10 { // repeat, because a process may fork before it is killed
		err := syscall.Kill(-group, syscall.SIGKILL)
		found := err == nil
		for _, pid := range possibleChildren(group, newestProcess(), time.Since(began)) {
			environ, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ") // fails for other users' processes
			if !bytes.Contains(environ, []byte(mark)) {
				continue
			}
			if err := syscall.Kill(pid, syscall.SIGKILL); err == nil {
				found = true
			}
		}
		if !found {
			return
		}
	}
}

// possibleChildren returns the ids that the descendants of a process of the given age can have.
func possibleChildren(pid, newest int, age time.Duration) (ids []int) {
	if age > longestShortRun || newest < pid || newest > pid+mostRecentIDs {
		return allProcesses()
	}
	for id := pid + 1; id <= newest; id++ {
		ids = append(ids, id)
	}
	return ids
}

// newestProcess returns the process id that was last handed out, or 0 if that is unknown.
func newestProcess() int {
	text, _ := os.ReadFile("/proc/sys/kernel/ns_last_pid")
	id, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return id
}

// allProcesses returns the ids of all processes, or none without Linux's /proc.
func allProcesses() (ids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if id, err := strconv.Atoi(entry.Name()); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
