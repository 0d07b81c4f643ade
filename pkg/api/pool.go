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
	idle    map[string][]*idleConn // by address, the newest last
	count   int
	maxIdle int // idle connections in all
	room    int // another limit on them, less the pending attempts
	// overtime has the set-ups whose pings have timed out. Like idle connections, they give way to other calls.
	overtime map[*setUp]bool
}

type idleConn struct {
	net.Conn
	expiry *time.Timer
}

// has reports whether there is an idle connection.
func (p *pool) has(addr string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.idle[addr]) > 0
}

// get returns the newest idle connection, or nil.
func (p *pool) get(addr string) net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle[addr]); n > 0 {
		return p.take(addr, n-1)
	}
	return nil
}

// take removes an idle connection. p.mu must be held.
func (p *pool) take(addr string, i int) net.Conn {
	c := p.idle[addr][i]
	c.expiry.Stop()
	p.count--
	p.idle[addr] = slices.Delete(p.idle[addr], i, i+1)
	if len(p.idle[addr]) == 0 {
		delete(p.idle, addr)
	}
	return c.Conn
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
	c := &idleConn{Conn: conn}
	c.expiry = time.AfterFunc(p.keepIdle, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if i := slices.Index(p.idle[addr], c); i >= 0 {
			p.take(addr, i).Close()
		}
	})
	p.idle[addr] = append(p.idle[addr], c)
	p.count++
}

// dropOne closes any idle connection, or else ends a set-up in overtime, and reports whether there was one. It avoids
// picking by age, because a sweep needs the oldest next. p.mu must be held.
func (p *pool) dropOne() bool {
	for addr := range p.idle {
		p.take(addr, 0).Close()
		return true
	}
	for s := range p.overtime {
		delete(p.overtime, s)
		s.cancel()
		return true
	}
	return false
}

// beginOvertime lets a set-up continue after its ping, if it is making progress and there is room for it. It reports
// whether it did.
func (p *pool) beginOvertime(s *setUp) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	hasRoom := len(p.overtime) < p.maxIdle && p.waiting.Load() == 0
	if !hasRoom {
		return false
	}
	extended := s.extend()
	if !extended {
		return false
	}
	p.overtime[s] = true
	p.fit()
	return true
}

// endOvertime forgets a set-up that has ended.
func (p *pool) endOvertime(s *setUp) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.overtime, s)
}

// fit drops idle connections and set-ups in overtime until there is room for the rest. p.mu must be held.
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
	if permanently {
		p.maxIdle = 0
		for s := range p.overtime {
			s.cancel()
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
