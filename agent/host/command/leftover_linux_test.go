package command

import (
	"os"
	"slices"
	"testing"
	"time"
)

func TestPossibleChildren(t *testing.T) {
	const pid = 5_000_000 // more than any real one
	if got := possibleChildren(pid, pid+2, time.Second); !slices.Equal(got, []int{pid + 1, pid + 2}) {
		t.Errorf("after a short run, got %v", got)
	}
	for name, got := range map[string][]int{
		"a long run":               possibleChildren(pid, pid+2, time.Minute),
		"the ids have begun again": possibleChildren(pid, 300, time.Second),
		"the newest is unknown":    possibleChildren(pid, 0, time.Second),
		"many new processes":       possibleChildren(pid, pid+mostRecentIDs+1, time.Second),
	} {
		if !slices.Contains(got, os.Getpid()) {
			t.Errorf("%s: not all processes are searched", name)
		}
	}
}
