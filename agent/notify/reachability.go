package notify

import (
	"cmp"
	"context"
	"net"
	"sync"
	"time"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
)

// A firewall can keep some of the agents that have a channel from its service. Each agent therefore tests the service,
// with a connection and no message. An agent that can't reach it goes last, and is not asked to deliver. It still sends what
// stays unsent, so a wrong test hides nothing.

const (
	// retestEvery is the time between two tests of a reachable service.
	retestEvery = time.Hour
	// The pause between two failed tests grows from minRetestPause to maxRetestPause, unless no agent reaches the service.
	minRetestPause = 20 * time.Second
	maxRetestPause = 5 * time.Minute
	// unreachedWarnsAfter is how long the service must be unreachable for all agents before each reports a health code.
	unreachedWarnsAfter = time.Minute
)

// reachability is whether this agent can connect to a channel's service. It counts as reachable until a connection fails or
// is late. It is safe for concurrent use.
type reachability struct {
	mu              sync.Mutex
	unreachableFrom time.Time // zero if it is reachable; in the future while a connection is under way
	returnedAt      time.Time // when it last became reachable again
	cause           string    // the error of the last test
	testedAt        time.Time // when the last test ended
	isTesting       bool
}

func (w *reachability) isUnreachable() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.isUnreachableLocked()
}

func (w *reachability) isUnreachableLocked() bool {
	return !w.unreachableFrom.IsZero() && !time.Now().Before(w.unreachableFrom)
}

// hasReturnedWithin reports whether the service has become reachable again at most d ago.
func (w *reachability) hasReturnedWithin(d time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.returnedAt) < d
}

// isKnown reports whether the first test has ended, or is late.
func (w *reachability) isKnown() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.testedAt.IsZero() || w.isUnreachableLocked()
}

// whyUnreachable returns why the service is unreachable.
func (w *reachability) whyUnreachable() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.cause, "no connection to the service")
}

// record notes the result of a connection.
func (w *reachability) record(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wasUnreachable := w.isUnreachableLocked()
	switch {
	case err == nil:
		w.unreachableFrom = time.Time{}
		if wasUnreachable {
			w.returnedAt = time.Now()
		}
	case !wasUnreachable:
		w.unreachableFrom = time.Now()
	}
}

// try records the result of connect. A firewall that drops packets makes it take long, so a late one counts as failed
// until it ends.
func (w *reachability) try(connect func() error) error {
	w.mu.Lock()
	w.unreachableFrom = cmp.Or(w.unreachableFrom, time.Now().Add(lateConnection))
	w.mu.Unlock()
	err := connect()
	w.record(err)
	return err
}

// watching returns a dial with which a message notices that the service is unreachable. Its success doesn't undo that,
// because it may only have reached a proxy.
func (w *reachability) watching(dial delivery.Dial) delivery.Dial {
	return func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		if w.isUnreachable() {
			return dial(ctx, network, addr)
		}
		err = w.try(func() error {
			conn, err = dial(ctx, network, addr)
			return err
		})
		return conn, err
	}
}

// testNeed is why a test may be due before its usual time.
type testNeed struct {
	nobodyReaches bool
	senderIsStuck bool // another agent has just lost the service, with a message to send
}

// testIfDue tests the service with connect, if it is time for that.
func (w *reachability) testIfDue(need testNeed, connect func() error) {
	w.mu.Lock()
	isDue := !w.isTesting && time.Since(w.testedAt) >= w.pause(need)
	w.isTesting = w.isTesting || isDue
	w.mu.Unlock()
	if !isDue {
		return
	}
	err := w.try(connect)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isTesting = false
	w.testedAt = time.Now()
	if err != nil {
		w.cause = err.Error()
	}
}

// pause returns the time from the last test to the next. The caller holds w.mu.
func (w *reachability) pause(need testNeed) time.Duration {
	switch {
	case need.senderIsStuck:
		return 0
	case !w.isUnreachableLocked():
		return retestEvery
	case need.nobodyReaches:
		return minRetestPause
	}
	return min(max(w.testedAt.Sub(w.unreachableFrom), minRetestPause), maxRetestPause)
}

// retestIfDue tests the service if that is due. Call it after each sweep.
func (n *notifier) retestIfDue(ctx context.Context) {
	connect := n.currentOptions().connect
	if connect == nil {
		return
	}
	var need testNeed
	if v, known := n.latest(); v != nil {
		need = n.compareReachability(n.teamIn(v, known))
	}
	n.service.testIfDue(need, func() error { return connect(ctx) })
}

// compareReachability records since when no agent has reached the service.
func (n *notifier) compareReachability(t team) testNeed {
	n.mu.Lock()
	defer n.mu.Unlock()
	isStuck := t.hasStuckSender()
	need := testNeed{nobodyReaches: n.service.isUnreachable() && !t.anotherReaches(),
		senderIsStuck: isStuck && !n.hadStuckSender}
	n.hadStuckSender = isStuck
	now := n.agent.Clock()
	switch {
	case need.nobodyReaches:
		n.unreachedSince = cmp.Or(n.unreachedSince, now)
		n.failedAt = now
	case !n.unreachedSince.IsZero():
		n.unreachedSince = time.Time{}
		n.failing = channelError{} // the unreachable service explains it
		n.resetBackoff()
	}
	return need
}

// AwaitFirstTests waits for the first test of each new channel, for at most 4 s while Run runs, or until ctx ends.
func (d *Dispatcher) AwaitFirstTests(ctx context.Context) {
	for _, n := range d.allNotifiers() {
		for n.currentOptions().connect != nil && !n.service.isKnown() {
			select {
			case <-time.After(20 * time.Millisecond):
			case <-ctx.Done():
				return
			}
		}
	}
}

// goesLast reports whether an agent's turn on a channel comes after all agents that reach the service. One that has begun
// a message keeps its turn, because it will ask them to deliver that.
func goesLast(c awa.Channel) bool { return c.NoWay && c.State != awa.ChannelSending }

// hasStuckSender reports whether a teammate that can't reach the service has a message to send.
func (t team) hasStuckSender() bool {
	for _, m := range t.mates {
		if m.answered() && m.channel.NoWay && m.channel.State == awa.ChannelSending {
			return true
		}
	}
	return false
}

// anotherReaches reports whether another agent that runs may reach the service.
func (t team) anotherReaches() bool { return t.branchReaches || t.mateReaches() }

func (t team) mateReaches() bool {
	for _, m := range t.mates {
		if m.isRunning() && !m.channel.NoWay {
			return true
		}
	}
	return false
}
