package server

import (
	"fmt"
	"net"
	"testing"
	"time"

	"are-we-alive/pkg/socket"
	"are-we-alive/test/support/testaid"
)

// busyFor is how long a request waits for a busy server. It is several ticks of any kernel.
const busyFor = 50 * time.Millisecond

// busyListener returns connections whose requests are at least busyFor old when the server gets them.
type busyListener struct {
	net.Listener
	t *testing.T
}

func (l busyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return busyConn{conn, l.t}, nil
}

type busyConn struct {
	net.Conn
	t *testing.T
}

func (c busyConn) NetConn() net.Conn { return c.Conn }

func (c busyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	testaid.Eventually(c.t, "the request has waited", func() bool {
		return err != nil || socket.TimesOf(unwrapGuarded(c).Conn).SinceData >= busyFor
	})
	return n, err
}

func TestPing_roundTripLeavesOutBusyServer(t *testing.T) {
	addr, _ := serve(t, newFake(t), func(s *Server) {
		s.secure = func(ln net.Listener, _ func(net.Addr, error)) net.Listener { return busyListener{ln, t} }
	})
	c := newClient(t)
	// On a busy machine a tick can be late, and then the client ignores the server's figure.
	testaid.Await(t, 20*time.Second, func() error {
		began := time.Now()
		self, err := c.Ping(t.Context(), addr, false)
		testaid.NoError(t, err)
		if took := time.Since(began); self.RoundTrip <= 0 || self.RoundTrip > took-busyFor {
			return fmt.Errorf("the round trip is %v of %v, want it without a delay of %v", self.RoundTrip, took, busyFor)
		}
		return nil
	})
}
