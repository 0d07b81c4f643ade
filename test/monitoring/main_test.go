//go:build system

// Package monitoring tests the outputs, handlers and examples with real monitoring systems and mail servers.
package monitoring

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
