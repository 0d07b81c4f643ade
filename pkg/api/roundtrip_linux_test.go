package api

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/socket"
	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// busyFor is how long the tests keep data waiting. It is several ticks of any kernel.
const busyFor = 50 * time.Millisecond

// holdData returns when the data that arrived last on conn is busyFor old.
func holdData(t *testing.T, conn net.Conn) {
	testaid.Eventually(t, "the data has waited", func() bool { return socket.TimesOf(conn).SinceData >= busyFor })
}

// timePing returns the round trip of a ping, and how long the whole call took.
func timePing(t *testing.T, c *Client, addr string) (roundTrip, took time.Duration) {
	t.Helper()
	began := time.Now()
	self, err := c.Ping(t.Context(), addr, false)
	testaid.NoError(t, err)
	return self.RoundTrip, time.Since(began)
}

// busyReader is a connection whose process is too busy to use what it has read.
type busyReader struct {
	net.Conn
	t *testing.T
}

func (c busyReader) NetConn() net.Conn { return c.Conn }

func (c busyReader) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	holdData(c.t, c.Conn)
	return n, err
}

func TestPing_roundTripLeavesOutOwnDelays(t *testing.T) {
	for name, delay := range map[string]func(*testing.T, net.Conn) net.Conn{
		"a slow set-up": func(t *testing.T, conn net.Conn) net.Conn {
			holdData(t, conn) // a new connection counts from its handshake
			return conn
		},
		"a busy caller": func(t *testing.T, conn net.Conn) net.Conn { return busyReader{conn, t} },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPeer(t, servePings)
			c := NewClient(ClientConfig{Secure: func(_ context.Context, conn net.Conn, _, _ string) (net.Conn, error) {
				return delay(t, conn), nil
			}})
			defer c.Close()
			if roundTrip, took := timePing(t, c, p.addr); roundTrip <= 0 || roundTrip > took-busyFor/2 {
				t.Errorf("the round trip is %v of %v, want it without a delay of %v", roundTrip, took, busyFor)
			}
		})
	}
}

func TestPing_roundTripIgnoresImpossibleHeader(t *testing.T) {
	for _, value := range []string{"", "soon", "-40", "40.5", "3600000", "9223372036854775807", "18446744073750"} {
		p := newPeer(t, func(conn net.Conn, _ int) {
			readRequest(conn)
			holdData(t, conn)
			io.WriteString(conn, strings.Replace(pingAnswer, "\r\n", "\r\n"+wire.HeaderHeld+": "+value+"\r\n", 1))
		})
		if roundTrip, took := timePing(t, newClient(t), p.addr); roundTrip < busyFor/2 || roundTrip > took {
			t.Errorf("%q: the round trip is %v of %v, want it with the delay of %v", value, roundTrip, took, busyFor)
		}
	}
}
