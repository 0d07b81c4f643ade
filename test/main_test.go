// Package test runs the real programs as users do: processes on loopback are killed, stopped,
// restarted and queried by real clients.
//
// Tests that need Debian packages have the build tag "system". `make system-test` installs the
// packages and runs those tests.
package test

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
