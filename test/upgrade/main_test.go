//go:build system

// Package upgrade fills data directories with earlier builds, stops all their agents, and opens the data with today's
// programs. Only the last release also runs beside them: in a rolling upgrade under concurrent edits and checks, and as
// a client.
//
// It needs Go, tar and the repository's history, and uses only loopback. TestScript_survivor also needs root and ip(8),
// for a network namespace. Run it with `make upgrade-test`.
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
