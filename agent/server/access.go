package server

import (
	"crypto/tls"
	"net"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
)

// handleUnreadable answers an unreadable request. A client without a role gets only the usual refusal.
func (h *handler) handleUnreadable(ctx *fasthttp.RequestCtx, err error) {
	if _, refusal := h.roleOf(ctx); refusal != nil {
		h.refuse(ctx, refusal)
		return
	}
	h.unreadable(ctx, err)
}

// roleOf asks for the caller's role again at each request, because its key may
// have been removed while the connection was open.
func (h *handler) roleOf(ctx *fasthttp.RequestCtx) (awa.Role, error) {
	if h.role == nil {
		return awa.RoleMember, nil
	}
	if state := ctx.TLSConnectionState(); state != nil {
		if role, ok := h.role(*state); ok {
			return role, nil
		}
	}
	ctx.SetConnectionClose() // the client must show another certificate
	return "", awa.Faultf(awa.ErrForbidden, "the agent does not accept the key of this connection any more: "+
		"reconnect with the current key file")
}

// keyedConn is a stream that fails once its peer's key is removed. A stream has no further requests for roleOf to
// check.
type keyedConn struct {
	net.Conn
	state tls.ConnectionState
	role  func(tls.ConnectionState) (awa.Role, bool)
}

// Read drops what arrives after the key was removed.
func (c keyedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if _, ok := c.role(c.state); !ok {
		return 0, net.ErrClosed
	}
	return n, err
}
