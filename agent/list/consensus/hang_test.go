package consensus

import (
	"sync/atomic"
	"testing"
	"time"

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
