//go:build system

// Package events tests the events and notifications of real agents: about agents, other nodes and local checks.
package events

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

type (
	agent   = rig.Agent
	cluster = rig.Cluster
	status  = rig.Status
)

// Short names for the shared helpers.
var (
	awaitText  = rig.AwaitText
	exactly    = rig.Exactly
	fileText   = rig.FileText
	freePort   = rig.FreePort
	mismatch   = rig.Mismatch
	newCluster = rig.NewCluster
	startAlone = rig.StartAlone
	write      = rig.Write
)
