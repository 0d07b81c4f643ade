// Package commands runs the real programs as users do: processes on loopback are killed, stopped, restarted and
// queried by real clients.
package commands

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
