package watch

import (
	"context"
	"errors"
	"sync"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// ping is the ping of one node. A second attempt runs in parallel if the first is slow, or afterward if the
// connection broke. A ping is driven by timer and attempt callbacks instead of a goroutine, because thousands are
// pending at once during a network outage. A node without an agent gets one attempt, because its prober retries.
type ping struct {
	s       *sweep
	t       *task
	began   time.Time
	timeout time.Duration   // how long it may take
	ctx     context.Context // ends at the timeout or at the first answer
	cancel  context.CancelFunc
	hold    time.Duration            // how long it may hold the permit
	release func(next time.Duration) // returns the permit
	running *sync.WaitGroup

	mu       sync.Mutex // guards what follows
	timer    *time.Timer
	held     bool       // it still holds the permit
	begun    int        // attempts started, at most two
	ended    int        // attempts finished
	parallel bool       // the second attempt started while the first was running
	attempts [2]attempt // their results
}

// begin starts the ping of a task. When the ping ends, it gives the task its evidence. Before that it calls
// release once, after hold or when it ends, with the hold time for the next ping. While this process is busy, the
// ping keeps its permit and starts no parallel attempt, because the answer may only be waiting for a processor.
func (s *sweep) begin(t *task, hold time.Duration, release func(next time.Duration)) {
	p := &ping{s: s, t: t, began: time.Now(), timeout: s.fullTime(t), hold: hold, held: true, release: release,
		running: &s.otherPings}
	if t.HasAgent {
		p.running = &s.agentPings
	}
	p.running.Add(1)
	t.hasStarted = true
	if t.isHurried {
		p.timeout = min(p.timeout, hurriedPing)
	}
	if !s.deadline.IsZero() {
		p.timeout = max(min(p.timeout, s.deadline.Sub(p.began)), 0)
	}
	p.ctx, p.cancel = context.WithDeadline(s.ctx, p.began.Add(p.timeout))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(hold, p.onTimer)
	switch {
	case t.HasAgent:
		p.startAttempt()
	case t.IsOutboundOnly:
		p.startLooking()
	default:
		p.startProbe()
	}
}

// startProbe begins the only attempt for a node without an agent; the caller holds mu.
func (p *ping) startProbe() {
	p.begun++
	startProbe := p.s.w.cfg.Agentless[p.t.kind]
	p.s.w.mu.Lock()
	call := p.s.callFor(p.t)
	p.s.w.mu.Unlock()
	startProbe(p.ctx, call, func(r probe.Result) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.ended++
		p.probed(r)
		p.finish()
	})
}

// startAttempt begins an attempt; the caller holds mu.
func (p *ping) startAttempt() {
	n := p.begun
	start := time.Now()
	p.begun++
	p.s.send(p.ctx, p.t.entry, n > 0, func(self awa.Self, err error) {
		p.endAttempt(n, p.awaitOvertime(start, self, err))
	})
}

// onTimer is called when the permit's hold time expires, and again when the second attempt is due.
func (p *ping) onTimer() {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.s.w
	mayRetry := p.begun == 1 && p.t.HasAgent
	if p.ended == p.begun {
		return // the ping has ended
	}
	if !p.held && !mayRetry {
		return // it can only wait for its answer
	}
	isBusy := w.cfg.Busy()
	p.t.wasBusy = isBusy && mayRetry
	switch {
	case isBusy:
		p.timer.Reset(permitTime / 16)
	case p.held:
		p.held = false
		p.release(shorterHold(p.hold))
		p.timer.Reset(time.Until(p.began.Add(retryAfter)))
	default:
		select {
		case w.second <- struct{}{}:
			p.parallel = true
			p.startAttempt()
		default: // thousands of nodes are silent
			p.timer.Reset(permitTime)
		}
	}
}

// endAttempt records the result of an attempt, and ends the ping after the last one.
func (p *ping) endAttempt(n int, a attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.attempts[n] = a
	p.ended++
	if n == 1 && p.parallel {
		<-p.s.w.second
	}
	if a.err == nil {
		p.cancel() // the other attempt need not wait any longer
	}
	if p.begun == 1 && p.shouldRetry(a) {
		p.startAttempt()
	}
	if p.ended < p.begun {
		return
	}
	best := p.attempts[0]
	if p.begun == 2 {
		best = better(best, p.attempts[1])
	}
	p.pinged(best)
	p.finish()
}

// finish frees what the ping holds; the caller holds mu.
func (p *ping) finish() {
	p.cancel()
	p.timer.Stop()
	if p.held {
		p.release(permitTime)
	}
	<-p.s.w.open
	p.running.Done()
}

// shouldRetry reports whether to retry after the first attempt failed. A refused connection, an unknown host and a TLS
// error with an awa.Code are final. A broken connection is retried: it may have been idle or waiting to be accepted
// when the agent restarted.
func (p *ping) shouldRetry(first attempt) bool {
	if first.err == nil || p.ctx.Err() != nil {
		return false
	}
	_, hasCode := errors.AsType[awa.Code](first.err)
	brokeInHandshake := first.stage == awa.StageTLS && !hasCode
	return first.stage == awa.StageReply || brokeInHandshake
}

// attemptResult returns the result of an attempt that has just ended.
func (p *ping) attemptResult(start time.Time, self awa.Self, err error) attempt {
	at := p.s.w.cfg.Clock() // first, so that a pause between the two readings widens the error of the skew
	end := time.Now()
	a := attempt{err: err, end: end, at: at, rtt: end.Sub(start)}
	if err == nil {
		a.self = &self
		return a
	}
	a.stage = awa.StageOf(err)
	a.late = end.Sub(p.began) >= p.timeout
	return a
}
