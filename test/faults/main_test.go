//go:build system

// Package faults runs real agents on separate hosts, which are network namespaces on one bridge. It
// injects realistic failures, and compares check_awa's answers and the notifications with what
// really happened.
//
// It needs root, and serf and iptables from Debian. Run it with `make fault-test`. It doesn't touch
// the machine's own network.
//
// The build tags chaos, quiet, loss and timing each add long tests, and the tag only leaves out the usual ones.
package faults

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// envSeed seeds the faults of the chaos. The default is a new seed.
const envSeed = "AWA_TEST_SEED"

var runFor = flag.Duration("duration", 2*time.Minute, "how long a soak, the chaos or a quiet time lasts")

// childEnv returns the environment variable that makes this program play a role instead of running tests.
func childEnv(role, value string) string { return testaid.EnvChild + "=" + role + ":" + value }

func TestMain(m *testing.M) {
	switch role, value, _ := strings.Cut(os.Getenv(testaid.EnvChild), ":"); role {
	case roleClock:
		os.Exit(runAhead(value, os.Args[1:]))
	case roleWriter:
		os.Exit(runWriter(value, os.Args[1:]))
	case roleScript:
		os.Exit(runScript(value))
	}
	os.Exit(runTests(m))
}

// runTests cleans up after earlier runs, and runs the tests.
func runTests(m *testing.M) int {
	if os.Geteuid() == 0 {
		held, err := lock()
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer held.Close()
		defer os.Remove(confDir) // fails when others have files there
	}
	return program.Main(m)
}
