package server

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"testing"

	"are-we-alive/pkg/delta"
)

// deltaListener answers through package delta, as between two agents. Requests are plain.
type deltaListener struct{ net.Listener }

func (l deltaListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &deltaConn{conn, delta.New(conn)}, nil
}

type deltaConn struct {
	net.Conn
	stream io.Writer
}

func (c *deltaConn) Write(p []byte) (int, error) { return c.stream.Write(p) }

func (c *deltaConn) NetConn() net.Conn { return c.Conn }

// An outbound-only agent asks for the status in every sweep.
func TestLongAnswers_costLittleWhenRepeated(t *testing.T) {
	for _, nodes := range []int{60, 200, 350} {
		addr, _ := serve(t, newLargeFake(t, nodes), func(s *Server) {
			s.secure = func(ln net.Listener, _ func(net.Addr, error)) net.Listener { return deltaListener{ln} }
		})
		request := get("/v1/status")
		conn := send(t, addr, request)
		var received bytes.Buffer
		answers := bufio.NewReader(delta.New(struct {
			io.Reader
			io.Writer
		}{io.TeeReader(conn, &received), conn}))
		first := readReply(t, answers, request)

		received.Reset()
		io.WriteString(conn, request)
		second := readReply(t, answers, request)
		if second.body != first.body {
			t.Errorf("%d nodes: the second answer differs: %.300s", nodes, second)
		}
		if received.Len() > len(second.body)/100 {
			t.Errorf("%d nodes: %d unchanged bytes take %d", nodes, len(second.body), received.Len())
		}
	}
}
