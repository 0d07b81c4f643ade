package watch

import (
	"sync"
	"time"
)

// pulse detects pauses of this process. A process that was stopped, starved of processor time or suspended finds
// all its timers expired when it resumes, and would blame nodes whose answers it could not read.
type pulse struct {
	now   func() time.Time
	every time.Duration
	timer *time.Timer

	mu      sync.Mutex
	last    time.Time     // when the process was last seen running
	late    time.Duration // the longest time by which the timer has fired late
	stopped bool
}

// beatsPerTimeout is how often, within one ping timeout, a pulse's timer fires to check that this process is running.
const beatsPerTimeout = 20

// startPulse starts a timer that detects pauses of this process. The caller must stop it.
func (m *Monitor) startPulse() *pulse {
	p := &pulse{now: m.cfg.Clock, every: m.cfg.PingTimeout / beatsPerTimeout, last: m.cfg.Clock()}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(p.every, p.beat)
	return p
}

func (p *pulse) beat() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped {
		p.observe(p.now())
		p.timer.Reset(p.every)
	}
}

// lateness returns the longest pause of this process that the pulse has detected so far.
func (p *pulse) lateness() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.observe(p.now())
	return p.late
}

func (p *pulse) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	p.timer.Stop()
}

// observe records that the process is running at now; the caller holds mu. It also checks the wall clock, because
// the monotonic clock stops during suspend. If the wall clock is set forward, a sweep is repeated needlessly, which
// is harmless.
func (p *pulse) observe(now time.Time) {
	gap := max(now.Sub(p.last), now.Round(0).Sub(p.last.Round(0)))
	p.late = max(p.late, gap-p.every)
	p.last = now
}

// pauseThreshold returns how late this process's timers must be before a failed ping may be its own fault.
func (m *Monitor) pauseThreshold() time.Duration { return m.cfg.PingTimeout / 5 }
