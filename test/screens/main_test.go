//go:build system

// Package screens tests what people look at: the web page in browsers, and check_awa --watch in tmux.
package screens

import (
	"os"
	"testing"

	"are-we-alive/test/support/program"
)

func TestMain(m *testing.M) { os.Exit(program.Main(m)) }
