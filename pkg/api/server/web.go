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

func (w *web) serve(ctx *fasthttp.RequestCtx) error {
	p, err := w.page(ctx)
	if err != nil {
		return err
	}
	ctx.SetContentType(p.media)
	ctx.SetStatusCode(p.status)
	switch {
	case ctx.IsOptions(): // without a body, as HEAD
	case len(p.body) <= pageBytes:
		ctx.Response.SetBodyRaw(p.body)
	default:
		w.send(ctx, bytes.NewReader(p.body), len(p.body), result{&p.body[0], len(p.body)})
	}
	return nil
}

// webPage is an answer.
type webPage struct {
	body   []byte
	media  string
	status int
}

// page finds the page and makes it.
func (w *web) page(ctx *fasthttp.RequestCtx) (webPage, error) {
	isOwn := func(name string) bool { return !ctx.LocalIP().IsLoopback() || isMachine(name) }
	if err := refusePage(ctx, true, isOwn); err != nil {
		return webPage{}, err
	}
	path := string(ctx.Path())
	if !slices.Contains(webPaths[:], path) {
		last := len(webPaths) - 1
		return webPage{}, awa.Faultf(wire.CodeNotFound, "there is no %s here: this port has %s and %s", awa.Clip(path),
			strings.Join(webPaths[:last], ", "), webPaths[last])
	}
	methods := []string{fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodOptions} // the last is HAProxy's usual one
	if !slices.Contains(methods, string(ctx.Method())) {
		ctx.Response.Header.Set(fasthttp.HeaderAllow, strings.Join(methods, ", "))
		return webPage{}, awa.Faultf(wire.CodeMethod, "%s does not take %s: use GET", path, awa.Clip(string(ctx.Method())))
	}
	switch path {
	case pathMetrics:
		body, media, err := w.metrics.get(w.pages.Metrics)
		return webPage{body, media, fasthttp.StatusOK}, err
	case pathTargets:
		body, media, err := w.targets.get(func() ([]byte, string, error) {
			body, err := w.pages.Targets()
			return body, jsonType, err
		})
		return webPage{body, media, fasthttp.StatusOK}, err
	case pathCheck:
		return w.check(ctx)
	case pathHealthy:
		return w.healthy(ctx)
	}
	return w.index(ctx)
}

// maxParams is how many parameters a query may have.
const maxParams = 1000

// queryOf reads the query.
func queryOf(ctx *fasthttp.RequestCtx) ([]Param, error) {
	var query []Param
	for name, value := range ctx.QueryArgs().All() {
		query = append(query, Param{string(name), string(value)})
	}
	if len(query) > maxParams {
		return nil, awa.Faultf(awa.ErrBadInput, "the query has %d parameters: at most %d are allowed", len(query), maxParams)
	}
	return query, nil
}

// index serves the status page. Its headers forbid caching, framing and sending a referrer.
func (w *web) index(ctx *fasthttp.RequestCtx) (webPage, error) {
	query, err := queryOf(ctx)
	if err != nil {
		return webPage{}, err
	}
	p, err := w.pages.Page(query)
	if err != nil {
		return webPage{}, err
	}
	head := &ctx.Response.Header
	head.Set(fasthttp.HeaderCacheControl, "no-store")
	head.Set(fasthttp.HeaderContentSecurityPolicy, p.Policy)
	head.Set(fasthttp.HeaderXContentTypeOptions, "nosniff")
	head.Set(fasthttp.HeaderReferrerPolicy, "no-referrer")
	if p.Refresh > 0 {
		head.Set("Refresh", strconv.Itoa(int(p.Refresh.Seconds())))
	}
	return webPage{p.Body, p.MediaType, fasthttp.StatusOK}, nil
}

// check answers a health check, and forbids caching.
func (w *web) check(ctx *fasthttp.RequestCtx) (webPage, error) {
	query, err := queryOf(ctx)
	if err != nil {
		return webPage{}, err
	}
	r, err := w.pages.Check(query)
	if err != nil {
		return webPage{}, err
	}
	ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	if !r.OK {
		return webPage{r.Line, plainText, fasthttp.StatusServiceUnavailable}, nil
	}
	return webPage{r.Line, plainText, fasthttp.StatusOK}, nil
}

// healthy reports whether this agent itself works.
func (w *web) healthy(ctx *fasthttp.RequestCtx) (webPage, error) {
	ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	if err := w.pages.Healthy(); err != nil {
		return webPage{[]byte(awa.CleanText(err.Error()) + "\n"), plainText, fasthttp.StatusServiceUnavailable}, nil
	}
	return webPage{[]byte("ok\n"), plainText, fasthttp.StatusOK}, nil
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
