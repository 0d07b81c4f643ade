package api

import (
	"context"
	"net"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// dsackTime is how long the report of a duplicate can follow the answer.
const dsackTime = time.Second

// StartSample is StartPing for an agent that measures packet loss. It sends report with the ping. If the ping is
// answered on a kept connection, it calls sample once, up to a second after done, with whether a packet of the request
// was lost. That needs Linux 4.19, and selective acknowledgments at both ends.
func (c *Client) StartSample(ctx context.Context, addr string, a *socket.Attempt, report awa.LossReport,
	sample func(lost bool), done func(awa.Self, error)) {
	c.startPing(ctx, addr, pingOptions{attempt: a, report: report, sample: sample}, done)
}

// tcpCounts are the kernel's counters for a connection.
type tcpCounts struct {
	retransmitted uint32 // packets that were sent again
	duplicates    uint32 // packets that the other end reported to have received twice (DSACK, RFC 2883)
}

// sampling is a request whose packets are counted. The zero sampling counts nothing.
type sampling struct {
	before tcpCounts
	sample func(lost bool)
}

// startSampling is called before a request is written to a kept connection. sample may be nil.
func startSampling(conn net.Conn, sample func(lost bool)) sampling {
	if sample == nil {
		return sampling{}
	}
	before, ok := readTCPCounts(conn)
	if !ok {
		return sampling{}
	}
	return sampling{before: before, sample: sample}
}

// answered is called after the answer was read. It returns the connection to use from now on.
func (s sampling) answered(conn net.Conn) net.Conn {
	if s.sample == nil {
		return conn
	}
	after, ok := readTCPCounts(conn)
	if !ok {
		return conn
	}
	if after.retransmitted == s.before.retransmitted {
		s.sample(false)
		return conn
	}
	// The kernel also retransmits if the answer is lost or slow. Then both copies arrive, and the other end says so.
	settle := sync.OnceFunc(func() {
		if later, ok := readTCPCounts(conn); ok {
			s.sample(later.duplicates == s.before.duplicates)
		}
	})
	time.AfterFunc(dsackTime, settle)
	return &unsettledConn{Conn: conn, settle: settle}
}

// unsettledConn is an idle connection whose last request was retransmitted. Its sample is taken after dsackTime, or
// before the connection is used or closed, whichever is first.
type unsettledConn struct {
	net.Conn
	settle func()
}

// Close closes the connection.
func (c *unsettledConn) Close() error {
	c.settle()
	return c.Conn.Close()
}

// settled takes the pending sample of an idle connection, if it has one, and returns the connection to use.
func settled(conn net.Conn) net.Conn {
	c, ok := conn.(*unsettledConn)
	if !ok {
		return conn
	}
	c.settle()
	return c.Conn
}
