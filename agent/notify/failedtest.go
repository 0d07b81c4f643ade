package notify

import (
	"context"
	"errors"
	"time"

	"are-we-alive/agent/notify/delivery"
)

// A test that fails without a refusal, as with the status 500, counts like one. But its cause may be over in seconds, so the
// agent repeats it, and the heartbeat goes on.

// testRepeats are the times after a failed test at which it is repeated. A later test could wake somebody.
var testRepeats = [...]time.Duration{8 * time.Second, 45 * time.Second}

// repeatsEndAfter is when no repeat begins any more, however late it is.
const repeatsEndAfter = time.Minute

// testRepeat is the plan to repeat a failed test. The zero value has none.
type testRepeat struct {
	send      func(context.Context) error
	failedAt  time.Time
	notBefore time.Time // the end of the pause that the service has asked for
	done      int       // how many of testRepeats
}

// takeIfDue reports whether the next repeat may begin now, and then counts it.
func (r *testRepeat) takeIfDue(now time.Time) bool {
	age := now.Sub(r.failedAt)
	if r.done == len(testRepeats) || age < testRepeats[r.done] || age > repeatsEndAfter || now.Before(r.notBefore) {
		return false
	}
	r.done++
	return true
}

// NoteTest is NoteAnswer for a test. send repeats it. It takes the time of one connection if the test has failed.
func (d *Dispatcher) NoteTest(ctx context.Context, channel string, err error, send func(context.Context) error) {
	d.NoteAnswer(channel, err)
	n := d.notifier(channel)
	if n == nil || err == nil || delivery.IsRefusal(err) {
		return
	}
	repeat := testRepeat{send: send, failedAt: d.agent.Clock()}
	if busy, ok := errors.AsType[*delivery.BusyError](err); ok {
		repeat.notBefore = repeat.failedAt.Add(busy.RetryAfter)
	}
	if test := n.currentOptions().test; test != nil {
		n.service.run(ctx, test)
	}
	if n.service.isUnreachable() { // that has its own state and tests, and other agents may send for this one
		return
	}
	n.failedTest.set(err.Error())
	n.mu.Lock()
	defer n.mu.Unlock()
	n.testRepeat = repeat
}

// repeatTestIfDue repeats a failed test if it is time for that. Call it after each sweep.
func (n *notifier) repeatTestIfDue(ctx context.Context) {
	if n.failedTest.String() == "" {
		return
	}
	n.mu.Lock()
	isDue := n.testRepeat.takeIfDue(n.agent.Clock())
	send := n.testRepeat.send
	n.mu.Unlock()
	if isDue {
		n.noteAnswer(send(ctx))
	}
}
