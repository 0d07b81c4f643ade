//go:build !linux

package cli

// reapDuring returns the result of work. Only on Linux does the agent run as process 1 and inherit orphans.
func reapDuring(work func() int) int { return work() }
