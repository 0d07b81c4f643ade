package consensus

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// slowLog is a list whose log appends take a minute.
type slowLog struct {
	List
	began atomic.Pointer[time.Time]
}

func (l *slowLog) AppendLog(first uint64, entries [][]byte) error {
	l.began.Store(new(time.Now()))
	defer l.began.Store(nil)
	time.Sleep(time.Minute) // simulated
	return l.List.AppendLog(first, entries)
}

func (l *slowLog) Writing() time.Duration {
	if began := l.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

// Raft can't stop while its main loop is in a write. Restart must wait, because its failure would stop the agent.
func TestRestart_waitsForHungWrite(t *testing.T) {
	testaid.InRaftBubble(t, func(t *testing.T) {
		cfg := newTestConsensus(t, newBootstrapped(t)).cfg
		cfg.List = &slowLog{List: cfg.List}
		c := New(cfg)
		testaid.NoError(t, c.Start())
		time.Sleep(5 * time.Second) // simulated: the new leader is writing its first entry
		if err := c.Restart(func() error { return nil }); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Minute) // simulated: all writes end
		stop(t, c)
	})
}

// fullDisk is a list that has no room for changes until it is freed.
type fullDisk struct {
	List
	isFreed atomic.Bool
}

func (l *fullDisk) Decide(entries []awa.Entry) ([]awa.Outcome, error) {
	if !l.isFreed.Load() {
		return nil, syscall.ENOSPC
	}
	return l.List.Decide(entries)
}

// Nor can Raft stop while it retries a committed change on a full disk.
func TestRestart_waitsForFreeSpace(t *testing.T) {
	for _, tt := range []struct {
		name string
		then func(*Consensus, *fullDisk)
	}{
		{"space is freed", func(_ *Consensus, disk *fullDisk) { disk.isFreed.Store(true) }},
		{"the agent stops", func(c *Consensus, _ *fullDisk) { c.Disk.Close() }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			testaid.InRaftBubble(t, func(t *testing.T) {
				cfg := newTestConsensus(t, newBootstrapped(t)).cfg
				disk := &fullDisk{List: cfg.List}
				cfg.List = disk
				c := New(cfg)
				testaid.NoError(t, c.Start())
				time.Sleep(5 * time.Second) // simulated: it leads
				c.run.Load().Apply([]byte("{}"), 0)
				time.Sleep(time.Second) // simulated: the entry is committed
				restarted := make(chan error, 1)
				go func() { restarted <- c.Restart(func() error { return nil }) }()
				time.Sleep(time.Hour) // simulated: far longer than stopWithin
				if len(restarted) > 0 {
					t.Error("Restart ended while the disk was full")
				}
				tt.then(c, disk)
				if err := <-restarted; err != nil && !errors.Is(err, ErrEnding) {
					t.Error(err)
				}
				stop(t, c)
			})
		})
	}
}
