package testaid

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
)

// bubbleTag is how a stack trace names a goroutine's bubble.
var bubbleTag = regexp.MustCompile(`synctest bubble \d+\]`)

// RaftFuture is the function that waits for a future of Raft. The library never completes the futures that are queued
// when it shuts down.
const RaftFuture = "github.com/hashicorp/raft.(*deferError).Error"

// InRaftBubble is like synctest.Test, but f may leave goroutines in RaftFuture. Any other that is left fails the test.
func InRaftBubble(t *testing.T, f func(*testing.T)) {
	var tag string
	defer func() {
		cause := recover()
		leftGoroutines := strings.Contains(fmt.Sprint(cause), "blocked goroutines remain")
		if cause != nil && !(leftGoroutines && awaitsOnlyFutures(tag)) {
			panic(cause)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		tag = string(bubbleTag.Find(debug.Stack()))
		f(t)
	})
}

// awaitsOnlyFutures reports whether all goroutines of a bubble wait for futures of Raft.
func awaitsOnlyFutures(tag string) bool {
	var stacks strings.Builder
	pprof.Lookup("goroutine").WriteTo(&stacks, 2)
	for stack := range strings.SplitSeq(stacks.String(), "\n\n") {
		if strings.Contains(stack, tag) && !strings.Contains(stack, RaftFuture) {
			return false
		}
	}
	return true
}
