// Package terminal tests questions on a terminal, the completions of the shells and the man pages.
package terminal

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

type agent = rig.Agent

// Short names for the shared helpers.
var (
	awaitText  = rig.AwaitText
	newAgent   = rig.NewAgent
	startAlone = rig.StartAlone
	write      = rig.Write
)
