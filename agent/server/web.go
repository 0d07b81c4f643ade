package server

import (
	"bytes"
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/pkg/words"
)

// Page makes the content of one path of the web port. It is called concurrently. An *awa.Fault is sent to the client.
type Page func(query []Param) (Content, error)

// Param is a parameter of a query.
type Param struct{ Name, Value string }

// Content is what a Page shows.
type Content struct {
	Body      []byte
	Type      string            // the media type; "" for plain text
	Header    map[string]string // further headers
	Refresh   time.Duration     // after which a browser loads the page again; 0 for never
	Unhealthy bool              // a health check has failed, so the status is 503
	NotFound  bool              // the query names something that doesn't exist, so the status is 404
}

// Limits of a web server. All its clients count as strangers.
const (
	maxWebBody  = 4 << 10 // bytes of a request body, which no page uses
	maxWebConns = 1280
	maxParams   = 1000 // of a query
)

// NewWebServer returns a plain HTTP server that serves pages, by their paths, without authentication. conns limits its
// connections; maxWebConns is the default and the maximum. It starts nothing.
func NewWebServer(pages map[string]Page, log *slog.Logger, conns int) *Server {
	s := newServer(log, map[awa.Role]int{stranger: min(cmp.Or(conns, maxWebConns), maxWebConns)}, maxWebBody)
	s.http.Handler = s.handle(func(ctx *fasthttp.RequestCtx) error { return s.servePage(ctx, pages) })
	s.http.ErrorHandler = s.unreadable
	return s
}

// servePage finds the page and sends it.
func (s *Server) servePage(ctx *fasthttp.RequestCtx, pages map[string]Page) error {
	isOwn := func(name string) bool { return !ctx.LocalIP().IsLoopback() || isLocalHostname(name) }
	if err := refuseCrossSite(ctx, true, isOwn); err != nil {
		return err
	}
	page := pages[string(ctx.Path())]
	args := ctx.QueryArgs()
	switch {
	case page == nil:
		return awa.Faultf(wire.CodeNotFound, "there is no %s here: this port has %s", words.Clip(string(ctx.Path())),
			strings.Join(slices.Sorted(maps.Keys(pages)), ", "))
	case !ctx.IsGet() && !ctx.IsHead() && !ctx.IsOptions(): // the last is HAProxy's usual one
		return wrongMethod(ctx, "GET, HEAD, OPTIONS")
	case args.Len() > maxParams:
		return badInput("the query has %d parameters: at most %d are allowed", args.Len(), maxParams)
	}
	var query []Param
	for name, value := range args.All() {
		query = append(query, Param{string(name), string(value)})
	}
	ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	c, err := page(query)
	if err != nil {
		return err
	}
	ctx.SetContentType(cmp.Or(c.Type, plainText))
	for name, value := range c.Header {
		ctx.Response.Header.Set(name, value)
	}
	if c.Refresh > 0 {
		ctx.Response.Header.Set("Refresh", refreshHeader(c.Refresh, ctx.RequestURI()))
	}
	if c.Unhealthy {
		ctx.SetStatusCode(fasthttp.StatusServiceUnavailable)
	}
	if c.NotFound {
		ctx.SetStatusCode(fasthttp.StatusNotFound)
	}
	if ctx.IsOptions() { // no body, as for HEAD
		return nil
	}
	if len(c.Body) <= pageBytes {
		ctx.Response.SetBodyRaw(c.Body)
	} else {
		s.send(ctx, bytes.NewReader(c.Body), len(c.Body), result{&c.Body[0], len(c.Body)})
	}
	return nil
}

// refreshHeader names the page's own address. Otherwise a browser whose address has a fragment only jumps to the anchor,
// and never reloads. It repeats the query byte for byte, because a browser scrolls to the top for any other spelling.
// An address without a query has no relative form.
func refreshHeader(after time.Duration, requestURI []byte) string {
	header := strconv.Itoa(int(after.Seconds()))
	if _, query, hasQuery := strings.Cut(string(requestURI), "?"); hasQuery {
		header += "; url=?" + query
	}
	return header
}
