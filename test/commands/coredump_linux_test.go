package commands

import (
	"fmt"
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestCoreDump_hasNoMemory(t *testing.T) {
	t.Parallel()
	a := program.NewAgent(t, "a1", "--first")
	a.Start()
	if b, err := os.ReadFile(fmt.Sprintf("/proc/%d/coredump_filter", a.PID())); string(b) != "00000000\n" {
		t.Errorf("the filter is %q, %v", b, err)
	}
}
