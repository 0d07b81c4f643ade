package host

import (
	"context"
	"net"
	"sync"
	"time"
)

// listener merges several listeners, or stands in for a listener that opens later.
type listener struct {
	addr     net.Addr
	accepted chan accepted
	open     context.Context // ends with Close
	close    context.CancelFunc
	running  sync.WaitGroup
}

// accepted is what an Accept returned.
type accepted struct {
	conn net.Conn
	err  error
}

func newListener(addr net.Addr) *listener {
	ctx, cancel := context.WithCancel(context.Background())
	return &listener{addr: addr, accepted: make(chan accepted), open: ctx, close: cancel}
}

// Join returns a listener that accepts connections from both. Its address is the first one's.
func Join(first, second net.Listener) net.Listener {
	l := newListener(first.Addr())
	l.running.Go(func() { l.acceptFrom(first) })
	l.running.Go(func() { l.acceptFrom(second) })
	return l
}

// retryEvery is how often ListenLate tries.
const retryEvery = time.Second

// ListenLate returns a listener that opens addr as soon as it can. It calls onOpen once the port is open.
func ListenLate(addr string, onOpen func()) net.Listener {
	at, err := net.ResolveTCPAddr("tcp", addr)
	if err != nil {
		at = &net.TCPAddr{} // the name may resolve later
	}
	l := newListener(at)
	l.running.Go(func() {
		for {
			select {
			case <-time.After(retryEvery):
			case <-l.open.Done():
				return
			}
			if ln, err := net.Listen("tcp", addr); err == nil {
				onOpen()
				l.acceptFrom(ln)
				return
			}
		}
	})
	return l
}

// acceptFrom forwards the connections from ln, and closes ln when l is closed.
func (l *listener) acceptFrom(ln net.Listener) {
	l.running.Go(func() {
		<-l.open.Done()
		ln.Close()
	})
	for l.open.Err() == nil {
		conn, err := ln.Accept()
		select {
		case l.accepted <- accepted{conn, err}:
		case <-l.open.Done():
			if conn != nil {
				conn.Close()
			}
		}
	}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.addr }

// Close implements net.Listener. It returns when the ports are free.
func (l *listener) Close() error {
	l.close()
	l.running.Wait()
	return nil
}
