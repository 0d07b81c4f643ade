//go:build system

package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// pollers run check_awa against every agent repeatedly, and record the answers.
type pollers struct {
	stop context.CancelFunc
	all  sync.WaitGroup

	mu      sync.Mutex
	answers []witnessed
}

// witnessed is an answer with the time it was given.
type witnessed struct {
	asked        string
	began, ended time.Time
	answer
}

// poll starts one poller per agent, with the given interval.
func (c *cluster) poll(pace time.Duration) *pollers {
	ctx, stop := context.WithCancel(c.t.Context())
	o := &pollers{stop: stop}
	c.t.Cleanup(o.all.Wait) // an error that is reported after the test has ended causes a panic
	for _, a := range c.agents {
		o.all.Go(func() {
			tick := time.NewTicker(pace)
			defer tick.Stop()
			for {
				began := time.Now()
				got, err := c.check(nil, a)
				if err != nil {
					c.t.Error(err)
					return
				}
				o.mu.Lock()
				o.answers = append(o.answers, witnessed{a.name, began, time.Now(), got})
				o.mu.Unlock()
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
			}
		})
	}
	return o
}

// awaitOK waits until a poller has recorded an OK. An agent that has just become OK has not been polled yet.
func (o *pollers) awaitOK(t *testing.T) {
	t.Helper()
	testaid.Await(t, voterMost, func() error {
		o.mu.Lock()
		defer o.mu.Unlock()
		if !slices.ContainsFunc(o.answers, func(w witnessed) bool { return w.State == 0 }) {
			return errors.New("nobody ever said OK")
		}
		return nil
	})
}

// end stops the pollers, and returns the answers.
func (o *pollers) end() []witnessed {
	o.stop()
	o.all.Wait()
	return o.answers
}

// span is a time interval.
type span struct{ from, to time.Time }

// spans reports whether the interval covers the whole of an answer.
func (s span) spans(w witnessed) bool { return w.began.After(s.from) && w.ended.Before(s.to) }

// falseOK returns the answers that say OK while a node was dead the whole time.
func falseOK(answers []witnessed, dead []span) (wrong []string) {
	for _, w := range answers {
		if w.State == 0 && slices.ContainsFunc(dead, func(s span) bool { return s.spans(w) }) {
			wrong = append(wrong, fmt.Sprintf("%s, asked at %s, said %q", w.asked, w.began.Format("15:04:05.000"), w.Text))
		}
	}
	return wrong
}
