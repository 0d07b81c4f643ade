package daemon_test

import (
	"os"
	"testing"

	"are-we-alive/test/support/awatest"
)

func TestMain(m *testing.M) { os.Exit(awatest.Main(m)) }
