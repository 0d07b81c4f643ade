// Package test runs the programs whole, as users do: real processes on
// loopback, killed, stopped and started again, asked by real clients.
//
// What needs programs from Debian has the build tag system: `make
// system-test` installs them and runs it.
package test

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
