package probe

import (
	"context"
	"sync"
)

// callers wait for a probe that they share. Their prober's lock guards them.
type callers []func(Result)

// add has done called once: by release, or if ctx ends first and gaveUp has a result.
func (all *callers) add(ctx context.Context, done func(Result), gaveUp func() (r Result, ok bool)) {
	var once sync.Once
	stop := context.AfterFunc(ctx, func() {
		if r, ok := gaveUp(); ok {
			once.Do(func() { done(r) })
		}
	})
	*all = append(*all, func(r Result) {
		stop()
		once.Do(func() { done(r) })
	})
}

// release passes a result to all callers, from another goroutine.
func (all *callers) release(r Result) {
	if waiting := *all; len(waiting) > 0 {
		*all = nil
		go func() {
			for _, done := range waiting {
				done(r)
			}
		}()
	}
}
