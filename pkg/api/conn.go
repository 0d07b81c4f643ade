package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
)

// pool keeps connections open for the next request.
type pool struct {
	most int           // idle connections in all
	keep time.Duration // how long one stays idle
	// wanted reports whether a caller is waiting for a descriptor. It may be nil.
	wanted func() bool

	mu     sync.Mutex
	idle   map[string][]idleConn // by address, the newest last
	count  int
	room   int // the limit on idle connections, less the pending attempts
	pruned time.Time
	closed bool
	round  int // counts the calls of close
}

type idleConn struct {
	net.Conn
	since time.Time
}

// has reports whether there is an idle connection.
func (p *pool) has(addr string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.idle[addr]) > 0
}

// get returns an idle connection, or nil.
func (p *pool) get(addr string) net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	conns := p.idle[addr]
	for len(conns) > 0 {
		c := conns[len(conns)-1]
		conns = conns[:len(conns)-1]
		p.count--
		if time.Since(c.since) < p.keep {
			p.setIdle(addr, conns)
			return c.Conn
		}
		c.Close()
	}
	p.setIdle(addr, conns)
	return nil
}

func (p *pool) setIdle(addr string, conns []idleConn) {
	if len(conns) == 0 {
		delete(p.idle, addr)
		return
	}
	p.idle[addr] = conns
}

// now returns the current round. Call it before taking or opening a connection, and pass the result to put.
func (p *pool) now() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.round
}

// put adds a connection to the pool. It closes it instead if the pool is full or has been closed since round.
func (p *pool) put(addr string, c net.Conn, round int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.pruned) >= p.keep/4 {
		p.prune()
	}
	if p.closed || p.round != round || p.count >= min(p.most, p.room) || p.wanted != nil && p.wanted() {
		c.Close()
		return
	}
	if p.idle == nil {
		p.idle = map[string][]idleConn{}
	}
	p.idle[addr] = append(p.idle[addr], idleConn{c, time.Now()})
	p.count++
}

// attempt reserves room for one connection. It returns a wrapper for done that releases the room.
func attempt[T any](p *pool, done func(T, error)) func(T, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.room--; p.count > p.room {
		for addr := range p.idle { // not the oldest, which a sweep needs next
			p.drop(addr)
			break
		}
	}
	return func(v T, err error) {
		p.mu.Lock()
		p.room++
		p.mu.Unlock()
		done(v, err)
	}
}

// drop closes an idle connection to an address. The caller holds mu.
func (p *pool) drop(addr string) {
	conns := p.idle[addr]
	conns[0].Close()
	p.count--
	p.setIdle(addr, conns[1:])
}

// prune closes expired idle connections. Without it, connections to removed nodes would stay open.
func (p *pool) prune() {
	p.pruned = time.Now()
	for addr, conns := range p.idle {
		fresh := conns[:0]
		for _, c := range conns {
			if time.Since(c.since) < p.keep {
				fresh = append(fresh, c)
				continue
			}
			c.Close()
			p.count--
		}
		p.setIdle(addr, fresh)
	}
}

// dropOldest closes the connection that has been idle for the longest time, and
// reports whether there was one.
func (p *pool) dropOldest() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	oldest, at := "", time.Time{}
	for addr, conns := range p.idle { // the oldest first
		if at.IsZero() || conns[0].since.Before(at) {
			oldest, at = addr, conns[0].since
		}
	}
	if at.IsZero() {
		return false
	}
	p.drop(oldest)
	return true
}

// close closes the idle connections, and makes put close those now in use. With forGood, put closes later ones too.
func (p *pool) close(forGood bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conns := range p.idle {
		for _, c := range conns {
			c.Close()
		}
	}
	p.idle, p.count, p.closed = nil, 0, p.closed || forGood
	p.round++
}

// dial connects to addr, unless opened is not nil, and secures the connection. uid is the expected agent, or "" for
// any. waited is the time spent waiting for a file descriptor. The error is an *awa.PingError.
func (c *Client) dial(ctx context.Context, addr, uid string, opened net.Conn) (conn net.Conn, waited time.Duration,
	err error) {
	if conn = opened; conn == nil {
		if conn, waited, err = c.open(ctx, addr); err != nil {
			return nil, waited, err
		}
	}
	if c.cfg.Secure == nil {
		return conn, waited, nil
	}
	safe, err := c.cfg.Secure(ctx, conn, addr, uid)
	if err != nil {
		return nil, waited, &awa.PingError{Stage: awa.StageTLS, Err: plain(err)}
	}
	return safe, waited, nil
}

// open is the part of dial that opens a connection.
func (c *Client) open(ctx context.Context, addr string) (conn net.Conn, waited time.Duration, err error) {
	host, port, err := awa.ParseAddr(addr, awa.DefaultPort)
	if err != nil {
		return nil, 0, &awa.PingError{Stage: awa.StageResolve, Err: err}
	}
	needs := 1
	if _, err := netip.ParseAddr(host); err != nil && c.cfg.MaxOpen > 1 {
		needs = 2 // a name's lookup has two sockets, and two of its addresses may be tried at once
	}
	if waited, err = c.permits.acquire(ctx, needs); err != nil {
		return nil, waited, err
	}
	if conn, err = c.connect(ctx, host, port); err != nil {
		c.permits.release(needs)
		return nil, waited, err
	}
	c.permits.release(needs - 1)
	return c.permits.releaseOnClose(conn), waited, nil
}

// plain reduces a network error to its cause, such as "connection refused". The caller already knows the addresses.
func plain(err error) error {
	var errno syscall.Errno
	var dns *net.DNSError
	switch {
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.As(err, &dns) && dns.IsTimeout && dns.Server != "":
		return fmt.Errorf("name server %s: %w", serverOf(dns.Server), errNoAnswer)
	case errors.Is(err, context.DeadlineExceeded), awa.IsTimeout(err):
		return errNoAnswer
	case errors.As(err, &dns) && dns.IsNotFound:
		return errors.New(awa.NoSuchHost)
	case errors.As(err, &dns) && dns.Server != "":
		return fmt.Errorf("name server %s: %w", serverOf(dns.Server), dnsWords(dns))
	case errors.As(err, &errno):
		return errno
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // during a handshake, or TLS without close_notify
		return errClosed
	}
	return err
}

// serverOf is a name server's address without the usual port.
func serverOf(addr string) string { return strings.TrimSuffix(addr, ":53") }

// dnsWords returns the cause of a DNS error without the port numbers, which differ each time.
func dnsWords(err *net.DNSError) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	for _, errno := range []syscall.Errno{syscall.ECONNREFUSED, syscall.ENETUNREACH, syscall.EHOSTUNREACH,
		syscall.EPERM} { // by the firewall of this server
		if strings.HasSuffix(err.Err, errno.Error()) {
			return errno
		}
	}
	return errors.New(err.Err)
}

// errNoAnswer is a timeout. It matches context.DeadlineExceeded in errors.Is.
var errNoAnswer error = noAnswer{}

type noAnswer struct{}

func (noAnswer) Error() string        { return "no answer in time" }
func (noAnswer) Is(target error) bool { return target == context.DeadlineExceeded }

// bound makes reads and writes on c fail when ctx ends. release undoes that, and reports whether c is still usable.
func bound(ctx context.Context, c net.Conn) (release func() bool) {
	if at, ok := ctx.Deadline(); ok {
		c.SetDeadline(at)
	}
	stop := context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) })
	return func() bool {
		if !stop() {
			return false
		}
		return c.SetDeadline(time.Time{}) == nil
	}
}

// streamConn is a connection whose first bytes were read into a buffer.
type streamConn struct {
	net.Conn
	r *bufio.Reader
}

// Read reads the buffered bytes first.
func (c *streamConn) Read(p []byte) (int, error) { return c.r.Read(p) }
