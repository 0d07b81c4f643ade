//go:build race

package watch_test

import (
	"runtime"
	"testing"
)

// TestMain uses one processor, because the race detector itself sometimes crashes in tests that have many timers on a
// simulated clock (go.dev/issue/78156). It finds races without parallelism too.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	m.Run()
}
