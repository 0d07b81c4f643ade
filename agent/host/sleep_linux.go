package host

import (
	"time"

	"golang.org/x/sys/unix"
)

// Slept returns how long the computer has been suspended since its boot. Go's monotonic clock stops in that time.
func Slept() time.Duration {
	for {
		awake := readClock(unix.CLOCK_MONOTONIC)
		sinceBoot := readClock(unix.CLOCK_BOOTTIME)
		if readClock(unix.CLOCK_MONOTONIC)-awake < time.Second { // or else the process was stopped between the clocks
			return sinceBoot - awake
		}
	}
}

func readClock(id int32) time.Duration {
	var t unix.Timespec
	unix.ClockGettime(id, &t) // every kernel that Go supports has both clocks
	return time.Duration(t.Nano())
}
