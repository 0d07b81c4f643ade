package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
)

// checkRoomFor returns an error if this process can't hold n agents. Each needs a port, a database, up
// to five sockets, and about 3 KB per listed node, including garbage.
func checkRoomFor(n int) error {
	files := uint64(7*n + 200)
	if openFiles() < files {
		return fmt.Errorf("%d agents need %d open files and %d are allowed: try again after ulimit -n %d, or with "+
			"-agents 10,100", n, files, openFiles(), files)
	}
	memory := 3 * n * n / 1000
	free := memAvailable()
	if free > 0 && free < memory {
		return fmt.Errorf("%d agents in one process need about %d MB of memory and %d are free: try with -agents 10,100",
			n, memory, free)
	}
	return nil
}

// openFiles returns the open-file limit.
func openFiles() uint64 {
	var limit syscall.Rlimit
	syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) // fails only for a wrong argument
	return limit.Cur
}

// memAvailable is how much memory can be used, in MB; 0 when it is not known.
func memAvailable() int {
	b, _ := os.ReadFile("/proc/meminfo") // absent elsewhere than on Linux
	for line := range strings.Lines(string(b)) {
		var kib int
		if n, _ := fmt.Sscanf(line, "MemAvailable: %d kB", &kib); n == 1 {
			return kib / 1000
		}
	}
	return 0
}
