package api

import (
	"context"
	"errors"
	"net"
)

// newStrictResolver returns a resolver whose lookups fail if any of their queries times out, fails or is refused.
// dial connects to a name server.
func newStrictResolver(dial Dial) *net.Resolver {
	dialStrict := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if udp, ok := conn.(*net.UDPConn); ok {
			return strictConn{udp}, err
		}
		return conn, err
	}
	return &net.Resolver{StrictErrors: true, PreferGo: true, Dial: dialStrict}
}

// The response code in the header of a DNS message (RFC 1035, section 4.1.1).
const (
	rcodeOffset  = 3
	rcodeMask    = 0x0f
	rcodeRefused = 5
)

// strictConn turns a name server's refusal into a network error. net.Resolver.StrictErrors stops at network errors and
// SERVFAIL, but continues with the next search domain after a refusal.
type strictConn struct{ *net.UDPConn }

// Read reads one DNS message.
func (c strictConn) Read(message []byte) (int, error) {
	n, err := c.UDPConn.Read(message)
	if n > rcodeOffset && message[rcodeOffset]&rcodeMask == rcodeRefused {
		return 0, &net.OpError{Op: "read", Net: "udp", Err: errors.New("query refused")}
	}
	return n, err
}
