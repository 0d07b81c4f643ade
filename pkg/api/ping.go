package api

import (
	"cmp"
	"context"
	"net"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// Ping pings an agent. If fresh is set, it opens a new connection.
//
// If ctx times out while a new connection is making progress, Ping fails, but the set-up continues for up to 10 s, and
// the next call can use the connection. In that case the error wraps an awa.Overtime.
func (c *Client) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	return c.ping(ctx, addr, request{fresh: fresh})
}

// StartPing is an asynchronous Ping, for callers that ping thousands of agents at once. It calls done from another
// goroutine. Connecting to an IP address needs no waiting goroutine, unless MaxOpen is set.
func (c *Client) StartPing(ctx context.Context, addr string, fresh bool, done func(awa.Self, error)) {
	c.startPing(ctx, addr, request{fresh: fresh}, done)
}

// startPing is the part that StartPing and StartSample share.
func (c *Client) startPing(ctx context.Context, addr string, req request, done func(awa.Self, error)) {
	c.pool.reserve(1)
	req.dialed = time.Now()
	ping := func(conn net.Conn, err error) {
		var self awa.Self
		if err == nil {
			req.conn = conn
			req.fresh = req.fresh || conn != nil
			self, err = c.ping(ctx, addr, req)
		} else {
			err = connectError(err, addr)
		}
		c.pool.reserve(-1)
		done(self, err)
	}
	usePooled := !req.fresh && c.pool.has(addr)
	if usePooled {
		go func() {
			growStack()
			ping(nil, nil)
		}()
		return
	}
	started := c.connector.start(ctx, addr, ping)
	if !started {
		go ping(nil, nil)
	}
}

// growStack grows a new goroutine's stack in one step, while there is little to copy. Otherwise the stack of a ping
// doubles several times, deep in its calls.
//
//go:noinline
func growStack() {
	var frame [10 << 10]byte
	retain(frame[:])
}

// retain stops the compiler from removing a variable.
//
//go:noinline
func retain([]byte) {}

// ping sends a ping. req says only which connection to use, and what to measure.
func (c *Client) ping(ctx context.Context, addr string, req request) (awa.Self, error) {
	var body wire.PingBody
	req.path = wire.PathPing
	req.bound = PingBound()
	req.answer = &body.Status
	err := c.call(ctx, addr, req, func(r *response) error {
		err := decode(r, &body)
		if err != nil || body.Status.UID == "" {
			self, ok := c.parseOriginal(r.body)
			if !ok {
				return cmp.Or(err, errNoAgent)
			}
			body.Status = self
		}
		return body.Status.Check()
	})
	if err != nil {
		return awa.Self{}, pingError(err)
	}
	return body.Status, nil
}

// parseOriginal parses a ping answer from the original program, which works only without a key. That program reports state
// -1 for an empty list.
func (c *Client) parseOriginal(body []byte) (awa.Self, bool) {
	var b struct {
		Status struct {
			MacAddr string  `json:"macaddr"`
			State   *int64  `json:"db_state"`
			Time    int64   `json:"time"`
			UID     *string `json:"uid"`
		} `json:"status"`
	}
	if c.cfg.Secure != nil || json.Unmarshal(body, &b) != nil {
		return awa.Self{}, false
	}
	s := b.Status
	validState := s.State != nil && *s.State >= -1
	if s.UID != nil || s.MacAddr == "" || !validState || s.Time <= 0 {
		return awa.Self{}, false
	}
	return awa.Self{MacAddr: s.MacAddr, State: uint64(max(*s.State, 0)), Time: s.Time, Version: awa.VersionOriginal}, true
}

// pingError turns the refusal of a ping into an error about the program that answers.
// Our agents refuse a ping only because of its key. Any other code must not be taken
// for a condition of this process, such as awa.ErrShortage.
func pingError(err error) error {
	refusal, ok := err.(*awa.Fault)
	if !ok || refusal.Code == awa.ErrForbidden {
		return err
	}
	text := "what answers there refuses a ping: " + refusal.Text
	return &awa.PingError{Stage: awa.StageReply, Err: &awa.Fault{Code: awa.ErrNoAgent, Text: text}}
}
