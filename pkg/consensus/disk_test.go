package consensus

import (
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

// TestDisk knows a disk that takes no writes from one that failed, and when there is room again.
func TestDisk(t *testing.T) {
	var log testaid.Log
	room := error(syscall.ENOSPC)
	d := newDisk(func() error { return room }, func() time.Duration { return 0 }, slog.New(slog.NewTextHandler(&log, nil)))
	if d.Failed(nil) || d.Failed(syscall.EIO) || d.Condition() != (awa.Condition{}) || d.probe() {
		t.Errorf("an error that room does not mend became %+v", d.Condition())
	}
	for _, test := range []struct {
		err  error
		code awa.HealthCode
		text string
	}{
		{syscall.ENOSPC, awa.DiskFull, "the disk is full, so this agent can't follow the list"},
		{fmt.Errorf("write: %w", syscall.EDQUOT), awa.DiskFull, "disk quota exceeded"},
		{syscall.EROFS, awa.DiskReadOnly, "takes no writes"},
	} {
		if may := d.Failed(test.err); !may {
			t.Errorf("%v does not pass", test.err)
		}
		if c := d.Condition(); c.Code != test.code || !strings.Contains(c.Text, test.text) {
			t.Errorf("%v became %+v", test.err, c)
		}
	}
	if d.probe() {
		t.Error("there is room on a full disk")
	}
	room = nil
	if !d.probe() || d.Condition() != (awa.Condition{}) || d.probe() {
		t.Errorf("with room again it says %+v", d.Condition())
	}
	if s := log.String(); strings.Count(s, "level=ERROR") != 1 || strings.Count(s, "the disk takes writes again") != 1 {
		t.Errorf("it logged\n%s", s)
	}
}
