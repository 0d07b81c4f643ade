//go:build system

// Package inventory compares the import of inventories with what Ansible reads from them, and runs the filters that
// convert the files of other monitors.
package inventory

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
