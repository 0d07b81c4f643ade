package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// cost is the elapsed time and the processor time of one run.
type cost struct{ took, cpu time.Duration }

// costOf returns the cost of a process that has just ended.
func costOf(cmd *exec.Cmd, began time.Time) cost {
	return cost{took: time.Since(began), cpu: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}
}

// costs are several runs of the same work.
type costs []cost

func (all costs) medianTime() time.Duration {
	var times []time.Duration
	for _, c := range all {
		times = append(times, c.took)
	}
	return median(times)
}

func (all costs) meanCPU() time.Duration {
	var sum time.Duration
	for _, c := range all {
		sum += c.cpu
	}
	return sum / time.Duration(len(all))
}

// String returns the median time and the mean processor time.
func (all costs) String() string {
	return fmt.Sprintf("%.0f ms, %.1f ms", ms(all.medianTime()), ms(all.meanCPU()))
}

// threadsTime returns the processor time of a process's running threads. Unlike cpuTime, it is exact enough for a few
// milliseconds of work. Go's threads seldom end.
func threadsTime(pid int) (time.Duration, error) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	if err != nil || len(files) == 0 {
		return 0, fmt.Errorf("/proc/%d/task has no scheduler statistics", pid)
	}
	var total time.Duration
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil { // the thread has ended
			continue
		}
		var nanoseconds int64
		if _, err := fmt.Sscan(string(text), &nanoseconds); err != nil {
			return 0, fmt.Errorf("%s: %w", file, err)
		}
		total += time.Duration(nanoseconds)
	}
	return total, nil
}
