// Package echo sends ICMP echo requests, as ping(8) does, to thousands of hosts at once. It uses ping sockets if the
// system permits them, and otherwise raw sockets. Package probe decides when to ping and what silence means.
//
// Each ping has a goroutine, and all of them share a few sockets. Replies are also read between the writes, so a Sender
// can't send faster than it receives, and a busy server doesn't lose replies to a full receive buffer.
package echo

import (
	"context"
	"net"
	"sync"
	"time"
)

// Sender pings hosts. It is safe for concurrent use.
type Sender struct {
	resolve    func(ctx context.Context, host string) ([]string, error)
	open       opener
	permission permission
	requests   requests
	v4, v6     *sockets

	mu      sync.Mutex      // keeps a ping from starting while the Sender is being closed
	ctx     context.Context // ends when the Sender is closed
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns a Sender that has no sockets yet. resolve returns the addresses of a host name, as resolve.Names.Addresses
// does. It must return soon after its context ends.
func New(resolve func(ctx context.Context, host string) ([]string, error)) *Sender {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Sender{resolve: resolve, open: openSocket, ctx: ctx, cancel: cancel}
	s.requests.pending = map[token]request{}
	open := func(proto protocol, kind int) (int, error) { return s.open(proto, kind) }
	s.v4 = newSockets(icmp4(), open, s.requests.readReplies)
	s.v6 = newSockets(icmp6(), open, s.requests.readReplies)
	return s
}

// Start sends one echo request to each address of host, and waits for an answer until ctx ends. It returns immediately.
// From another goroutine, it calls sent if a request has left, and then done once. They can call Start.
//
// The error is an *awa.PingError. It has StageResolve if host has no address, and awa.ErrCantPing if this process lacks
// the means to send. If the host was silent, the error wraps that of ctx.
func (s *Sender) Start(ctx context.Context, host string, sent func(), done func(rtt time.Duration, err error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		go done(0, cantPing(net.ErrClosed))
		return
	}
	s.running.Go(func() {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stop := context.AfterFunc(s.ctx, cancel)
		defer stop()
		rtt, err := s.ping(ctx, host, sent)
		if err != nil && s.ctx.Err() != nil {
			err = cantPing(net.ErrClosed)
		}
		done(rtt, err)
	})
}

// Close closes the sockets. Pending and later pings end with awa.ErrCantPing.
func (s *Sender) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.running.Wait()
	s.v4.close()
	s.v6.close()
}
