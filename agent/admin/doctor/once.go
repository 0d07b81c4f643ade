package doctor

import "sync"

// once is like sync.OnceValue, but its callers wait on a channel. The clock of testing/synctest stands still while a
// goroutine waits for a mutex, so a timeout in compute would never come.
func once[T any](compute func() T) func() T {
	value := sync.OnceValue(compute)
	turn := make(chan struct{}, 1)
	return func() T {
		turn <- struct{}{}
		defer func() { <-turn }()
		return value()
	}
}
