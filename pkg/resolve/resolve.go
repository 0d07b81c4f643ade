// Package resolve looks up host names with Go's resolver, and tells an unknown name from a failing name server where that
// resolver doesn't. Names adds a cache, paces the lookups, and connects to the addresses of a name.
package resolve

import (
	"context"
	"errors"
	"net"
	"sync"

	"are-we-alive/pkg/awa"
)

// Dial opens a connection, as net.Dialer.DialContext does. It is an alias, so that callers can pass their own types.
type Dial = func(ctx context.Context, network, addr string) (net.Conn, error)

// Resolver uses the system's name service. The zero value is ready to use.
type Resolver struct {
	// Dial connects to a name server. nil means as net.DefaultResolver does.
	Dial Dial
	// IsStrict makes a lookup fail if any of its queries times out, fails or is refused.
	IsStrict bool
}

// LookupHost returns the addresses of host. A short name is not found if every search domain denies it, even if the query
// for the bare name then fails: systemd-resolved never passes such a query on.
func (r Resolver) LookupHost(ctx context.Context, host string) ([]string, error) {
	system := net.DefaultResolver
	if r.Dial == nil {
		r.Dial = system.Dial
	}
	if r.Dial == nil {
		r.Dial = new(net.Dialer).DialContext
	}
	l := &lookup{Resolver: r, isDenied: map[string]bool{}}
	resolver := net.Resolver{
		PreferGo: r.IsStrict || system.PreferGo, StrictErrors: r.IsStrict || system.StrictErrors, Dial: l.dial,
	}
	addrs, err := resolver.LookupHost(ctx, host)
	if err != nil && l.isUnknownShortName() {
		return nil, &net.DNSError{Err: awa.NoSuchHost, Name: host, IsNotFound: true}
	}
	return addrs, err
}

// lookup watches the queries for one name.
type lookup struct {
	Resolver

	mu                     sync.Mutex
	isDenied               map[string]bool // by question, for the names with a domain
	bareSent, bareAnswered int             // the queries for a name without a domain
}

func (l *lookup) isUnknownShortName() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, isDenied := range l.isDenied {
		if !isDenied {
			return false
		}
	}
	return len(l.isDenied) > 0 && l.bareSent > 0 && l.bareAnswered >= l.bareSent
}

// dial is called once for each query.
func (l *lookup) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := l.Dial(ctx, network, addr)
	if udp, ok := conn.(*net.UDPConn); ok {
		return &query{UDPConn: udp, lookup: l}, err
	}
	return conn, err
}

// The header of a DNS message (RFC 1035, section 4.1.1).
const (
	headerSize      = 12
	rcodeOffset     = 3
	rcodeMask       = 0x0f
	rcodeNoSuchName = 3
	rcodeRefused    = 5
)

// query is the connection of one query.
type query struct {
	*net.UDPConn
	*lookup
	question string // the message without its header, which begins with the labels of the name
}

// isBare reports whether the name has a single label.
func (q *query) isBare() bool { return q.question[1+int(q.question[0])] == 0 }

// Write sends the resolver's message.
func (q *query) Write(message []byte) (int, error) {
	q.question = string(message[headerSize:])
	q.mu.Lock()
	if q.isBare() {
		q.bareSent++
	} else {
		q.isDenied[q.question] = false
	}
	q.mu.Unlock()
	return q.UDPConn.Write(message)
}

// Read reads one message. For a strict lookup, it turns a refusal into a network error: net.Resolver.StrictErrors stops at
// network errors and SERVFAIL, but continues with the next search domain after a refusal.
func (q *query) Read(message []byte) (int, error) {
	n, err := q.UDPConn.Read(message)
	if n < headerSize {
		return n, err
	}
	rcode := message[rcodeOffset] & rcodeMask
	q.mu.Lock()
	if q.isBare() {
		q.bareAnswered++
	} else {
		q.isDenied[q.question] = rcode == rcodeNoSuchName
	}
	q.mu.Unlock()
	if q.IsStrict && rcode == rcodeRefused {
		return 0, &net.OpError{Op: "read", Net: "udp", Err: errors.New("query refused")}
	}
	return n, err
}
