//go:build system

// Package install tests the ways to run the agent without a package: make install, containers and ordinary users.
package install

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
