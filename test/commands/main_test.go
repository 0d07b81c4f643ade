// Package commands runs the real programs as users do: processes on loopback are killed, stopped, restarted and
// queried by real clients.
package commands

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
)

const (
	tableFacts = rig.TableFacts
	tableHead  = rig.TableHead
)

// Short names for the shared helpers.
var (
	awaitText   = rig.AwaitText
	bodyOf      = rig.BodyOf
	client      = rig.Client
	exactly     = rig.Exactly
	fileText    = rig.FileText
	freePort    = rig.FreePort
	mismatch    = rig.Mismatch
	newAgent    = rig.NewAgent
	newCluster  = rig.NewCluster
	newServer   = rig.NewServer
	readPage    = rig.ReadPage
	runLine     = rig.RunLine
	startAdvice = rig.StartAdvice
	startAlone  = rig.StartAlone
	tableRow    = rig.TableRow
	write       = rig.Write
)
