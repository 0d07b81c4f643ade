package consensus

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// streamLayer is Raft's network: connections that agents open to each other over
// the API's port. A server's address is its agent's uid, so that a changed
// host or port needs no change of the configuration.
//
// While this agent's disk is unusable, no stream opens and none sends anything. Raft
// sends heartbeats from goroutines that never touch the disk, so a leader that
// can't decide any edit would otherwise keep the lead.
type streamLayer struct {
	uid            string
	dial           func(ctx context.Context, uid string) (net.Conn, error)
	isDiskUnusable func() bool
	incoming       chan net.Conn
	ctx            context.Context
	cancel         context.CancelFunc

	mu    sync.Mutex
	open  map[*stream]bool // closed by Close, because raft leaves inbound streams open
	drops int              // how often drop was called
}

// errDiskUnusable is the error of all streams while the disk is unusable.
var errDiskUnusable = errors.New("the local disk hangs or has failed")

func newStreamLayer(uid string, isDiskUnusable func() bool,
	dial func(context.Context, string) (net.Conn, error)) *streamLayer {
	s := &streamLayer{uid: uid, dial: dial, isDiskUnusable: isDiskUnusable, incoming: make(chan net.Conn),
		open: map[*stream]bool{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// stream is a connection of a streamLayer.
type stream struct {
	net.Conn
	layer *streamLayer
}

// Write writes to the connection, unless the disk is unusable.
func (c *stream) Write(b []byte) (int, error) {
	if c.layer.isDiskUnusable() {
		return 0, errDiskUnusable
	}
	return c.Conn.Write(b)
}

// Close closes the connection.
func (c *stream) Close() error {
	c.layer.mu.Lock()
	delete(c.layer.open, c)
	c.layer.mu.Unlock()
	return c.Conn.Close()
}

// dropCount returns how often drop was called so far.
func (s *streamLayer) dropCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.drops
}

// track registers conn. It closes conn instead if drop was called after the caller read drops.
func (s *streamLayer) track(conn net.Conn, drops int) (net.Conn, error) {
	c := &stream{conn, s}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil || drops != s.drops {
		conn.Close()
		return nil, net.ErrClosed
	}
	s.open[c] = true
	return c, nil
}

// accept hands in a connection that another agent opened.
func (s *streamLayer) accept(conn net.Conn) {
	if s.isDiskUnusable() { // its requests would pile up behind Raft's main loop
		conn.Close()
		return
	}
	c, err := s.track(conn, s.dropCount())
	if err != nil {
		return
	}
	select {
	case s.incoming <- c:
	case <-s.ctx.Done():
		c.Close()
	}
}

// Accept implements net.Listener.
func (s *streamLayer) Accept() (net.Conn, error) {
	select {
	case c := <-s.incoming:
		return c, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer.
func (s *streamLayer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if s.isDiskUnusable() {
		return nil, errDiskUnusable
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	drops := s.dropCount()
	conn, err := s.dial(ctx, string(to))
	if err != nil {
		return nil, err // the log names the agent
	}
	return s.track(conn, drops)
}

// Close closes all streams and ends Accept.
func (s *streamLayer) Close() error {
	s.cancel()
	s.drop()
	return nil
}

// drop closes all streams, including those being opened, and returns how many were open. Raft reopens them.
func (s *streamLayer) drop() int {
	s.mu.Lock()
	open := s.open
	s.open = map[*stream]bool{}
	s.drops++
	s.mu.Unlock()
	for c := range open {
		c.Conn.Close()
	}
	return len(open)
}

// Addr implements net.Listener.
func (s *streamLayer) Addr() net.Addr { return address(s.uid) }

// address is a uid as a net.Addr.
type address string

func (address) Network() string  { return "awa" }
func (a address) String() string { return string(a) }
