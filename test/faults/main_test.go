//go:build system

// Package faults runs whole agents on hosts of their own, network namespaces
// on one bridge, breaks what breaks at three in the morning, and compares what
// check_awa says from another host, and the notifications that arrive, with the truth.
//
// It needs root, and serf and iptables from Debian: `make fault-test`. Nothing
// of the machine's own network is touched.
package faults

import (
	"fmt"
	"os"
	"testing"
	"time"

	"are-we-alive/test/support/program"
)

// What the tests are told by their environment.
const (
	envSoak = "AWA_TEST_SOAK" // how long the soak lasts, 2m when it is empty
	// envChaos is how long the chaos lasts, 4m when it is empty; envSeed is the seed
	// of its events, a new one when it is empty.
	envChaos = "AWA_TEST_CHAOS"
	envSeed  = "AWA_TEST_SEED"
	// envRounds is how often TestOldList has a voter miss an edit, once when it is empty.
	envRounds = "AWA_TEST_ROUNDS"
)

func TestMain(m *testing.M) {
	if ahead := os.Getenv(envClock); ahead != "" {
		os.Exit(runAhead(ahead, os.Args[1:]))
	}
	if name := os.Getenv(envWriter); name != "" {
		os.Exit(runWriter(name, os.Args[1:]))
	}
	if url := os.Getenv(envScript); url != "" {
		os.Exit(runScript(url))
	}
	os.Exit(runTests(m))
}

// runTests removes what an earlier run has left, and runs the tests.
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

// lasting is the time that an environment variable holds, or usual without it.
func lasting(t *testing.T, variable string, usual time.Duration) time.Duration {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return usual
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return d
}
