// Package documents runs the commands of the documents, follows their links and looks up the messages that they quote.
package documents

import (
	"flag"
	"os"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

var update = flag.Bool("update", false, "write the HTTP examples again")

type cluster = rig.Cluster

// Short names for the shared helpers.
var (
	constant   = rig.Constant
	documents  = rig.Documents
	fileText   = rig.FileText
	newAgent   = rig.NewAgent
	newCluster = rig.NewCluster
	tracked    = rig.Tracked
)
