package store

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// A page beyond the end of the file faults like one on a dead disk that has left the page cache.
func TestStore_unreadablePageIsAnError(t *testing.T) {
	for name, pagesLeft := range map[string]int{"no meta page": 0, "one meta page": 1, "only the meta pages": 2} {
		t.Run(name, func(t *testing.T) {
			s := newInitialized(t)
			events := []awa.Event{{At: time.Now(), Kind: awa.EventOnline}}
			noError(t, s.AppendEvents(events, 10, time.Time{}))
			whole, err := os.ReadFile(s.path)
			noError(t, err)
			noError(t, os.Truncate(s.path, int64(pagesLeft*os.Getpagesize())))

			if _, err := s.Events(awa.EventQuery{}); !errors.Is(err, syscall.EIO) {
				t.Errorf("reading fails with %v, want an I/O error", err)
			}
			if err := s.AppendEvents(events, 10, time.Time{}); !errors.Is(err, syscall.EIO) {
				t.Errorf("writing fails with %v, want an I/O error", err)
			}
			equal(t, "WriteFailed", s.WriteFailed(), true)
			s.release()
			s.keepSpare()

			noError(t, os.WriteFile(s.path, whole, 0o600)) // the disk returns
			mustDecide(t, s, createNode(1))
			equal(t, "WriteFailed afterwards", s.WriteFailed(), false)
		})
	}
}
