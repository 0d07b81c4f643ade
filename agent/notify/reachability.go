package notify

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"net"
	"sync"
	"syscall"
	"time"

	"are-we-alive/agent/notify/delivery"
)

// A firewall or a missing CA can keep some of the agents that have a channel from its service. Each agent therefore tests
// the service, with the conversation of a message but without one. An agent that can't reach the service goes last, and is
// not asked to relay. It still sends what stays unsent, so a wrong test hides nothing.

const (
	// retestEvery is the time between two tests of a reachable service. Each agent has its own moment within that time.
	retestEvery = time.Hour
	// The pause between two failed tests grows from minRetestPause to maxRetestPause, unless no agent reaches the service.
	minRetestPause = 20 * time.Second
	maxRetestPause = 5 * time.Minute
)

// Test tests whether a service is reachable. It calls answered as soon as the network has answered, even with a refusal.
type Test func(ctx context.Context, answered func()) error

// testOf returns the Test of a URL.
func testOf(url delivery.URL, dial delivery.Dial) Test {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, answered func()) error {
		return url.Connect(ctx, func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
				answered()
			}
			return conn, err
		})
	}
}

// reachability is whether this agent reaches a channel's service. The service counts as reachable until a test or a
// connection fails, or a connection is late. It is safe for concurrent use.
type reachability struct {
	// phase is this agent's moment within retestEvery.
	phase time.Duration

	mu              sync.Mutex
	unreachableFrom time.Time // zero if it is reachable; in the future while a connection is under way
	// returnedAt is when the service last became reachable again, for this agent or for the first of all.
	returnedAt time.Time
	err        error     // of the last test
	isSilent   bool      // the network has not answered the last test that ended
	brokenOff  int       // how many tests in a row have broken off a session
	testedAt   time.Time // when the last test ended
	isTesting  bool
	isInDoubt  bool // a test is due at once
}

// newReachability returns the reachability of a channel for the agent with a uid.
func newReachability(uid, channel string) *reachability {
	return &reachability{phase: time.Duration(crc32.ChecksumIEEE([]byte(uid+channel))) * time.Millisecond % retestEvery}
}

func (r *reachability) isUnreachable() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isUnreachableLocked()
}

func (r *reachability) isUnreachableLocked() bool {
	return !r.unreachableFrom.IsZero() && !time.Now().Before(r.unreachableFrom)
}

// isCutOff reports whether the service is unreachable because nothing at all came from it in the last test.
func (r *reachability) isCutOff() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isUnreachableLocked() && r.isSilent
}

// sinceReturn returns how long ago the service became reachable again.
func (r *reachability) sinceReturn() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.returnedAt)
}

// isKnown reports whether the first test has ended, or is late.
func (r *reachability) isKnown() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.testedAt.IsZero() || r.isUnreachableLocked()
}

var errNoConnection = errors.New("no connection to the service")

// whyUnreachable returns the error of an unreachable service.
func (r *reachability) whyUnreachable() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(r.err, errNoConnection)
}

// doubt makes a test due.
func (r *reachability) doubt() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isInDoubt = true
}

// noteReachedByOthersAgain notes that another agent reaches the service again, after none did.
func (r *reachability) noteReachedByOthersAgain() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.returnedAt = time.Now()
	r.isInDoubt = true
}

// expectAnswer notes that a connection begins. A firewall that drops packets makes it take long, so the service counts as
// unreachable once it is late.
func (r *reachability) expectAnswer() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unreachableFrom = cmp.Or(r.unreachableFrom, time.Now().Add(lateConnection))
}

// record notes the result of a test, a connection or a message.
func (r *reachability) record(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	wasUnreachable := r.isUnreachableLocked()
	switch {
	case err == nil:
		r.unreachableFrom = time.Time{}
		r.isSilent = false
		if wasUnreachable {
			r.returnedAt = time.Now()
		}
	case !wasUnreachable:
		r.unreachableFrom = time.Now()
	}
}

// watching returns a dial with which a message notices that the service is unreachable. Its success doesn't undo that,
// because it may only have reached a proxy.
func (r *reachability) watching(dial delivery.Dial) delivery.Dial {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if r.isUnreachable() {
			return dial(ctx, network, addr)
		}
		r.expectAnswer()
		conn, err := dial(ctx, network, addr)
		r.record(err)
		return conn, err
	}
}

// run runs a test. Only its connection can be late, because a mail server may delay its greeting on purpose.
func (r *reachability) run(ctx context.Context, test Test) {
	hasAnswered := false // r.mu guards it
	r.expectAnswer()
	err := test(ctx, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		hasAnswered = true
		if !r.isUnreachableLocked() {
			r.unreachableFrom = time.Time{}
		}
	})
	r.record(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.testedAt = time.Now()
	r.isTesting = false
	r.isInDoubt = false
	r.isSilent = err != nil && !hasAnswered
	r.err = err
	r.brokenOff++
	if !errors.Is(err, delivery.ErrBrokenOff) {
		r.brokenOff = 0
	}
}

// runIfDue runs a test if it is time for that. nobodyReaches is set if no agent reaches the service.
func (r *reachability) runIfDue(ctx context.Context, test Test, nobodyReaches bool) {
	r.mu.Lock()
	isDue := !r.isTesting && time.Since(r.testedAt) >= r.pause(nobodyReaches)
	r.isTesting = r.isTesting || isDue
	r.mu.Unlock()
	if isDue {
		r.run(ctx, test)
	}
}

// pause returns the time from the last test to the next. A mail server bans an address that breaks off many sessions, so
// such a test is repeated soon only once, in case it was a hiccup. The caller holds r.mu.
func (r *reachability) pause(nobodyReaches bool) time.Duration {
	switch {
	case r.testedAt.IsZero(), r.isInDoubt:
		return 0
	case !r.isUnreachableLocked():
		return retestEvery - time.Duration(r.testedAt.Add(-r.phase).UnixNano())%retestEvery
	case r.brokenOff == 1:
		return minRetestPause + r.phase/(retestEvery/minRetestPause)
	case r.brokenOff > 1:
		return maxRetestPause + r.phase/(retestEvery/maxRetestPause)
	case nobodyReaches:
		return minRetestPause
	}
	return min(max(r.testedAt.Sub(r.unreachableFrom), minRetestPause), maxRetestPause)
}
