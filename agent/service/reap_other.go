//go:build !linux

package service

// ReapDuring returns the result of work. Only on Linux does the agent run as process 1 and inherit orphans.
func ReapDuring(work func() int) int { return work() }
