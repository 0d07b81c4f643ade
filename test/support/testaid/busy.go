package testaid

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// Stretch returns how long something may take now that takes at most d on a quiet machine.
func Stretch(d time.Duration) time.Duration { return time.Duration(float64(d) * LoadPerCore()) }

// LoadPerCore is how many processes share each core of this machine, 1 at least.
func LoadPerCore() float64 {
	load, _ := os.ReadFile("/proc/loadavg") // which only Linux has
	return loadPerCore(string(load), runtime.NumCPU())
}

// loadPerCore reads what proc_loadavg(5) describes. The average of the last minute counts, and how many want to run
// right now.
func loadPerCore(load string, cores int) float64 {
	var minute, five, fifteen, now float64
	fmt.Sscanf(load, "%f %f %f %f/", &minute, &five, &fifteen, &now)
	return max(1, minute/float64(cores), now/float64(cores))
}
