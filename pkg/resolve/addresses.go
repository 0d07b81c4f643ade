package resolve

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// Addresses returns the addresses of a node without an agent. A name that has left the DNS has none. If the name
// servers fail or are slow, it returns the addresses of the last successful lookup. The error is an *awa.PingError.
func (n *Names) Addresses(ctx context.Context, host string) ([]string, error) {
	if err := n.requireAnswer(ctx, host, ToPort); err != nil {
		return nil, err
	}
	name, lookupDone, patience := n.begin(host)
	var fallback <-chan time.Time
	if remembered, _ := n.result(name, ToPort); len(remembered) > 0 {
		fallback = time.After(patience)
	}
	select {
	case <-lookupDone:
	case <-fallback:
	case <-ctx.Done():
	}
	addrs, err := n.result(name, ToPort)
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case err != nil:
		return nil, socket.LookupError(err)
	}
	return nil, &awa.PingError{Stage: awa.StageResolve, Err: socket.ErrNoAnswer}
}

// Dial opens a TCP connection as net.Dialer.DialContext does, to one of the Addresses of the host in addr.
func (n *Names) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := new(net.Dialer).DialContext
	host, service, splitErr := net.SplitHostPort(addr)
	port, portErr := net.LookupPort(network, service)
	_, ipErr := netip.ParseAddr(host)
	if splitErr != nil || portErr != nil || ipErr == nil || host == "" {
		return dial(ctx, network, addr)
	}
	conn, err := n.Connect(ctx, dial, host, awa.Port(port), ToService)
	if err != nil {
		return nil, fmt.Errorf("dial %s %s: %w", network, addr, err)
	}
	return conn, nil
}

// requireAnswer returns an error with awa.ErrCantPing if a kept name has no address, and no name server has denied it.
// It queues a lookup if one is due.
//
// A failed lookup of an agent is left to the caller, because the diagnosis compares it with the agent's own calls.
func (n *Names) requireAnswer(ctx context.Context, host string, to Target) error {
	if !n.isKept.Load() {
		return nil
	}
	h := n.need(host, to)
	n.awaitLookup(ctx, h, to)
	addrs, err := n.result(h, to)
	switch {
	case len(addrs) > 0, isNotFound(err), err != nil && to == ToAgent:
		return nil
	case err == nil:
		err = awa.ErrNotLookedUp
	}
	return &awa.PingError{Stage: awa.StageResolve, Err: noAddressError{socket.RootCause(err)}}
}

// awaitLookup waits for the lookup of a kept name: briefly if the name has a result, and otherwise for half of the time,
// which leaves the rest to the node.
func (n *Names) awaitLookup(ctx context.Context, h *hostName, to Target) {
	done, wait := n.pending(h)
	if done == nil {
		return
	}
	if addrs, err := n.result(h, to); len(addrs) == 0 && err == nil {
		wait = lookupTimeout
	}
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	select {
	case <-done:
	case <-time.After(wait):
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
}

// noAddressError means that a host was not tried. It hides its cause, so that nobody takes the name server's silence
// or refusal for the host's.
type noAddressError struct{ cause error }

func (e noAddressError) Error() string { return "can't look up the name: " + e.cause.Error() }

func (e noAddressError) Is(target error) bool {
	return target == awa.ErrCantPing || (target == awa.ErrNotLookedUp && e.cause == target)
}
