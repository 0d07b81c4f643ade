package server

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"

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
	open []*guarded // the most recently used last
}

// guarded is a connection that a guard counts.
type guarded struct {
	net.Conn
	of     *guard
	origin netip.Prefix
	// Guarded by of.mu:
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
	c := &guarded{Conn: conn, of: g}
	if tcp, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		ip := tcp.AddrPort().Addr().Unmap()
		c.origin, _ = ip.Prefix(min(64, ip.BitLen()))
	}
	c.countAs(stranger)
	return c
}

// countAs sets the client's role, and closes another connection if that role has too many.
func (c *guarded) countAs(role awa.Role) {
	g := c.of
	var evicted *guarded
	g.mu.Lock()
	if c.role != role {
		g.remove(c)
		evicted = g.toEvict(role)
		g.remove(evicted)
		c.role, c.busy, g.open = role, role != stranger, append(g.open, c)
	}
	g.mu.Unlock()
	if evicted != nil {
		g.log.line(slog.LevelWarn, string(role), "too many connections: closing the oldest idle ones", "clients", role,
			"of", evicted.origin.String())
		evicted.Conn.Close()
	}
}

// toEvict returns the oldest idle connection of the origin that has the most, or nil if the role has room. If all of
// them are busy, it returns the one with the oldest request. The caller holds mu.
func (g *guard) toEvict(role awa.Role) (found *guarded) {
	if len(g.open) < g.limits[role] {
		return nil
	}
	all := slices.DeleteFunc(slices.Clone(g.open), func(c *guarded) bool { return c.role != role })
	if len(all) < g.limits[role] {
		return nil
	}
	size := map[netip.Prefix]int{}
	for _, c := range all {
		size[c.origin]++
	}
	for _, c := range all {
		if found == nil || size[c.origin] > size[found.origin] ||
			size[c.origin] == size[found.origin] && found.busy && !c.busy {
			found = c
		}
	}
	return found
}

// remove stops counting a connection, and reports whether it was counted. The caller holds mu.
func (g *guard) remove(c *guarded) bool {
	i := slices.Index(g.open, c)
	if i >= 0 {
		g.open = slices.Delete(g.open, i, i+1)
	}
	return i >= 0
}

// setBusy notes that a request begins or has ended.
func (c *guarded) setBusy(busy bool) {
	g := c.of
	g.mu.Lock()
	defer g.mu.Unlock()
	c.pins = result{}
	if c.role != stranger && g.remove(c) {
		c.busy, g.open = busy, append(g.open, c)
	}
}

// pin counts the result behind an answer, and closes the connections whose older results no longer fit.
func (c *guarded) pin(r result) {
	g := c.of
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.remove(c) {
		c.pins, g.open = r, append(g.open, c)
	}
	fits, total := map[any]bool{nil: true, r.key: true}, r.weight
	for _, other := range slices.Backward(g.open) {
		if _, counted := fits[other.pins.key]; !counted {
			total += other.pins.weight
			fits[other.pins.key] = total <= g.retained
		}
		if !fits[other.pins.key] {
			other.Conn.Close()
		}
	}
}

// release stops counting the connection.
func (c *guarded) release() {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	c.of.remove(c)
}

// closeStrangers closes all connections that have not carried a request.
func (g *guard) closeStrangers() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.open {
		if c.role == stranger {
			c.Conn.Close()
		}
	}
}
