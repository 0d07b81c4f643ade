package resolve

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

const (
	// AttemptDelay is the delay before a host's next address is tried in parallel (RFC 8305, section 5, Connection
	// Attempt Delay).
	AttemptDelay = 250 * time.Millisecond
	// AddressesAtOnce limits the parallel attempts. A caller that counts its descriptors needs this many.
	AddressesAtOnce = 2
)

// Target is what a connection is for. It decides whether a name that has left the DNS still has addresses; see Names.
type Target int

// The targets.
const (
	ToAgent Target = iota
	ToPort         // of a node without an agent, which needs its address for each probe
	ToService
)

// Connect opens a connection to a host: an address, or a name, whose addresses are tried one after the other. The error is
// an *awa.PingError.
func (n *Names) Connect(ctx context.Context, dial Dial, host string, port awa.Port, to Target) (net.Conn, error) {
	if _, err := netip.ParseAddr(host); err == nil {
		conn, err := dial(ctx, "tcp", awa.Addr(host, port))
		if err != nil {
			return nil, socket.ConnectError(err, awa.Addr(host, port))
		}
		return conn, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a := &attempts{dial: dial, port: port, to: to, done: make(chan *attempt)}
	return a.run(ctx, n, host)
}

// attempts tracks the connection attempts to a host name's addresses.
type attempts struct {
	dial    Dial
	port    awa.Port
	to      Target
	addrs   []string   // all that are known so far
	tried   int        // how many of them
	running []*attempt // the oldest first
	done    chan *attempt
}

// attempt is one attempt to connect to an address.
type attempt struct {
	addr   string
	cancel context.CancelFunc
	conn   net.Conn
	err    error
}

// run returns the first connection that succeeds. If the lookup is slow, it starts with the cached addresses.
func (a *attempts) run(ctx context.Context, names *Names, host string) (net.Conn, error) {
	began := time.Now()
	if err := names.requireAnswer(ctx, host, a.to); err != nil {
		return nil, err
	}
	name, lookupDone, patience := names.begin(host)
	remembered, _ := names.result(name, a.to)
	fallback := time.After(patience)
	next := time.NewTicker(AttemptDelay)
	defer next.Stop()
	failure := error(&awa.PingError{Stage: awa.StageResolve, Err: socket.ErrNoAnswer})
	var keptLookupDone <-chan struct{}
	followsMoves := a.to != ToPort && names.isKept.Load()
	if followsMoves {
		keptLookupDone, _ = names.pending(name)
	}
	doubt := func() {
		if followsMoves && keptLookupDone == nil {
			keptLookupDone = names.doubt(name, began)
		}
	}
	for lookupDone != nil || len(a.running) > 0 {
		select {
		case <-lookupDone:
			lookupDone = nil
			addrs, err := names.result(name, a.to)
			if isNotFound(err) && len(addrs) == 0 { // the name is gone, so ignore its cached addresses
				return nil, socket.LookupError(err)
			}
			if err != nil && len(a.addrs) == 0 {
				failure = socket.LookupError(err)
			}
			a.add(ctx, addrs)
		case <-fallback:
			a.add(ctx, remembered)
		case <-next.C:
			doubt()
			a.try(ctx)
		case <-keptLookupDone: // the server may have moved
			keptLookupDone = nil
			addrs, _ := names.result(name, a.to)
			a.tryNew(ctx, addrs)
		case d := <-a.done:
			a.running = slices.DeleteFunc(a.running, func(r *attempt) bool { return r == d })
			if d.err == nil {
				names.answered(name, d.addr)
				return d.conn, nil
			}
			failure = socket.ConnectError(d.err, awa.Addr(d.addr, a.port))
			doubt()
			a.try(ctx)
		case <-ctx.Done():
			if len(a.running) > 0 {
				return nil, socket.ConnectError(ctx.Err(), "")
			}
			// The previous lookup's error may name the unresponsive name server.
			if _, err := names.result(name, a.to); err != nil {
				return nil, socket.LookupError(err)
			}
			return nil, failure
		}
	}
	return nil, failure
}

// add queues the addresses that are new, and tries one unless one is being tried.
func (a *attempts) add(ctx context.Context, addrs []string) {
	for _, addr := range addrs {
		if !slices.Contains(a.addrs, addr) {
			a.addrs = append(a.addrs, addr)
		}
	}
	if len(a.running) == 0 {
		a.try(ctx)
	}
}

// tryNew is like add, but tries a new address at once.
func (a *attempts) tryNew(ctx context.Context, addrs []string) {
	known := len(a.addrs)
	a.add(ctx, addrs)
	if a.tried == known {
		a.try(ctx)
	}
}

// try tries the next address. If too many attempts are under way, it cancels the
// oldest one.
func (a *attempts) try(ctx context.Context) {
	if a.tried == len(a.addrs) {
		return
	}
	if len(a.running) == AddressesAtOnce {
		a.running[0].cancel()
		a.running = a.running[1:]
	}
	ctx, cancel := context.WithCancel(ctx)
	d := &attempt{addr: a.addrs[a.tried], cancel: cancel}
	a.running = append(a.running, d)
	a.tried++
	go func() {
		d.conn, d.err = a.dial(ctx, "tcp", awa.Addr(d.addr, a.port))
		if ctx.Err() == nil {
			select {
			case a.done <- d:
				return
			case <-ctx.Done():
			}
		}
		if d.err == nil {
			d.conn.Close()
		}
	}()
}
