//go:build system

// Package original tests the agent with the client and the server of the original program.
package original

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
