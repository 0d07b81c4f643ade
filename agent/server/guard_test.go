package server

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// fakeConn is a connection from an address that records whether it was closed.
type fakeConn struct {
	net.Conn
	from   netip.Addr
	closed bool
}

func (c *fakeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: c.from.AsSlice()} }
func (c *fakeConn) Close() error         { c.closed = true; return nil }

// Each client is written as an address number and a letter: s stranger, c idle check, b busy check, m idle member,
// r Raft stream. closed has the indexes of the clients that must be evicted.
func TestGuard_evicts(t *testing.T) {
	addrs := map[byte]string{'1': "192.0.2.1", '2': "192.0.2.2", '3': "192.0.2.3", '4': "::ffff:192.0.2.1",
		'5': "2001:db8::5", '6': "2001:db8::6"}
	for name, c := range map[string]struct {
		clients string
		closed  []int
	}{
		"nothing within the limits":            {"1m 1m 1m 1c 1c 1c 1s 1s 1s", nil},
		"the oldest of equal groups":           {"1s 2s 3s 5s", []int{0}},
		"from the largest group":               {"2c 1c 1c 3c", []int{1}},
		"an idle one before a busy one":        {"1b 1c 1b 2c", []int{1}},
		"a busy one if the group has no other": {"2c 1b 1b 3c", []int{1}},
		"only from the kind that is full":      {"1m 1c 1c 1c 1c 1s 1s 1s 1s", []int{1, 5}},
		"no Raft stream":                       {"1r 1m 1m 1m 1m", []int{1}},
		"with mapped IPv4 as one address":      {"2s 4s 1s 3s", []int{1}},
		"with an IPv6 network as one address":  {"2s 5s 6s 3s", []int{1}},
	} {
		limits := map[awa.Role]int{stranger: 3, awa.RoleCheck: 3, awa.RoleMember: 3}
		g := newServer(slog.New(slog.DiscardHandler), limits, 0).guard
		var all []*guarded
		for client := range strings.FieldsSeq(c.clients) {
			conn := g.admit(&fakeConn{from: netip.MustParseAddr(addrs[client[0]])})
			all = append(all, conn)
			switch client[1] {
			case 'c', 'b':
				conn.countAs(awa.RoleCheck)
			case 'm', 'r':
				conn.countAs(awa.RoleMember)
			}
			onState(conn, map[byte]fasthttp.ConnState{'c': fasthttp.StateIdle, 'm': fasthttp.StateIdle,
				'b': fasthttp.StateActive, 'r': fasthttp.StateHijacked}[client[1]])
		}
		var closed []int
		for i, conn := range all {
			if conn.Conn.(*fakeConn).closed {
				closed = append(closed, i)
			}
			onState(conn, fasthttp.StateClosed)
		}
		if !slices.Equal(closed, c.closed) || len(g.open) > 0 {
			t.Errorf("%s: closed %v, want %v; still counted: %v", name, closed, c.closed, g.open)
		}
	}
}

func TestLimitsFor(t *testing.T) {
	for n, want := range map[int][3]int{1: {1, 1, 1}, 1000: {250, 250, 436}, 100_000: {1024, 1024, 6080}} {
		if got := limitsFor(n); [3]int{got[stranger], got[awa.RoleCheck], got[awa.RoleMember]} != want {
			t.Errorf("%d connections: %v, want %v", n, got, want)
		}
	}
}

// The server closes an idle connection, and a connection whose client doesn't read the answer.
func TestServer_times(t *testing.T) {
	const short = 200 * time.Millisecond
	agent := newFake(t)
	agent.status.Nodes = slices.Repeat(agent.status.Nodes[:1], 20_000) // too large for the socket buffers
	addr, _ := serve(t, agent, func(s *Server) { s.http.IdleTimeout = short })
	awaitClose(t, send(t, addr, get("/ping")))

	var server *Server
	addr, _ = serve(t, agent, func(s *Server) {
		s.http.WriteTimeout = short
		server = s
	})
	send(t, addr, get("/v1/status")).Read(make([]byte, 1)) // the answer has begun
	testaid.Eventually(t, "the connection is closed", func() bool { return server.http.GetCurrentConcurrency() == 0 })
}
