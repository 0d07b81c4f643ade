//go:build system

// Package events tests the events and notifications of real agents: about agents, other nodes and local checks.
package events

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
