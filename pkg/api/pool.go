package api

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"are-we-alive/pkg/awa"
)

// pool keeps connections open for the next request, and limits the file descriptors of all connections.
type pool struct {
	keepIdle time.Duration       // how long one stays idle
	permits  *semaphore.Weighted // one for each descriptor; nil for no limit
	waiting  atomic.Int32        // callers that lack permits
	round    atomic.Int64        // counts the calls of close; read it before taking or opening a connection

	mu      sync.Mutex
	idle    map[string][]idleConn // by address, the newest last
	expiry  *time.Timer           // calls expire; nil if no call is due
	count   int
	maxIdle int // idle connections in all
	room    int // another limit on them, less the pending attempts
	// overtime has the flights whose callers have left. Like idle connections, they give way to other calls.
	overtime map[*flight]bool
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

// get returns the newest idle connection, or nil. It skips those that the kernel knows to be lost. Each would cost its
// ping the wait for a second attempt, and a firewall that restarts drops thousands at once.
func (p *pool) get(addr string) net.Conn {
	for {
		c, ok := p.takeNewest(addr)
		if !ok {
			return nil
		}
		if time.Since(c.since) < keepAliveOverdue || !missesKeepAlives(c.Conn) {
			return c.Conn
		}
		c.Close()
	}
}

// keepAliveOverdue is the silence after which a keep-alive probe should have been answered. Package net has the kernel
// send one after 15 s, and that timer can be an eighth late.
const keepAliveOverdue = 18 * time.Second

func (p *pool) takeNewest(addr string) (c idleConn, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.idle[addr])
	if n == 0 {
		return idleConn{}, false
	}
	return p.take(addr, n-1), true
}

// take removes an idle connection. p.mu must be held.
func (p *pool) take(addr string, i int) idleConn {
	idle := p.idle[addr]
	c := idle[i]
	p.count--
	if len(idle) == 1 {
		delete(p.idle, addr)
	} else {
		p.idle[addr] = slices.Delete(idle, i, i+1)
	}
	return c
}

// put adds a connection to the pool. It closes it instead if the pool is full or has been closed since round, or if
// somebody waits for its descriptor.
func (p *pool) put(addr string, conn net.Conn, round int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isFull := p.count >= p.maxIdle || p.count+len(p.overtime) >= p.room
	if p.round.Load() != round || isFull || p.waiting.Load() > 0 {
		conn.Close()
		return
	}
	p.idle[addr] = append(p.idle[addr], idleConn{Conn: conn, since: time.Now()})
	p.count++
	if p.expiry == nil {
		p.expiry = time.AfterFunc(p.keepIdle, p.expire)
	}
}

// dropOldest closes the connection to an address that has been idle longest, if there is one.
func (p *pool) dropOldest(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle[addr]) > 0 {
		p.take(addr, 0).Close()
	}
}

// expiryRounds is how often expire runs at most within keepIdle, because it visits every address.
const expiryRounds = 16

// expire closes the connections that have been idle for keepIdle.
func (p *pool) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopExpiry()
	now := time.Now()
	for addr := range p.idle {
		for len(p.idle[addr]) > 0 && now.Sub(p.idle[addr][0].since) >= p.keepIdle {
			p.take(addr, 0).Close()
		}
	}
	if p.count > 0 {
		p.expiry = time.AfterFunc(p.keepIdle/expiryRounds, p.expire)
	}
}

// stopExpiry cancels the next call of expire. p.mu must be held.
func (p *pool) stopExpiry() {
	if p.expiry != nil {
		p.expiry.Stop()
		p.expiry = nil
	}
}

// dropOne closes any idle connection, or else ends a flight in overtime, and reports whether there was one. It avoids
// picking by age, because a sweep needs the oldest next. p.mu must be held.
func (p *pool) dropOne() bool {
	for addr := range p.idle {
		p.take(addr, 0).Close()
		return true
	}
	for f := range p.overtime {
		delete(p.overtime, f)
		f.cancel()
		return true
	}
	return false
}

// beginOvertime lets a flight continue without its caller, if an answer is likely and there is room for it. It reports
// whether it did.
func (p *pool) beginOvertime(f *flight) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	hasRoom := len(p.overtime) < p.maxIdle && p.waiting.Load() == 0
	if !hasRoom {
		return false
	}
	extended := f.extend()
	if !extended {
		return false
	}
	p.overtime[f] = true
	p.fit()
	return true
}

// endOvertime forgets a flight that has ended.
func (p *pool) endOvertime(f *flight) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.overtime, f)
}

// fit drops idle connections and flights in overtime until there is room for the rest. p.mu must be held.
func (p *pool) fit() {
	for p.count+len(p.overtime) > p.room {
		dropped := p.dropOne()
		if !dropped {
			return
		}
	}
}

// reserve takes room for n pending attempts from the idle connections, or returns it if n is negative.
func (p *pool) reserve(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.room -= n
	p.fit()
}

// close closes the idle connections, and makes put close those now in use. With permanently, put closes later ones too,
// and all overtime ends.
func (p *pool) close(permanently bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.round.Add(1)
	p.stopExpiry()
	if permanently {
		p.maxIdle = 0
		for f := range p.overtime {
			f.cancel()
		}
	}
	for addr := range p.idle {
		for len(p.idle[addr]) > 0 {
			p.take(addr, 0).Close()
		}
	}
}

// acquire takes n permits, closing idle connections if necessary. If that is not enough, it waits, and returns for how
// long. If ctx ends first, the error is an *awa.PingError.
func (p *pool) acquire(ctx context.Context, n int64) (waited time.Duration, err error) {
	if p.permits == nil || p.permits.TryAcquire(n) {
		return 0, nil
	}
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	for {
		p.mu.Lock()
		dropped := p.dropOne()
		p.mu.Unlock()
		if p.permits.TryAcquire(n) {
			return 0, nil
		}
		if !dropped {
			break
		}
	}
	began := time.Now()
	err = p.permits.Acquire(ctx, n)
	if err == nil {
		return time.Since(began), nil
	}
	if context.Cause(ctx) != context.Canceled {
		err = errNoPermit
	}
	return 0, &awa.PingError{Stage: awa.StageConnect, Err: err}
}

// permitConn is a connection whose Close releases its permit.
type permitConn struct {
	net.Conn
	release func()
}

// NetConn returns the connection below, as tls.Conn.NetConn does.
func (c *permitConn) NetConn() net.Conn { return c.Conn }

// Close closes the connection.
func (c *permitConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}
