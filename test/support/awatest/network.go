package awatest

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"are-we-alive/pkg/api"
)

// network connects the agents of one cluster. It is TCP on loopback, but tracks both ends of each
// connection so that tests can partition it. Connections to any other address are refused, so
// nothing leaves the machine.
type network struct {
	mu      sync.Mutex
	ports   []*port // by agent
	conns   map[*conn]bool
	side    map[int]int // each agent's side of the partition; 0 by default
	silent  bool        // calls across the cut hang, otherwise they are refused
	changed chan struct{}
}

// outside is the caller index of the test itself, which reaches every side.
const outside = -1

// port is an agent's listener. It stays bound while the agent is down, so that no other process
// takes it.
type port struct {
	of   *network
	host int // index of the agent
	tcp  *net.TCPListener
	up   bool
	dies bool // its outgoing calls hang, so it learns nothing while it dies
}

func newNetwork() *network {
	return &network{conns: map[*conn]bool{}, side: map[int]int{}, changed: make(chan struct{})}
}

// add allocates a port for the next agent.
func (n *network) add() (int, error) {
	tcp, err := listenLoopback()
	if err != nil {
		return 0, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports = append(n.ports, &port{of: n, host: len(n.ports), tcp: tcp})
	return len(n.ports) - 1, nil
}

func listenLoopback() (*net.TCPListener, error) {
	return net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
}

// addr is the address of an agent.
func (n *network) addr(host int) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ports[host].tcp.Addr().String()
}

// move assigns a new port to a stopped agent.
func (n *network) move(host int) error {
	tcp, err := listenLoopback()
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	old := n.ports[host].tcp
	n.ports[host] = &port{of: n, host: host, tcp: tcp}
	return old.Close()
}

// attach opens an agent's port for one run.
func (n *network) attach(host int) net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.ports[host]
	p.up = true
	p.tcp.SetDeadline(time.Time{})
	return &listener{port: p, closed: make(chan struct{})}
}

// kill closes all of an agent's connections and calls stop. It blocks new connections in both
// directions until the agent is attached again.
func (n *network) kill(host int, stop func()) {
	dies := func(dies bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.ports[host].up, n.ports[host].dies = false, dies
		n.wakeDialers()
	}
	dies(true)
	// The kernel would still deliver the agent's last requests. Read late, they would show it alive after its death.
	farEnds := n.farEnds(host)
	n.drop(func(c *conn) bool { return c.from == host || c.to == host || farEnds[endsOf(c)] })
	stop()
	dies(false)
}

// ends identifies one end of a connection.
type ends struct{ local, remote string }

func endsOf(c net.Conn) ends {
	return ends{local: c.LocalAddr().String(), remote: c.RemoteAddr().String()}
}

// farEnds returns the other ends of an agent's outgoing connections.
func (n *network) farEnds(host int) map[ends]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := map[ends]bool{}
	for c := range n.conns {
		if c.from == host && c.to != host {
			near := endsOf(c)
			all[ends{local: near.remote, remote: near.local}] = true
		}
	}
	return all
}

// cut partitions some agents from all others, including those in other cuts.
func (n *network) cut(silent bool, hosts []int) {
	n.mu.Lock()
	n.silent = silent
	next := 0
	for _, side := range n.side {
		next = max(next, side)
	}
	for _, h := range hosts {
		n.side[h] = next + 1
	}
	n.wakeDialers()
	n.mu.Unlock()
	n.drop(func(c *conn) bool { return n.isPartitioned(c.from, c.to) })
}

// heal undoes all cuts.
func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.side)
	n.wakeDialers()
}

// wakeDialers wakes the calls that hang; the caller holds mu.
func (n *network) wakeDialers() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// isPartitioned reports whether a cut separates two agents; the caller holds mu.
func (n *network) isPartitioned(from, to int) bool {
	return from != outside && to != outside && n.side[from] != n.side[to]
}

// isDying reports whether an agent is being killed; the caller holds mu.
func (n *network) isDying(host int) bool { return host != outside && n.ports[host].dies }

// drop resets connections, discarding undelivered data.
func (n *network) drop(which func(*conn) bool) {
	n.mu.Lock()
	var conns []*conn
	for c := range n.conns {
		if which(c) {
			conns = append(conns, c)
		}
	}
	n.mu.Unlock()
	for _, c := range conns {
		c.TCPConn.SetLinger(0)
		c.Close()
	}
}

// close releases the ports.
func (n *network) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.ports {
		p.tcp.Close()
	}
}

// dialer returns the dial function for an agent, or for the test (outside).
func (n *network) dialer(from int) api.Dial {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		to, err := n.route(ctx, from, addr)
		if err != nil {
			return nil, err
		}
		c, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return n.track(c, from, to)
	}
}

// route returns the agent at an address. It blocks while a silent cut separates that agent from the
// caller.
func (n *network) route(ctx context.Context, from int, addr string) (int, error) {
	for {
		n.mu.Lock()
		to := n.find(addr)
		dies := n.isDying(from)
		refused := to < 0 || !n.bothUp(from, to)
		parted := !refused && n.isPartitioned(from, to)
		silent, changed := n.silent, n.changed
		n.mu.Unlock()
		switch {
		case dies:
		case refused || parted && !silent:
			return 0, refusal()
		case !parted:
			return to, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// find returns the agent at an address, or -1; the caller holds mu.
func (n *network) find(addr string) int {
	for _, p := range n.ports {
		if p.tcp.Addr().String() == addr {
			return p.host
		}
	}
	return -1
}

func refusal() error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
}

// conn is a connection whose two ends are known. For an accepted connection, both are set to the
// accepting agent.
type conn struct {
	*net.TCPConn
	of       *network
	from, to int
}

// bothUp reports whether both ends of a connection are up. The caller holds n.mu.
func (n *network) bothUp(from, to int) bool {
	callerUp := from == outside || n.ports[from].up
	return callerUp && n.ports[to].up
}

// track registers a new connection, unless its ends were partitioned in the meantime.
func (n *network) track(tcp net.Conn, from, to int) (net.Conn, error) {
	c := &conn{tcp.(*net.TCPConn), n, from, to}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isPartitioned(from, to) || !n.bothUp(from, to) {
		c.TCPConn.Close()
		return nil, refusal()
	}
	n.conns[c] = true
	return c, nil
}

// Write fails while the writing agent dies. Its connections are closed one by one, and in between it must not answer one
// agent and fail another.
func (c *conn) Write(b []byte) (int, error) {
	c.of.mu.Lock()
	dies := c.of.isDying(c.from)
	c.of.mu.Unlock()
	if dies {
		return 0, net.ErrClosed
	}
	return c.TCPConn.Write(b)
}

// Close closes the connection.
func (c *conn) Close() error {
	c.of.mu.Lock()
	delete(c.of.conns, c)
	c.of.mu.Unlock()
	return c.TCPConn.Close()
}

// listener is an agent's port during one run.
type listener struct {
	port   *port
	once   sync.Once
	closed chan struct{}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for {
		tcp, err := l.port.tcp.Accept()
		select {
		case <-l.closed:
			if err == nil {
				tcp.Close()
			}
			return nil, net.ErrClosed
		default:
		}
		if err != nil {
			return nil, err
		}
		if c, err := l.port.of.track(tcp, l.port.host, l.port.host); err == nil {
			return c, nil
		}
	}
}

// Close implements net.Listener. It wakes Accept and keeps the port bound.
func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.port.of.mu.Lock()
		l.port.up = false
		l.port.of.mu.Unlock()
		l.port.tcp.SetDeadline(time.Unix(1, 0))
	})
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.port.tcp.Addr() }
