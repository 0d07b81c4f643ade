package resolve

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

// AttemptDelay is how long an address may be silent before the next one is tried too (RFC 8305, section 5).
const AttemptDelay = 250 * time.Millisecond

// Attempt is one attempt to connect to an address. It has either Conn or Err.
type Attempt struct {
	Addr string // without the port
	Conn net.Conn
	Took time.Duration
	Err  error

	cancel context.CancelFunc
}

// Race connects to the first of addrs that answers, and leaves no other attempt running. If none answers, winner is nil,
// and failures has the attempts in the order of their ends. The last one has the error of ctx if that has ended the race.
func Race(ctx context.Context, dial Dial, addrs []string, port string) (winner *Attempt, failures []*Attempt) {
	r := &race{dial: dial, port: port, addrs: addrs}
	winner = r.run(ctx, &nameWatch{})
	return winner, r.failures
}

// race has the attempts to connect to the addresses of a name.
type race struct {
	dial   Dial
	port   string
	atOnce int      // limits the running attempts; 0 means no limit
	addrs  []string // all that are known so far

	tried    int        // how many of addrs
	running  []*Attempt // the oldest first
	failures []*Attempt
	next     *time.Ticker // ticks when the newest attempt has been silent for AttemptDelay
	ended    chan *Attempt
	dials    sync.WaitGroup
}

// run returns the first attempt that succeeds, or nil. name adds addresses meanwhile.
func (r *race) run(ctx context.Context, name *nameWatch) *Attempt {
	ctx, cancel := context.WithCancel(ctx)
	defer r.dials.Wait()
	defer cancel()
	r.ended = make(chan *Attempt)
	r.next = time.NewTicker(AttemptDelay)
	defer r.next.Stop()
	r.try(ctx)
	for name.lookupDone != nil || len(r.running) > 0 {
		select {
		case <-name.lookupDone:
			addrs := name.takeResult()
			if name.isUnknown { // so ignore its cached addresses
				return nil
			}
			r.add(ctx, addrs)
		case <-name.fallback:
			r.add(ctx, name.remembered)
		case <-name.recheckDone:
			r.tryNew(ctx, name.takeRecheck())
		case <-r.next.C:
			name.doubt()
			r.try(ctx)
		case a := <-r.ended:
			if a.Err == nil {
				return a
			}
			r.running = slices.DeleteFunc(r.running, func(other *Attempt) bool { return other == a })
			r.failures = append(r.failures, a)
			name.doubt()
			r.try(ctx)
		case <-ctx.Done():
			if len(r.running) > 0 {
				r.failures = append(r.failures, &Attempt{Addr: r.running[0].Addr, Err: ctx.Err()})
			}
			return nil
		}
	}
	return nil
}

// add queues the addresses that are new, and tries one unless one is being tried.
func (r *race) add(ctx context.Context, addrs []string) {
	for _, addr := range addrs {
		if !slices.Contains(r.addrs, addr) {
			r.addrs = append(r.addrs, addr)
		}
	}
	if len(r.running) == 0 {
		r.try(ctx)
	}
}

// tryNew is like add, but tries a new address at once.
func (r *race) tryNew(ctx context.Context, addrs []string) {
	known := len(r.addrs)
	r.add(ctx, addrs)
	if r.tried == known {
		r.try(ctx)
	}
}

// try tries the next address. If too many attempts are under way, it cancels the oldest one.
func (r *race) try(ctx context.Context) {
	if r.tried == len(r.addrs) {
		return
	}
	if r.atOnce > 0 && len(r.running) == r.atOnce {
		r.running[0].cancel()
		r.running = r.running[1:]
	}
	ctx, cancel := context.WithCancel(ctx)
	a := &Attempt{Addr: r.addrs[r.tried], cancel: cancel}
	r.running = append(r.running, a)
	r.tried++
	r.next.Reset(AttemptDelay)
	r.dials.Go(func() {
		began := time.Now()
		a.Conn, a.Err = r.dial(ctx, "tcp", net.JoinHostPort(a.Addr, r.port))
		a.Took = time.Since(began)
		if ctx.Err() == nil {
			select {
			case r.ended <- a:
				return
			case <-ctx.Done():
			}
		}
		if a.Err == nil {
			a.Conn.Close()
		}
	})
}
