package api

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// call sends a request and passes a successful answer to read. An error from read means that the peer is not an agent.
// If a pooled connection turns out to be dead and the request is safe to repeat, call retries once.
func (c *Client) call(ctx context.Context, addr string, req request, read func(*response) error) error {
	ctx, cancel := inTime(ctx)
	defer cancel()
	round := c.pool.now()
	if !req.fresh {
		if conn := c.kept(addr, req); conn != nil {
			err := c.use(ctx, conn, round, addr, req, read)
			var dead *awa.PingError
			// A forbidden request was not processed, so it can be retried. The connection's key may have been removed.
			forbidden := errors.Is(err, awa.ErrForbidden) && c.cfg.Secure != nil && ctx.Err() == nil
			if !forbidden && (!errors.As(err, &dead) || ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) ||
				req.once) {
				return err
			}
		}
	}
	began := time.Now()
	conn, waited, err := c.dial(ctx, addr, "", req.conn)
	if err == nil {
		err = c.use(ctx, conn, round, addr, req, read)
	}
	return c.ownDelay(err, waited, began)
}

// kept takes a connection from the pool, or returns nil. For a request that must not be repeated, it skips connections
// that the agent has closed, because a failure would leave the outcome unknown.
func (c *Client) kept(addr string, req request) net.Conn {
	conn := c.pool.get(addr)
	for conn != nil && req.once && !stillOpen(conn) {
		conn.Close()
		conn = c.pool.get(addr)
	}
	return conn
}

// use sends a request over conn, and returns conn to the pool if it is reusable. For round, see pool.now.
func (c *Client) use(ctx context.Context, conn net.Conn, round int, addr string, req request,
	read func(*response) error) error {
	br := c.reader(conn)
	release := bound(ctx, conn)
	whole, err := c.exchange(conn, br, hostOf(conn, addr), req, read)
	givenUp(ctx, err)
	good := release() && whole && br.Buffered() == 0
	c.readers.Put(br)
	if good {
		c.pool.put(addr, conn, round)
	} else {
		conn.Close()
	}
	return err
}

// givenUp marks err as a cancellation if ctx was canceled. bound makes cancellations look like read timeouts.
func givenUp(ctx context.Context, err error) {
	var ping *awa.PingError
	if errors.As(err, &ping) && errors.Is(ctx.Err(), context.Canceled) {
		ping.Err = context.Canceled
	}
}

// exchange writes a request and reads its answer. It reports whether the answer
// was read whole and the connection may serve another request.
func (c *Client) exchange(w io.Writer, br *bufio.Reader, host string, req request,
	read func(*response) error) (whole bool, err error) {
	raw, err := c.encode(host, req)
	if err != nil {
		return false, err
	}
	want := statusOK
	if req.raftTo != "" {
		want = statusSwitching
	}
	_, err = w.Write(raw)
	var a *response
	if err == nil {
		a, err = readResponse(br, req.bound.Bytes, want)
	}
	if err != nil {
		return false, &awa.PingError{Stage: stageOf(err), Err: plain(err)}
	}
	whole = !a.last
	if a.status != want {
		return whole, refusal(a)
	}
	if err := read(a); err != nil {
		return false, &awa.PingError{Stage: awa.StageReply, Err: err}
	}
	return whole, nil
}

// stageOf returns the stage of a read or write error. See ClientConfig.Secure.
func stageOf(err error) awa.Stage {
	if _, refused := errors.AsType[awa.Code](err); refused && !errors.Is(err, errNoAgent) {
		return awa.StageTLS
	}
	return awa.StageReply
}

// refusal converts an error answer to an error, and sanitizes its message.
func refusal(a *response) error {
	var body wire.ErrorBody
	if err := json.Unmarshal(a.body, &body); err != nil || body.Error == "" || body.Code.Check() != nil {
		return &awa.PingError{Stage: awa.StageReply, Err: fmt.Errorf("%w (HTTP status %d)", errNoAgent, a.status)}
	}
	fault := &awa.Fault{Code: body.Code, Text: awa.CleanText(body.Error)}
	if body.Code == awa.ErrPlainHTTP {
		return &awa.PingError{Stage: awa.StageTLS, Err: fault}
	}
	return fault
}

// encode returns a request as it is sent.
func (c *Client) encode(host string, req request) (raw []byte, err error) {
	headers := make([]wire.Header, 0, 10)
	add := func(name, value string) { headers = append(headers, wire.Header{Name: name, Value: value}) }
	add("Host", host)
	add("User-Agent", "are-we-alive/"+awa.Version)
	if c.cfg.Caller != nil {
		caller := c.cfg.Caller()
		if req.newcomer {
			caller = awa.Caller{UID: caller.UID, Instance: caller.Instance, Addr: caller.Addr}
		}
		headers = wire.AppendCaller(headers, caller)
	}
	if req.hops > 0 {
		add(wire.HeaderHops, strconv.Itoa(req.hops))
	}
	if req.key != "" {
		add(wire.HeaderKey, req.key)
	}
	if req.raftTo != "" {
		add(wire.HeaderTo, req.raftTo)
		add("Connection", "Upgrade")
		add("Upgrade", wire.RaftProtocol)
	}
	var body []byte
	if req.body != nil {
		if body, err = wire.Encode(req.body); err != nil {
			return nil, awa.Faultf(awa.ErrBadInput, "the request can't be written as JSON: %v", err)
		}
		add("Content-Type", "application/json")
	}
	if req.method == methodPost {
		add("Content-Length", strconv.Itoa(len(body)))
	}
	target := strings.TrimSuffix(req.path+"?"+req.query, "?")
	raw = fmt.Appendf(make([]byte, 0, 512), "%s %s HTTP/1.1\r\n", cmp.Or(req.method, methodGet), target)
	for _, h := range headers {
		if strings.ContainsFunc(h.Value, unicode.IsControl) { // prevents header injection
			return nil, awa.Faultf(awa.ErrBadInput, "the header %s can't contain the control character in %q", h.Name, h.Value)
		}
		for _, part := range []string{h.Name, ": ", h.Value, "\r\n"} {
			raw = append(raw, part...)
		}
	}
	return append(append(raw, "\r\n"...), body...), nil
}

func (c *Client) reader(conn net.Conn) *bufio.Reader {
	if r, ok := c.readers.Get().(*bufio.Reader); ok {
		r.Reset(conn)
		return r
	}
	return bufio.NewReader(conn)
}
