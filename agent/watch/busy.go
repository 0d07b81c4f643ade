package watch

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// busySample is the minimum time between two samples of the scheduler.
	busySample = time.Millisecond
	// busyFor is how long an overload must last to count. A hundred simultaneous ping timeouts take less.
	busyFor = 4 * time.Millisecond
	// busyStale is the sample age after which an overload is no longer assumed to have been continuous.
	busyStale = 20 * time.Millisecond
)

// processors is the load of this process.
var processors = loadMeter{queued: queued}

// loadMeter tracks whether there are more runnable goroutines than the processors can serve.
type loadMeter struct {
	queued func() bool

	mu        sync.Mutex
	sampledAt time.Time // of the last sample
	since     time.Time // start of the overload; zero if the last sample showed none
}

// busy reports whether this process is overloaded. A late ping is then waiting for a processor, not for its node.
// More pings or second attempts would delay all pings further, until a thousand time out together. A TLS handshake
// takes 0.4 ms of processor time on each side.
func (l *loadMeter) busy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if passed := now.Sub(l.sampledAt); passed >= busySample {
		switch {
		case !l.queued():
			l.since = time.Time{}
		case l.since.IsZero() || passed >= busyStale:
			l.since = now
		}
		l.sampledAt = now
	}
	return !l.since.IsZero() && now.Sub(l.since) >= busyFor
}

// queued reports whether more than two goroutines per processor are runnable.
func queued() bool {
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	return runnable[0].Value.Uint64() > 2*uint64(runtime.GOMAXPROCS(0))
}
