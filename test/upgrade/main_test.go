//go:build system

// Package upgrade fills data directories with the released programs and opens them
// with today's, and upgrades running clusters one agent after the other, while
// people edit and check_awa asks.
//
// It needs Go, tar and the repository's history, and goes to loopback only:
// `make upgrade-test`.
package upgrade

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) {
	// The agents mostly wait for each other, so more tests run at once than
	// there are cores. -parallel on the command line comes later and wins.
	if err := flag.Set("test.parallel", "8"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(program.Main(m))
}
