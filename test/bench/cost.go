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
	s, err := scheduledOf(pid)
	return s.cpu, err
}

// scheduled is what the scheduler has given the running threads of a process so far.
type scheduled struct {
	cpu   time.Duration
	turns int64 // on a processor
}

func scheduledOf(pid int) (total scheduled, err error) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	if err != nil || len(files) == 0 {
		return total, fmt.Errorf("/proc/%d/task has no scheduler statistics", pid)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil { // the thread has ended
			continue
		}
		var running, waiting, turns int64
		if _, err := fmt.Sscan(string(text), &running, &waiting, &turns); err != nil {
			return total, fmt.Errorf("%s: %w", file, err)
		}
		total.cpu += time.Duration(running)
		total.turns += turns
	}
	return total, nil
}
