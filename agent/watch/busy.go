package watch

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// loadSampleInterval is the minimum time between two samples of the scheduler.
	loadSampleInterval = time.Millisecond
	// minOverloadTime is how long an overload must last to count. A hundred simultaneous ping timeouts take less.
	minOverloadTime = 4 * time.Millisecond
	// maxLoadSampleAge is the sample age after which an overload is no longer assumed to have been continuous.
	maxLoadSampleAge = 20 * time.Millisecond
)

// processLoad tracks whether this process has more work than its processors can do.
var processLoad = loadMeter{queued: isRunQueueLong}

// loadMeter tracks whether there are more runnable goroutines than the processors can serve.
type loadMeter struct {
	queued func() bool

	mu        sync.Mutex
	sampledAt time.Time // when the scheduler was last sampled
	since     time.Time // start of the overload; zero if the last sample showed none
}

// busy reports whether this process is overloaded. A late ping is then waiting for a processor, not for its node.
// More pings or second attempts would delay all pings further, until a thousand time out together. A TLS handshake
// takes 0.4 ms of processor time on each side.
func (l *loadMeter) busy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if passed := now.Sub(l.sampledAt); passed >= loadSampleInterval {
		switch {
		case !l.queued():
			l.since = time.Time{}
		case l.since.IsZero() || passed >= maxLoadSampleAge:
			l.since = now
		}
		l.sampledAt = now
	}
	return !l.since.IsZero() && now.Sub(l.since) >= minOverloadTime
}

// isRunQueueLong reports whether more than two goroutines per processor are runnable.
func isRunQueueLong() bool {
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	return runnable[0].Value.Uint64() > 2*uint64(runtime.GOMAXPROCS(0))
}
