package resolve

import (
	"context"
	"net"
	"net/netip"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// AddressesAtOnce limits the parallel attempts of Connect, and so the descriptors that it needs.
const AddressesAtOnce = 2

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
	began := time.Now()
	if err := n.requireAnswer(ctx, host, to); err != nil {
		return nil, err
	}
	name := n.watch(host, to, began)
	r := &race{dial: dial, port: port.String(), atOnce: AddressesAtOnce}
	if winner := r.run(ctx, &name); winner != nil {
		n.answered(name.h, winner.Addr)
		return winner.Conn, nil
	}
	waitedForLookup := name.lookupDone != nil && len(r.running) == 0
	if waitedForLookup { // the previous lookup's error may name the unresponsive name server
		_, name.err = n.result(name.h, to)
	}
	switch {
	case name.err != nil && (name.isUnknown || waitedForLookup || len(r.failures) == 0):
		return nil, socket.LookupError(name.err)
	case len(r.failures) == 0:
		return nil, &awa.PingError{Stage: awa.StageResolve, Err: socket.ErrNoAnswer}
	}
	last := r.failures[len(r.failures)-1]
	return nil, socket.ConnectError(last.Err, awa.Addr(last.Addr, port))
}

// nameWatch follows the lookups of a name during a race. The zero value adds no address.
type nameWatch struct {
	names        *Names
	h            *hostName
	to           Target
	began        time.Time
	followsMoves bool

	lookupDone  <-chan struct{}  // closed when the name has a result
	fallback    <-chan time.Time // fires when the race should start with remembered, because the lookup is slow
	remembered  []string
	recheckDone <-chan struct{} // closed when a background lookup ends, which shows whether the server has moved

	err       error // of the lookup behind lookupDone
	isUnknown bool  // that lookup has denied the name, and left no address to try
}

// watch starts a lookup of host if one is needed. began is when the caller began to connect.
func (n *Names) watch(host string, to Target, began time.Time) nameWatch {
	h, done, patience := n.begin(host)
	w := nameWatch{names: n, h: h, to: to, began: began, lookupDone: done, fallback: time.After(patience)}
	w.remembered, _ = n.result(h, to)
	w.followsMoves = to != ToPort && n.isKept.Load()
	if w.followsMoves {
		w.recheckDone, _ = n.pending(h)
	}
	return w
}

// takeResult returns the addresses after lookupDone is closed, and records the lookup's error.
func (w *nameWatch) takeResult() (addrs []string) {
	w.lookupDone = nil
	addrs, w.err = w.names.result(w.h, w.to)
	w.isUnknown = isNotFound(w.err) && len(addrs) == 0
	return addrs
}

// takeRecheck returns the addresses after recheckDone is closed.
func (w *nameWatch) takeRecheck() []string {
	w.recheckDone = nil
	addrs, _ := w.names.result(w.h, w.to)
	return addrs
}

// doubt notes that an attempt has failed or stalled, which can start a background lookup.
func (w *nameWatch) doubt() {
	if w.followsMoves && w.recheckDone == nil {
		w.recheckDone = w.names.doubt(w.h, w.began)
	}
}
