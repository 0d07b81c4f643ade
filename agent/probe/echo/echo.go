// Package echo sends ICMP echo requests, as ping(8) does, to thousands of hosts at once. It uses ping sockets if the
// system permits them, and otherwise raw sockets. Package probe decides when to ping and what silence means.
//
// One goroutine writes all requests and reads all replies. Because it reads between its writes, it can't send faster
// than it receives, and a busy server doesn't lose replies to a full receive buffer.
package echo

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Sender pings hosts. It is safe for concurrent use.
type Sender struct {
	resolve    func(ctx context.Context, host string) ([]string, error)
	open       opener
	permission permission

	ctx     context.Context // ends when the Sender is closed
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	inbox *inbox // nil until the first ping has started the loop
}

// New returns a Sender that has no sockets yet. resolve returns the addresses of a host name, as api.Names.Addresses
// does. It must return soon after its context ends.
func New(resolve func(ctx context.Context, host string) ([]string, error)) *Sender {
	ctx, cancel := context.WithCancel(context.Background())
	return &Sender{resolve: resolve, open: openSocket, ctx: ctx, cancel: cancel}
}

// Start sends one echo request to each address of host, and waits for an answer until ctx ends. It returns immediately.
// From another goroutine, it calls sent if a request has left, and then done once. They must not block, because that
// delays all other pings. They can call Start.
//
// The error is an *awa.PingError. It has StageResolve if host has no address, and awa.ErrCantPing if this process lacks
// the means to send. If the host was silent, the error wraps that of ctx.
func (s *Sender) Start(ctx context.Context, host string, sent func(), done func(rtt time.Duration, err error)) {
	p := &ping{ctx: ctx, sent: sent, done: done}
	addr, err := netip.ParseAddr(host)
	if err == nil && addr.Zone() == "" {
		p.addrs = []address{{ip: addr.Unmap()}}
		s.submit(p)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		go done(0, cantPing(net.ErrClosed))
		return
	}
	s.running.Go(func() { s.lookUpAndSubmit(p, host) })
}

// lookUpAndSubmit starts a ping of a host whose name or zone must be looked up first.
func (s *Sender) lookUpAndSubmit(p *ping, host string) {
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	stop := context.AfterFunc(s.ctx, cancel)
	defer stop()
	addrs, err := s.lookUp(ctx, host)
	switch {
	case s.ctx.Err() != nil:
		p.done(0, cantPing(net.ErrClosed))
	case err != nil:
		p.done(0, err)
	default:
		p.addrs = addrs
		s.submit(p)
	}
}

// submit passes p to the loop.
func (s *Sender) submit(p *ping) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.ensureLoop(); err != nil {
		go p.done(0, cantPing(err))
		return
	}
	s.inbox.put(p)
}

// ensureLoop starts the loop unless it is running. The caller holds mu.
func (s *Sender) ensureLoop() error {
	if s.ctx.Err() != nil {
		return net.ErrClosed
	}
	if s.inbox != nil {
		return nil
	}
	in, err := newInbox()
	if err != nil {
		return err
	}
	s.inbox = in
	s.running.Go(newLoop(in, s.open).run)
	return nil
}

// Close closes the sockets. Pending and later pings end with awa.ErrCantPing.
func (s *Sender) Close() {
	s.mu.Lock()
	s.cancel()
	if s.inbox != nil {
		s.inbox.stop()
		s.inbox = nil
	}
	s.mu.Unlock()
	s.running.Wait()
}
