package server

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/pkg/words"
)

// handle makes a handler that answers an error, or a panic, with a refusal.
func (s *Server) handle(serve func(*fasthttp.RequestCtx) error) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		defer func() {
			if p := recover(); p != nil {
				s.refuse(ctx, fmt.Errorf("panic: %v", p))
			}
		}()
		if err := serve(ctx); err != nil {
			s.refuse(ctx, err)
		}
	}
}

// refuse answers with an error as JSON: {"error":"…","code":"…"}.
func (s *Server) refuse(ctx *fasthttp.RequestCtx, err error) {
	status := statusOf(err)
	body := wire.ErrorBody{Error: err.Error(), Code: wire.CodeInternal}
	if !errors.As(err, &body.Code) { // not for a client to read
		body.Error = "the agent failed to handle this request: see its log"
	}
	if status == fasthttp.StatusInternalServerError {
		s.log.Error("request failed", "method", string(ctx.Method()), "path", string(ctx.Path()), "error", err)
	}
	answer(ctx, body) // strings never fail
	ctx.SetStatusCode(status)
}

// unreadable answers a request that could not be read.
func (s *Server) unreadable(ctx *fasthttp.RequestCtx, err error) {
	var small *fasthttp.ErrSmallBuffer
	switch {
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		s.refuse(ctx, awa.Faultf(wire.CodeTooLarge, "the body is larger than %d bytes: nothing was changed",
			s.http.MaxRequestBodySize))
		linger(ctx)
	case errors.As(err, &small):
		s.refuse(ctx, awa.Faultf(wire.CodeTooLarge, "the request's head is larger than %d bytes", maxHeader))
		ctx.SetStatusCode(fasthttp.StatusRequestHeaderFieldsTooLarge)
	case awa.IsTimeout(err):
		s.refuse(ctx, badInput("the request was still incomplete after %s", words.Duration(readTimeout)))
		ctx.SetStatusCode(fasthttp.StatusRequestTimeout)
	default:
		s.refuse(ctx, badInput("this is not a valid HTTP request: nothing was changed"))
	}
}

// linger sends the answer and drains the connection until the client closes it. Closing with unread data would reset
// the connection, and the client could lose the answer.
func linger(ctx *fasthttp.RequestCtx) {
	conn := ctx.Conn()
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(readTimeout))
	ctx.SetConnectionClose()
	ctx.Response.WriteTo(conn)
	io.CopyN(io.Discard, conn, 16*maxBody)
}

// statusOf maps an error's code to the HTTP status that fits it.
func statusOf(err error) int {
	code, _ := errors.AsType[awa.Code](err)
	switch code {
	case awa.ErrBadInput:
		return fasthttp.StatusBadRequest
	case awa.ErrForbidden:
		return fasthttp.StatusForbidden
	case awa.ErrUnknownNode, wire.CodeNotFound:
		return fasthttp.StatusNotFound
	case wire.CodeMethod:
		return fasthttp.StatusMethodNotAllowed
	case wire.CodeTooLarge:
		return fasthttp.StatusRequestEntityTooLarge
	case awa.ErrNameTaken, awa.ErrUIDTaken, awa.ErrConflict, awa.ErrKeyReused, awa.ErrGap, awa.ErrOtherCluster,
		awa.ErrOtherHistory, awa.ErrDiverged:
		return fasthttp.StatusConflict
	case awa.ErrOtherAgent:
		return fasthttp.StatusMisdirectedRequest
	case awa.ErrNoMajority, awa.ErrUnknownOutcome, awa.ErrNotJoined, awa.ErrNoNodes, awa.ErrStarting, awa.ErrStopping,
		awa.ErrServiceBusy,
		awa.ErrShortage, awa.ErrNotReachable, awa.ErrOldList:
		return fasthttp.StatusServiceUnavailable
	}
	return fasthttp.StatusInternalServerError
}
