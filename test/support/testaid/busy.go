package testaid

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// Stretch scales a timeout for a quiet machine by the current load.
func Stretch(d time.Duration) time.Duration { return time.Duration(float64(d) * LoadPerCore()) }

// LoadPerCore returns how many processes share each core of this machine, at least 1.
func LoadPerCore() float64 {
	load, _ := os.ReadFile("/proc/loadavg") // which only Linux has
	return loadPerCore(string(load), runtime.NumCPU())
}

// loadPerCore parses proc_loadavg(5). It uses the one-minute average and the number of runnable processes.
func loadPerCore(load string, cores int) float64 {
	var minute, five, fifteen, now float64
	fmt.Sscanf(load, "%f %f %f %f/", &minute, &five, &fifteen, &now)
	return max(1, minute/float64(cores), now/float64(cores))
}
