package causes

import (
	"fmt"
	"runtime"
	"sync"
	"testing"
)

// attempt is a testing.TB that collects its errors, so that a failure can be retried. On a busy machine, the ping of
// a healthy agent can time out, and the outputs then correctly report something else.
type attempt struct {
	testing.TB
	errors []string
}

// try runs f, and returns the errors that it reported.
func try(t *testing.T, f func(testing.TB)) []string {
	a := &attempt{TB: t}
	var running sync.WaitGroup
	running.Go(func() { f(a) }) // Fatalf ends this goroutine
	running.Wait()
	return a.errors
}

func (a *attempt) Errorf(format string, args ...any) {
	a.errors = append(a.errors, fmt.Sprintf(format, args...))
}

func (a *attempt) Fatalf(format string, args ...any) {
	a.Errorf(format, args...)
	runtime.Goexit()
}

func (a *attempt) Fatal(args ...any) { a.Fatalf("%s", fmt.Sprint(args...)) }
