// Package terminal tests questions on a terminal, the completions of the shells and the man pages.
package terminal

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
