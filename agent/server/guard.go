package server

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
)

// stranger is the role of a client that has not shown a key.
const stranger awa.Role = "no key yet"

// guard limits connections, and the memory that their answers retain. Over a limit it closes an old connection, so
// clients that hold on can't keep new ones out. It works below TLS, before a stranger costs any computation.
type guard struct {
	limits   map[awa.Role]int // separate, so that other clients can't crowd out members
	retained int              // bytes
	log      *rateLimitedLog

	mu   sync.Mutex
	open []*guarded // in the order of their last requests
}

// guarded is a connection that a guard counts.
type guarded struct {
	net.Conn
	guard  *guard
	origin netip.Prefix
	// Guarded by guard.mu:
	role awa.Role
	busy bool   // with a request; never a stranger
	pins result // for the answer being sent
}

// result is the sweep, list or page behind a long answer. Results with the same key count once.
type result struct {
	key    any
	weight int // bytes
}

// admit counts a new connection as a stranger's. Its origin is the address or the IPv6 network, not the certificate,
// because one key can sign any number of those.
func (g *guard) admit(conn net.Conn) *guarded {
	c := &guarded{Conn: conn, guard: g}
	if tcp, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		ip := tcp.AddrPort().Addr().Unmap()
		c.origin, _ = ip.Prefix(min(64, ip.BitLen()))
	}
	c.countAs(stranger)
	return c
}

// unwrapGuarded unwraps a connection that a guard has admitted.
func unwrapGuarded(conn net.Conn) *guarded {
	if above, ok := conn.(interface{ NetConn() net.Conn }); ok { // TLS, or a wrapper from pkg/trust
		return unwrapGuarded(above.NetConn())
	}
	return conn.(*guarded)
}

// countAs notes a request in a role. If the role is new to c and has no room, it closes another connection.
func (c *guarded) countAs(role awa.Role) {
	g := c.guard
	var evicted *guarded
	g.mu.Lock()
	g.remove(c)
	if c.role != role && len(g.open) >= g.limits[role] {
		evicted = g.evict(role)
	}
	c.role = role
	c.busy = role != stranger
	g.open = append(g.open, c)
	g.mu.Unlock()
	if evicted != nil {
		g.log.line(slog.LevelWarn, string(role), "too many connections: closing the oldest idle ones", "clients", role,
			"of", evicted.origin.String())
		evicted.Close()
	}
}

// SetReadDeadline lets only members wait longer than idleTimeout. fasthttp has one limit for all clients.
func (c *guarded) SetReadDeadline(at time.Time) error {
	c.guard.mu.Lock()
	isMember := c.role == awa.RoleMember
	c.guard.mu.Unlock()
	if latest := time.Now().Add(idleTimeout); !isMember && at.After(latest) {
		at = latest
	}
	return c.Conn.SetReadDeadline(at)
}

// evict removes and returns the oldest idle connection of the origin that has the most, or nil if the role has room. If
// all are busy, it picks the connection with the oldest request. g.mu must be held.
func (g *guard) evict(role awa.Role) *guarded {
	all := slices.DeleteFunc(slices.Clone(g.open), func(c *guarded) bool { return c.role != role })
	if len(all) < g.limits[role] {
		return nil
	}
	perOrigin := map[netip.Prefix]int{}
	for _, c := range all {
		perOrigin[c.origin]++
	}
	victim := all[0]
	for _, c := range all {
		largerOrigin := perOrigin[c.origin] > perOrigin[victim.origin]
		equalOrigin := perOrigin[c.origin] == perOrigin[victim.origin]
		sparesBusy := victim.busy && !c.busy
		if largerOrigin || (equalOrigin && sparesBusy) {
			victim = c
		}
	}
	g.remove(victim)
	return victim
}

// remove stops counting a connection. g.mu must be held.
func (g *guard) remove(c *guarded) {
	if i := slices.Index(g.open, c); i >= 0 {
		g.open = slices.Delete(g.open, i, i+1)
	}
}

// onState notes the end of a request or of a connection. Raft streams are not counted, so they are never closed.
func onState(conn net.Conn, state fasthttp.ConnState) {
	c := unwrapGuarded(conn)
	c.guard.mu.Lock()
	defer c.guard.mu.Unlock()
	switch state {
	case fasthttp.StateIdle:
		c.busy = false
		c.pins = result{}
	case fasthttp.StateHijacked, fasthttp.StateClosed:
		c.guard.remove(c)
	}
}

// pin counts the result behind an answer, and closes the connections whose older results no longer fit.
func (c *guarded) pin(r result) {
	g := c.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(c)
	c.pins = r
	g.open = append(g.open, c)
	fits := map[any]bool{r.key: true}
	total := r.weight
	for _, other := range slices.Backward(g.open) {
		if other.pins.key == nil { // most connections, and every ping waits for mu
			continue
		}
		if _, counted := fits[other.pins.key]; !counted {
			total += other.pins.weight
			fits[other.pins.key] = total <= g.retained
		}
		if !fits[other.pins.key] {
			other.Close()
		}
	}
}

// closeStrangers closes all connections that have not carried a request.
func (g *guard) closeStrangers() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.open {
		if c.role == stranger {
			c.Close()
		}
	}
}
