package consensus

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/store"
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
		{syscall.ENOSPC, awa.DiskFull, "the disk is full, so the agent misses changes"},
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

// fullList is a list that keeps no vote while its disk is full.
type fullList struct {
	*store.Store
	full  atomic.Bool
	tried chan struct{} // capacity 1: a write has failed
}

func (l *fullList) SetStable(key string, value []byte) error {
	if l.full.Load() {
		select {
		case l.tried <- struct{}{}:
		default:
		}
		return syscall.ENOSPC
	}
	return l.Store.SetStable(key, value)
}

// An agent that is started on a full disk answers meanwhile: each ping asks for what is below.
func TestStart_FullDisk(t *testing.T) {
	st, dir := founded(t)
	c := newTestConsensus(t, st, dir)
	start(t, c)
	stop(t, c)
	disk := &fullList{Store: st, tried: make(chan struct{}, 1)}
	disk.full.Store(true)
	c.list = disk
	started, answered := make(chan error, 1), make(chan struct{})
	go func() { started <- c.Start() }()
	<-disk.tried
	go func() {
		c.IsLeader()
		c.Last()
		close(answered)
	}()
	select {
	case <-answered:
	case <-time.After(5 * time.Second):
		t.Error("an agent whose disk is full answers no ping while it starts")
	}
	disk.full.Store(false)
	if err := <-started; err != nil {
		t.Error(err)
	}
	stop(t, c)
}
