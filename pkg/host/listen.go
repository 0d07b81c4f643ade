package host

import (
	"errors"
	"net"
	"sync"
	"time"
)

// listeners are two listeners as one, which has the address of the first.
type listeners struct {
	net.Listener
	also     net.Listener
	accepted chan accepted
	closed   chan struct{}
	close    func() error
}

// accepted is what an Accept returned.
type accepted struct {
	conn net.Conn
	err  error
}

// Join returns a listener that accepts connections from both. Its address is the first one's.
func Join(first, also net.Listener) net.Listener {
	l := &listeners{Listener: first, also: also, accepted: make(chan accepted), closed: make(chan struct{})}
	l.close = sync.OnceValue(func() error {
		close(l.closed)
		return errors.Join(first.Close(), also.Close())
	})
	for _, ln := range []net.Listener{first, also} {
		go l.acceptFrom(ln)
	}
	return l
}

// acceptFrom passes on what a listener accepts, until it is closed.
func (l *listeners) acceptFrom(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		select {
		case l.accepted <- accepted{conn, err}:
		case <-l.closed:
			if conn != nil {
				conn.Close()
			}
			return
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

// Accept implements net.Listener.
func (l *listeners) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listeners) Close() error { return l.close() }

// lateEvery is how often a lateListener tries.
const lateEvery = time.Second

// lateListener is a listener at an address that another program still has.
type lateListener struct {
	addr   net.Addr
	opened chan net.Listener // one, once it is there
	closed chan struct{}
	close  func() error
}

// ListenLate opens a port as soon as it is free, and calls then.
func ListenLate(addr string, then func()) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", addr)
	if err != nil {
		return nil, err
	}
	l := &lateListener{addr: at, opened: make(chan net.Listener, 1), closed: make(chan struct{})}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(lateEvery)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-l.closed:
				return
			}
			if ln, err := net.Listen("tcp", addr); err == nil {
				l.opened <- ln
				then()
				return
			}
		}
	}()
	l.close = sync.OnceValue(func() error {
		close(l.closed)
		<-ended
		select {
		case ln := <-l.opened:
			return ln.Close()
		default:
			return nil
		}
	})
	return l, nil
}

// Accept implements net.Listener.
func (l *lateListener) Accept() (net.Conn, error) {
	select {
	case ln := <-l.opened:
		l.opened <- ln
		return ln.Accept()
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener.
func (l *lateListener) Addr() net.Addr { return l.addr }

// Close implements net.Listener.
func (l *lateListener) Close() error { return l.close() }
