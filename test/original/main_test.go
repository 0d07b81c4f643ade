//go:build system

// Package original tests the agent with the client and the server of the original program.
package original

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
	awaitText   = rig.AwaitText
	freePort    = rig.FreePort
	must        = rig.Must
	newCluster  = rig.NewCluster
	readPage    = rig.ReadPage
	startServer = rig.StartServer
	wantText    = rig.WantText
)
