package awatest

import (
	"sync"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// overloaded is how many processes share a core where clusters run one after the other: agents that get too little of it
// lose their leaders, and find each other dead.
const overloaded = 6

// turns are the tests of this process that have a cluster, and how many.
var turns = struct {
	mu    sync.Mutex
	tests map[testing.TB]int
}{tests: map[testing.TB]int{}}

// takeTurn waits until a test may have a cluster, or one more, and gives its turn back when the test ends.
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
