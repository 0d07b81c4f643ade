package availability

import (
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	// maxCallers is how many callers may be served or wait at a time.
	maxCallers = 8
	// maxWait is how long a caller may wait for its turn. It leaves the report a good part of reportTimeout.
	maxWait = 30 * time.Second
	// restFactor is how much time a report costs for each second that it takes. Up to savedMost can be saved up.
	restFactor = 4
	savedMost  = 30 * time.Second
	// chargedMost limits what one report is charged for, because most of a slow one is the wait for a silent agent.
	chargedMost = time.Second
)

var errBusy = awa.Faultf(awa.ErrShortage, "too many reports are asked for at once: try again in a minute")

// budget limits the work that callers cause on all agents: one report at a time, with rests between them in the long run.
type budget struct {
	callers   atomic.Int32
	once      sync.Once
	turn      chan struct{} // has a value while a report is made
	paidUntil time.Time     // when the reports so far are paid for
}

// take waits for the caller's turn. The caller ends it with done.
func (b *budget) take() (done func(), err error) {
	if b.callers.Add(1) > maxCallers {
		b.callers.Add(-1)
		return nil, errBusy
	}
	b.once.Do(func() { b.turn = make(chan struct{}, 1) })
	select {
	case b.turn <- struct{}{}:
	case <-time.After(maxWait):
		b.callers.Add(-1)
		return nil, errBusy
	}
	time.Sleep(time.Until(b.paidUntil)) // the rate limit: a few seconds at most, and only after a burst of reports
	began := time.Now()
	if earliest := began.Add(-savedMost); b.paidUntil.Before(earliest) {
		b.paidUntil = earliest
	}
	return func() {
		b.paidUntil = b.paidUntil.Add(restFactor * min(time.Since(began), chargedMost))
		<-b.turn
		b.callers.Add(-1)
	}, nil
}
