package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// A fatal error has a priority prefix in the journal, and none elsewhere.
func TestRun_journal(t *testing.T) {
	for name, journal := range map[string]bool{"the journal": true, "a file": false} {
		t.Run(name, func(t *testing.T) {
			f, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
			testaid.NoError(t, err)
			defer f.Close()
			info, err := f.Stat()
			testaid.NoError(t, err)
			stat := info.Sys().(*syscall.Stat_t)
			if journal {
				t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino))
			} else {
				t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino+1))
			}
			if code := run(context.Background(), []string{"run", "--config", "/nowhere"}, nil, io.Discard,
				f); code != exitUsage {
				t.Errorf("exit code %d", code)
			}
			text, err := os.ReadFile(f.Name())
			if err != nil || strings.HasPrefix(string(text), "<3>awa-agent: ") != journal || !strings.Contains(string(text),
				"awa-agent: ") {
				t.Errorf("it says (%v): %s", err, text)
			}
		})
	}
}
