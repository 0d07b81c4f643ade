package api

import (
	"context"
	"errors"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

// maxStep limits each step of a set-up in overtime. It matches the agent's timeout for reading a request.
const maxStep = 5 * time.Second

// setUp is the first ping over a connection. It takes up to three round trips: for TCP, for TLS and for the answer.
// If it had to fit into the timeout, a distant agent would never get a connection that later pings can reuse.
//
// So a set-up that is making progress continues when its ping times out. In this overtime, a step can take twice as
// long as the slowest step before it. A dead server completes no step, and a hung agent nearby completes the first one
// at once, so neither gets overtime.
type setUp struct {
	cancel context.CancelFunc
	done   chan struct{}
	answer awa.Self // valid when done is closed, like err
	err    error

	mu      sync.Mutex
	stage   awa.Stage     // the current step
	began   time.Time     // of the current step
	slowest time.Duration // of the completed steps
	timer   *time.Timer   // ends the overtime; nil before it
}

// pingOnNewConn sends a ping over a new connection. If the ping goes into overtime, its error wraps an overtime.
func (c *Client) pingOnNewConn(ctx context.Context, addr string, req request, opened newConn) (awa.Self, error) {
	began := time.Now()
	conn := opened.conn
	stepBegan := opened.dialed
	var waited time.Duration
	if conn == nil {
		var err error
		conn, waited, err = c.open(ctx, c.cfg.Reroute(addr), toAgent)
		if err != nil {
			return awa.Self{}, blameShortage(err, waited, began)
		}
		stepBegan = began.Add(waited)
	}
	detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s := &setUp{cancel: cancel, done: make(chan struct{}), began: stepBegan}
	s.advance(awa.StageTLS)
	go func() {
		secured, _, err := c.dial(detached, addr, "", conn)
		if err == nil {
			s.advance(awa.StageReply)
			err = c.callOn(detached, secured, addr, req, sampling{}, func(r *response) error { return c.readPing(r, &s.answer) })
		}
		s.finish(err)
		c.pool.endOvertime(s)
	}()
	select {
	case <-s.done:
		return s.answer, s.err
	case <-ctx.Done():
	}
	timedOut := ctx.Err() == context.DeadlineExceeded
	if timedOut {
		continues := c.pool.beginOvertime(s)
		if continues {
			return awa.Self{}, blameShortage(s.timeout(overtime{s}), waited, began)
		}
	}
	cancel()
	<-s.done
	if timedOut {
		return s.answer, blameShortage(s.result(), waited, began)
	}
	return s.answer, s.err
}

// advance records that a step is complete, and that the next one begins.
func (s *setUp) advance(next awa.Stage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slowest = max(s.slowest, time.Since(s.began))
	s.stage = next
	s.began = time.Now()
	if s.timer != nil {
		s.timer.Reset(s.timeLeft())
	}
}

// timeLeft returns how much longer the current step can take in overtime. The caller holds mu.
func (s *setUp) timeLeft() time.Duration { return min(2*s.slowest, maxStep) - time.Since(s.began) }

// extend starts the overtime and reports true, unless the set-up has ended or stalled.
func (s *setUp) extend() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.done:
		return false
	default:
	}
	left := s.timeLeft()
	if left <= 0 {
		return false
	}
	s.timer = time.AfterFunc(left, s.cancel)
	return true
}

// finish records the result.
func (s *setUp) finish(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
	s.cancel()
	s.err = err
	close(s.done)
}

// result returns the error of a set-up that has ended after its ping timed out.
func (s *setUp) result() error {
	if errors.Is(s.err, context.Canceled) {
		return s.timeout(errNoAnswer)
	}
	return s.err
}

// timeout returns err as the failure of the current step.
func (s *setUp) timeout(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &awa.PingError{Stage: s.stage, Err: err}
}

// overtime is the timeout of a ping whose set-up continues.
type overtime struct{ setUp *setUp }

var _ awa.Overtime = overtime{}

func (overtime) Error() string { return errNoAnswer.Error() }
func (overtime) Unwrap() error { return errNoAnswer }

// Await returns the late result of the ping, or a timeout if ctx ends first.
func (o overtime) Await(ctx context.Context) (awa.Self, error) {
	select {
	case <-o.setUp.done:
	case <-ctx.Done():
		return awa.Self{}, o.setUp.timeout(errNoAnswer)
	}
	if err := o.setUp.result(); err != nil {
		return awa.Self{}, pingError(err)
	}
	return o.setUp.answer, nil
}
