//go:build system

// Package screens tests what people look at: the web page in browsers, and check_awa --watch in tmux.
package screens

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
)

// Short names for the shared helpers.
var (
	awaitText  = rig.AwaitText
	bodyOf     = rig.BodyOf
	client     = rig.Client
	exactly    = rig.Exactly
	fileText   = rig.FileText
	must       = rig.Must
	newAgent   = rig.NewAgent
	newCluster = rig.NewCluster
	wantText   = rig.WantText
	write      = rig.Write
)
