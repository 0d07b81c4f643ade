package daemon_test

import (
	"os"
	"testing"

	"are-we-alive/pkg/awatest"
)

func TestMain(m *testing.M) { os.Exit(awatest.Main(m)) }
