//go:build system

// Package install tests the ways to run the agent without a package: make install, containers and ordinary users.
package install

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

// Short names for the shared helpers.
var (
	asUser      = rig.AsUser
	awaitText   = rig.AwaitText
	bodyOf      = rig.BodyOf
	client      = rig.Client
	exactly     = rig.Exactly
	fileText    = rig.FileText
	install     = rig.Install
	mismatch    = rig.Mismatch
	must        = rig.Must
	newAgent    = rig.NewAgent
	newSite     = rig.NewSite
	outputOf    = rig.OutputOf
	ownHost     = rig.OwnHost
	startAlone  = rig.StartAlone
	startServer = rig.StartServer
	wantText    = rig.WantText
	write       = rig.Write
)
