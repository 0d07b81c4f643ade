package server

import (
	"crypto/tls"
	"net"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
)

// admit makes all access decisions. If the client has no role, it ignores the request's content, so that every refusal
// is the same. Otherwise it looks only at the path and method.
func (h *handler) admit(ctx *fasthttp.RequestCtx) (route, awa.Role, error) {
	role, err := h.roleOf(ctx)
	if err != nil {
		return route{}, "", err
	}
	if c := guardedBelow(ctx.Conn()); c != nil {
		c.countAs(role)
	}
	r, err := h.find(string(ctx.Path()), string(ctx.Method()), ctx)
	if err == nil && !role.May(r.role) {
		err = awa.Faultf(awa.ErrForbidden, "%s %s needs the cluster key, and a check key can only read: use a "+
			"server's key file", r.method, r.path)
	}
	return r, role, err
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
