package server

import (
	"bytes"
	"cmp"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// Web provides the pages for Prometheus, load balancers and browsers. Its methods are called concurrently. An
// *awa.Fault is sent to the client.
type Web interface {
	// Page returns the status page. query has the reader's options; unknown ones are ignored.
	Page(query []Param) (PageResult, error)
	// Metrics returns the metrics, and their media type.
	Metrics() (body []byte, mediaType string, err error)
	// Targets returns the JSON array for Prometheus' http_sd. It returns an error rather than a partial list, because
	// Prometheus drops missing targets.
	Targets() ([]byte, error)
	// Check answers a health check with a plugin's line. The query has the flags of
	// check_awa that say what is a problem.
	Check(query []Param) (CheckResult, error)
	// Healthy returns why the agent itself does not work, or nil.
	Healthy() error
}

// Param is a parameter of a query.
type Param struct{ Name, Value string }

// PageResult is a page.
type PageResult struct {
	Body      []byte
	MediaType string
	Policy    string        // its Content-Security-Policy
	Refresh   time.Duration // when a browser loads it again; 0 is never
}

// CheckResult is what a health check found.
type CheckResult struct {
	Line []byte // of a plugin, with its line break
	OK   bool   // the state is OK
}

// The pages of a web server.
const (
	pathIndex   = "/"
	pathMetrics = "/metrics"
	pathTargets = "/sd"
	pathCheck   = "/check"
	pathHealthy = "/healthz"
)

// webPaths lists all pages, for routing and for the not-found message.
var webPaths = [...]string{pathIndex, pathMetrics, pathTargets, pathCheck, pathHealthy}

// maxWebBody limits a request body, in bytes. The web server uses none.
const maxWebBody = 4 << 10

// maxWebConns is the most connections of a web server. All its clients count as strangers.
const maxWebConns = 1280

// NewWebServer returns a plain HTTP server that serves pages without authentication. conns limits its connections;
// maxWebConns is the default and the maximum. It starts nothing.
func NewWebServer(pages Web, log *slog.Logger, conns int) *Server {
	s := newServer(log, map[awa.Role]int{stranger: min(cmp.Or(conns, maxWebConns), maxWebConns)}, maxWebBody)
	w := &web{Server: s, pages: pages}
	s.http.Handler, s.http.ErrorHandler = s.handle(w.serve), s.unreadable
	return s
}

// web serves the pages of a Web.
type web struct {
	*Server
	pages            Web
	metrics, targets shared
}

// serve finds the page and sends it.
func (w *web) serve(ctx *fasthttp.RequestCtx) error {
	isOwn := func(name string) bool { return !ctx.LocalIP().IsLoopback() || isMachine(name) }
	if err := refusePage(ctx, true, isOwn); err != nil {
		return err
	}
	path := string(ctx.Path())
	if !slices.Contains(webPaths[:], path) {
		return awa.Faultf(wire.CodeNotFound, "there is no %s here: this port has %s", awa.Clip(path),
			strings.Join(webPaths[:], ", "))
	}
	if !ctx.IsGet() && !ctx.IsHead() && !ctx.IsOptions() { // the last is HAProxy's usual one
		return wrongMethod(ctx, "GET, HEAD, OPTIONS")
	}
	body, media, err := w.page(ctx, path)
	ctx.SetContentType(media)
	switch {
	case err != nil, ctx.IsOptions(): // without a body, as HEAD
	case len(body) <= pageBytes:
		ctx.Response.SetBodyRaw(body)
	default:
		w.send(ctx, bytes.NewReader(body), len(body), result{&body[0], len(body)})
	}
	return err
}

// maxParams is how many parameters a query may have.
const maxParams = 1000

// page makes a page, and sets its status and headers.
func (w *web) page(ctx *fasthttp.RequestCtx, path string) (body []byte, media string, err error) {
	switch path {
	case pathMetrics:
		return w.metrics.get(w.pages.Metrics)
	case pathTargets:
		return w.targets.get(func() ([]byte, string, error) {
			body, err := w.pages.Targets()
			return body, jsonType, err
		})
	}
	var query []Param
	for name, value := range ctx.QueryArgs().All() {
		query = append(query, Param{string(name), string(value)})
	}
	if len(query) > maxParams {
		return nil, "", badInput("the query has %d parameters: at most %d are allowed", len(query), maxParams)
	}
	ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	found := CheckResult{Line: []byte("ok\n"), OK: true}
	switch path {
	case pathIndex:
		return w.index(&ctx.Response.Header, query)
	case pathCheck:
		found, err = w.pages.Check(query)
	case pathHealthy:
		if why := w.pages.Healthy(); why != nil {
			found = CheckResult{Line: []byte(awa.CleanText(why.Error()) + "\n")}
		}
	}
	if !found.OK {
		ctx.SetStatusCode(fasthttp.StatusServiceUnavailable)
	}
	return found.Line, plainText, err
}

// index makes the status page. Its headers forbid framing and sending a referrer.
func (w *web) index(head *fasthttp.ResponseHeader, query []Param) (body []byte, media string, err error) {
	p, err := w.pages.Page(query)
	if err != nil {
		return nil, "", err
	}
	head.Set(fasthttp.HeaderContentSecurityPolicy, p.Policy)
	head.Set(fasthttp.HeaderXContentTypeOptions, "nosniff")
	head.Set(fasthttp.HeaderReferrerPolicy, "no-referrer")
	if p.Refresh > 0 {
		head.Set("Refresh", strconv.Itoa(int(p.Refresh.Seconds())))
	}
	return p.Body, p.MediaType, nil
}

// A page is cached for freshFactor times as long as it took to make, up to freshMost. So repeated requests use at most
// a tenth of a processor, and Prometheus gets no stale data.
const (
	freshFactor = 10
	freshMost   = 2 * time.Second
)

// shared caches a page for concurrent requests.
type shared struct {
	mu    sync.Mutex
	body  []byte
	media string
	until time.Time
}

// get returns the cached page, or calls its argument if the page is stale. Errors are not cached.
func (s *shared) get(get func() ([]byte, string, error)) ([]byte, string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	began := time.Now()
	if began.Before(s.until) {
		return s.body, s.media, nil
	}
	s.body = nil
	body, media, err := get()
	if err != nil {
		return nil, "", err
	}
	s.body, s.media = body, media
	s.until = time.Now().Add(min(freshFactor*time.Since(began), freshMost))
	return body, media, nil
}
