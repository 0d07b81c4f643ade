package awatest

import (
	"sync"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// overloaded is the load per core at which clusters run one at a time. Agents starved of CPU lose their leader and
// report each other dead.
const overloaded = 6

// turns counts the clusters of each test in this process.
var turns = struct {
	mu    sync.Mutex
	tests map[testing.TB]int
}{tests: map[testing.TB]int{}}

// takeTurn waits until the test may start another cluster, and releases the turn when the test ends.
func takeTurn(t testing.TB) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for !tryTurn(t) {
		<-tick.C
	}
	t.Cleanup(func() {
		turns.mu.Lock()
		defer turns.mu.Unlock()
		if turns.tests[t]--; turns.tests[t] == 0 {
			delete(turns.tests, t)
		}
	})
}

func tryTurn(t testing.TB) bool {
	turns.mu.Lock()
	defer turns.mu.Unlock()
	if len(turns.tests) > 0 && turns.tests[t] == 0 && testaid.LoadPerCore() > overloaded {
		return false
	}
	turns.tests[t]++
	return true
}
