package main

import (
	"context"
	"sync"
	"time"
)

// background runs f in a goroutine, and then sends a function that returns its result. If f panics, that function
// panics instead, where check can recover: an unrecovered panic exits with 2, which means CRITICAL.
//
// Nothing waits for the goroutine, so done must have room. The process must exit in time, and exiting ends it.
func background[T any](done chan<- func() T, f func() T) {
	result := sync.OnceValue(f)
	go func() {
		defer func() {
			recover()
			done <- result
		}()
		result()
	}()
}

// within returns the result of f, or late if f still runs after the timeout or when ctx ends.
func within[T any](ctx context.Context, timeout time.Duration, late T, f func() T) T {
	done := make(chan func() T, 1)
	background(done, f)
	select {
	case result := <-done:
		return result()
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	if len(done) > 0 { // f ended just in time
		return (<-done)()
	}
	return late
}
