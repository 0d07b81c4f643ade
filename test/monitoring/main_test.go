//go:build system

// Package monitoring tests the outputs, handlers and examples with real monitoring systems and mail servers.
package monitoring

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
	server  = rig.Server
	site    = rig.Site
)

const (
	tableFacts = rig.TableFacts
	tableHead  = rig.TableHead
)

// Short names for the shared helpers.
var (
	asUser      = rig.AsUser
	awaitText   = rig.AwaitText
	bodyOf      = rig.BodyOf
	client      = rig.Client
	documents   = rig.Documents
	exactly     = rig.Exactly
	fileText    = rig.FileText
	freePort    = rig.FreePort
	install     = rig.Install
	mismatch    = rig.Mismatch
	must        = rig.Must
	newAgent    = rig.NewAgent
	newCluster  = rig.NewCluster
	newServer   = rig.NewServer
	newSite     = rig.NewSite
	outputOf    = rig.OutputOf
	ownFolder   = rig.OwnFolder
	ownHost     = rig.OwnHost
	readPage    = rig.ReadPage
	startAdvice = rig.StartAdvice
	startServer = rig.StartServer
	tableRow    = rig.TableRow
	wantText    = rig.WantText
	write       = rig.Write
)
