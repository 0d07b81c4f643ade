// Package documents runs the commands of the documents, follows their links and looks up the messages that they quote.
package documents

import (
	"flag"
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }

var update = flag.Bool("update", false, "write the sample outputs, the HTTP examples and the quoted alarms again")
