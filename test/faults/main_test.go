//go:build system

// Package faults runs real agents on separate hosts, which are network namespaces on one bridge. It
// injects realistic failures, and compares check_awa's answers and the notifications with what
// really happened.
//
// It needs root, and serf and iptables from Debian. Run it with `make fault-test`. It doesn't touch
// the machine's own network.
package faults

import (
	"fmt"
	"os"
	"testing"
	"time"

	"are-we-alive/test/support/program"
)

// Environment variables that configure the tests.
const (
	envSoak = "AWA_TEST_SOAK" // how long the soak lasts; default 2m
	// envChaos is how long the chaos lasts (default 4m). envSeed seeds its faults (default: a new
	// seed).
	envChaos = "AWA_TEST_CHAOS"
	envSeed  = "AWA_TEST_SEED"
	// envRounds is how often TestOldList makes a voter miss an edit. Default: once.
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

// envDuration returns the duration in an environment variable, or usual if it is unset.
func envDuration(t *testing.T, variable string, usual time.Duration) time.Duration {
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
