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

// A firewall can keep some of the agents that have a channel from its service. Each agent therefore tests its way there,
// with a connection and no message. An agent without a way goes last, and is not asked to deliver. It still sends what
// stays unsent, so a wrong test hides nothing.

const (
	// openWayLasts is the time between two tests of an open way.
	openWayLasts = time.Hour
	// The pause between two tests of a closed way grows from minWayPause to maxWayPause, unless no agent has a way.
	minWayPause = 20 * time.Second
	maxWayPause = 5 * time.Minute
	// noWayWarnsAfter is how long no agent must have had a way before each reports a health code.
	noWayWarnsAfter = time.Minute
)

// way is whether this agent can connect to a channel's service. It counts as open until a connection fails or is late. It
// is safe for concurrent use.
type way struct {
	mu         sync.Mutex
	closedFrom time.Time // zero if the way is open; in the future while a connection is under way
	openedAt   time.Time // when a closed way last opened
	cause      string    // the error of the last test
	testedAt   time.Time // when the last test ended
	isTesting  bool
}

func (w *way) isClosed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.isClosedLocked()
}

func (w *way) isClosedLocked() bool {
	return !w.closedFrom.IsZero() && !time.Now().Before(w.closedFrom)
}

// hasOpenedWithin reports whether the way was closed at most d ago, and has opened since.
func (w *way) hasOpenedWithin(d time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.openedAt) < d
}

// isKnown reports whether the first test has ended, or is late.
func (w *way) isKnown() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.testedAt.IsZero() || w.isClosedLocked()
}

// whyClosed returns the error of a closed way.
func (w *way) whyClosed() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.cause, "no connection to the service")
}

// record notes the result of a connection.
func (w *way) record(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wasClosed := w.isClosedLocked()
	switch {
	case err == nil:
		w.closedFrom = time.Time{}
		if wasClosed {
			w.openedAt = time.Now()
		}
	case !wasClosed:
		w.closedFrom = time.Now()
	}
}

// try records the result of connect. A firewall that drops packets makes it take long, so a late one counts as failed
// until it ends.
func (w *way) try(connect func() error) error {
	w.mu.Lock()
	w.closedFrom = cmp.Or(w.closedFrom, time.Now().Add(lateConnection))
	w.mu.Unlock()
	err := connect()
	w.record(err)
	return err
}

// watching returns a dial with which a message notices that the way has closed. Its success doesn't open a closed way,
// because it may only have reached a proxy.
func (w *way) watching(dial delivery.Dial) delivery.Dial {
	return func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		if w.isClosed() {
			return dial(ctx, network, addr)
		}
		err = w.try(func() error {
			conn, err = dial(ctx, network, addr)
			return err
		})
		return conn, err
	}
}

// wayNeed is why a test may be due before its usual time.
type wayNeed struct {
	noneHasWay    bool
	senderIsStuck bool // another agent has just lost its way, with a message to send
}

// testIfDue tests the way with connect, if it is time for that.
func (w *way) testIfDue(need wayNeed, connect func() error) {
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
func (w *way) pause(need wayNeed) time.Duration {
	switch {
	case need.senderIsStuck:
		return 0
	case !w.isClosedLocked():
		return openWayLasts
	case need.noneHasWay:
		return minWayPause
	}
	return min(max(w.testedAt.Sub(w.closedFrom), minWayPause), maxWayPause)
}

// followWays compares this agent's way with those of its team, and tests it if that is due. Call it after each sweep.
func (n *notifier) followWays(ctx context.Context) {
	connect := n.currentOptions().connect
	if connect == nil {
		return
	}
	var need wayNeed
	if v, known := n.latest(); v != nil {
		need = n.noteWays(n.teamIn(v, known))
	}
	n.way.testIfDue(need, func() error { return connect(ctx) })
}

// noteWays records since when no agent has had a way.
func (n *notifier) noteWays(t team) wayNeed {
	n.mu.Lock()
	defer n.mu.Unlock()
	isStuck := t.hasStuckSender()
	need := wayNeed{noneHasWay: n.way.isClosed() && !t.anyHasWay(), senderIsStuck: isStuck && !n.hadStuckSender}
	n.hadStuckSender = isStuck
	now := n.agent.Clock()
	switch {
	case need.noneHasWay:
		n.noWaySince = cmp.Or(n.noWaySince, now)
		n.failedAt = now
	case !n.noWaySince.IsZero():
		n.noWaySince = time.Time{}
		n.failing = channelError{} // the lack of a way explains it
		n.resetBackoff()
	}
	return need
}

// AwaitWays waits until the way of each new channel is known, which takes at most 4 s while Run runs, or until ctx ends.
func (d *Dispatcher) AwaitWays(ctx context.Context) {
	for _, n := range d.allNotifiers() {
		for n.currentOptions().connect != nil && !n.way.isKnown() {
			select {
			case <-time.After(20 * time.Millisecond):
			case <-ctx.Done():
				return
			}
		}
	}
}

// goesLast reports whether an agent's turn on a channel comes after all agents with a way. One that has begun a message
// keeps its turn, because it will ask them to deliver that.
func goesLast(c awa.Channel) bool { return c.NoWay && c.State != awa.ChannelSending }

// hasStuckSender reports whether a teammate without a way has a message to send.
func (t team) hasStuckSender() bool {
	for _, m := range t.mates {
		if m.answered() && m.channel.NoWay && m.channel.State == awa.ChannelSending {
			return true
		}
	}
	return false
}

// anyHasWay reports whether another agent that runs may have a way to the service.
func (t team) anyHasWay() bool { return t.branchHasWay || t.mateHasWay() }

func (t team) mateHasWay() bool {
	for _, m := range t.mates {
		if m.isRunning() && !m.channel.NoWay {
			return true
		}
	}
	return false
}
