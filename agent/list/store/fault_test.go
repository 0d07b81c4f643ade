package store

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// A page beyond the end of the file faults like one on a file system that has shut down.
func TestStore_unreadablePageIsAnError(t *testing.T) {
	path := filepath.Join(t.TempDir(), "awa.db")
	s, err := Open(path)
	noError(t, err)
	defer s.Close()
	noError(t, s.AppendEvents([]awa.Event{{At: time.Now(), Kind: awa.EventOnline}}, 10, time.Time{}))
	const metaPages = 2
	noError(t, os.Truncate(path, int64(metaPages*os.Getpagesize())))
	if _, err := s.Events(awa.EventQuery{}); !errors.Is(err, syscall.EIO) {
		t.Errorf("reading fails with %v, want an I/O error", err)
	}
}
