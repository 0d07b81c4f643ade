package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestAccessRemedy_takesOnlyTheAgentsDirectory(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "awa.db")
	wantChown := func(when string, want bool) {
		t.Helper()
		if got := accessRemedy(path); strings.Contains(got, "chown") != want {
			t.Errorf("%s, the remedy is: %s", when, got)
		}
	}
	wantChown("without a database", false)
	testaid.NoError(t, os.WriteFile(path, nil, 0o600))
	wantChown("with a database", true)
	testaid.NoError(t, os.Mkdir(filepath.Join(dir, "postgresql"), 0o700))
	wantChown("beside another service", false)
}
