package server

import (
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

// kind is what is known about a connection's client.
type kind int

const (
	stranger kind = iota // it has not shown a key yet
	checker              // it has a check key
	member               // it has the cluster key; without a key, every client is a member
	kinds                // how many there are
)

func (k kind) String() string { return [kinds]string{"no key yet", "check key", "cluster key"}[k] }

// limits are the connection limits for each kind. They are separate, so other clients can't crowd out members.
type limits [kinds]int

// An idle connection costs a file descriptor and 26 KiB, or 11 KiB without TLS. So strangers and check keys can each
// take 26 MiB.
const (
	// maxConns fits some thousand agents, each with one or two connections.
	maxConns = 8192
	// maxStrangers must be hundreds: after a restart, all other agents connect at once.
	maxStrangers = 1024
	maxChecks    = 1024
	// raftStreams is the room left for Raft, whose streams are not counted: four voters open up to four each.
	raftStreams = 64
)

// limitsFor divides n connections among the kinds.
func limitsFor(n int) limits {
	n = max(4, min(n, maxConns))
	l := limits{stranger: min(maxStrangers, n/4), checker: min(maxChecks, n/4)}
	l[member] = n - l[stranger] - l[checker] - min(raftStreams, n/4)
	return l
}

// guard is a listener that enforces limits. If a kind is full, the address with the most connections loses its oldest
// idle one. It counts by address, because one key can sign any number of certificates, and it works below TLS, before
// a stranger costs any computation.
type guard struct {
	net.Listener
	limits limits
	log    *rateLimitedLog
	clock  atomic.Int64 // counts the calls of setBusy

	mu     sync.Mutex
	open   [kinds]int
	groups [kinds]map[netip.Prefix][]*guarded
}

// guarded is a connection that a guard counts.
type guarded struct {
	net.Conn
	of         *guard
	origin     netip.Prefix
	authorized atomic.Bool  // its client has shown a role
	rank       atomic.Int64 // the lowest of a group is evicted first, see setBusy
	unread     atomic.Bool  // its client may still be sending a body that was refused
	kind       kind         // guarded by of.mu
}

func newGuard(inner net.Listener, l limits, log *rateLimitedLog) *guard {
	return &guard{Listener: inner, limits: l, log: log, groups: [kinds]map[netip.Prefix][]*guarded{{}, {}, {}}}
}

// Accept returns the next connection.
func (g *guard) Accept() (net.Conn, error) {
	conn, err := g.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return g.admit(conn), nil
}

// admit counts a new connection as a stranger's.
func (g *guard) admit(conn net.Conn) *guarded {
	c := &guarded{Conn: conn, of: g, origin: originOf(conn.RemoteAddr())}
	c.setBusy(false)
	g.count(c, stranger)
	return c
}

// authorize notes that the client has shown a role, with a request that is now under way.
func (c *guarded) authorize(role awa.Role) {
	if c.authorized.Swap(true) {
		return
	}
	c.setBusy(true)
	if role == awa.RoleMember {
		c.of.count(c, member)
	} else {
		c.of.count(c, checker)
	}
}

// setBusy notes that a request begins or has ended. Idle connections rank below busy ones, and older below newer ones.
func (c *guarded) setBusy(busy bool) {
	rank := c.of.clock.Add(1)
	if busy {
		rank += 1 << 62
	}
	c.rank.Store(rank)
}

// count moves a connection to a kind, and closes another one if the kind is full.
func (g *guard) count(c *guarded, k kind) {
	g.mu.Lock()
	g.remove(c)
	var evicted *guarded
	if g.open[k] >= g.limits[k] {
		evicted = g.toEvict(k)
		g.remove(evicted)
	}
	c.kind, g.groups[k][c.origin] = k, append(g.groups[k][c.origin], c)
	g.open[k]++
	g.mu.Unlock()

	if evicted != nil {
		g.log.line(slog.LevelWarn, k.String(), "too many connections: closing the oldest idle ones", "clients", k.String(),
			"of", evicted.origin.String())
		evicted.Conn.Close()
	}
}

// toEvict returns the oldest idle connection of the largest group. If all of them are busy, it returns the one with the
// oldest request: otherwise a client could keep others out by not reading. The caller holds mu.
func (g *guard) toEvict(k kind) (found *guarded) {
	most := 0
	for _, group := range g.groups[k] {
		if len(group) < most {
			continue
		}
		for _, c := range group {
			if len(group) > most || c.rank.Load() < found.rank.Load() {
				most, found = len(group), c
			}
		}
	}
	return found
}

// remove stops counting a connection, if it is counted. The caller holds mu.
func (g *guard) remove(c *guarded) {
	groups := g.groups[c.kind]
	i := slices.Index(groups[c.origin], c)
	if i < 0 {
		return
	}
	if groups[c.origin] = slices.Delete(groups[c.origin], i, i+1); len(groups[c.origin]) == 0 {
		delete(groups, c.origin)
	}
	g.open[c.kind]--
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
	for _, group := range g.groups[stranger] {
		for _, c := range group {
			c.Conn.Close()
		}
	}
}

// Close closes the connection, after the client has had time to read why its body was refused.
func (c *guarded) Close() error {
	if c.unread.Load() {
		c.linger()
	}
	c.release()
	return c.Conn.Close()
}

// maxUnread is how much of a refused body is read, in bytes, for the client to get the answer.
const maxUnread = 16 * maxBody

// linger closes the write side and drains the connection until the client closes it. Closing with unread data would
// reset the connection, and the client could lose the answer.
func (c *guarded) linger() {
	if c.CloseWrite() == nil && c.SetReadDeadline(time.Now().Add(readTimeout)) == nil {
		io.CopyN(io.Discard, c.Conn, maxUnread) // however it ends, the connection is closed next
	}
}

// guardedBelow unwraps conn to its *guarded, or returns nil.
func guardedBelow(conn net.Conn) *guarded {
	for conn != nil {
		switch c := conn.(type) {
		case *guarded:
			return c
		case interface{ NetConn() net.Conn }: // TLS, or a wrapper from pkg/trust
			conn = c.NetConn()
		default:
			return nil
		}
	}
	return nil
}

// CloseWrite closes the write side, if the connection supports that.
func (c *guarded) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// originOf returns the address, or the IPv6 network, that a connection is counted under;
// the zero Prefix for what is not TCP.
func originOf(addr net.Addr) netip.Prefix {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return netip.Prefix{}
	}
	ip := tcp.AddrPort().Addr().Unmap().WithZone("")
	bits := 64
	if ip.Is4() {
		bits = 32
	}
	return netip.PrefixFrom(ip, bits).Masked()
}
