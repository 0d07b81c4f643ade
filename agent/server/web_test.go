package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

var webPaths = [...]string{"/", "/metrics", "/sd", "/check", "/healthz"}

// fakeWeb provides the pages of a web server. Its /check fails if the request has a query.
type fakeWeb struct {
	err     error         // returned by every page
	metrics func() []byte // nil for a short text
}

func (f fakeWeb) pages() map[string]Page {
	always := func(c Content) Page { return func([]Param) (Content, error) { return c, f.err } }
	all := map[string]Page{
		"/":        always(Content{Body: []byte("<p>"), Type: "text/html", Header: map[string]string{"Refresh": "10"}}),
		"/metrics": always(Content{Body: []byte("awa_x 1\n"), Type: "text/metrics"}),
		"/sd":      always(Content{Body: []byte("[]"), Type: jsonType}),
		"/healthz": always(Content{Body: []byte("ok\n")}),
		"/check": func(query []Param) (Content, error) {
			return Content{Body: fmt.Appendln(nil, query), Unhealthy: len(query) > 0}, f.err
		},
	}
	if f.metrics != nil {
		all["/metrics"] = func([]Param) (Content, error) { return Content{Body: f.metrics()}, nil }
	}
	return all
}

// openWeb runs a web server on a free port until the test ends.
func openWeb(t *testing.T, web fakeWeb) (addr string, log *testaid.Log) {
	t.Helper()
	log = &testaid.Log{}
	return testaid.Serve(t, NewWebServer(web.pages(), slog.New(slog.NewTextHandler(log, nil)), 0)), log
}

// DNS rebinding fails: a browser must use an IP address or a name of this machine. Other programs can use any name.
func TestWeb_rebound(t *testing.T) {
	addr, _ := openWeb(t, fakeWeb{})
	for host, browser := range map[string]int{"evil.example:25484": 403, "127.0.0.1.evil.example": 403, addr: 200,
		"web1": 200, "localhost:25484": 200, "[::1]:25484": 200} {
		for agent, want := range map[string]int{"Mozilla/5.0": browser, "Prometheus/3.5.0": 200} {
			for _, path := range webPaths {
				r := roundTrip(t, addr, fmt.Sprintf("GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: %s\r\n\r\n", path, host, agent))
				if r.StatusCode != want {
					t.Errorf("%s asks for %s of %s: %d, want %d", agent, path, host, r.StatusCode, want)
				}
			}
		}
	}
}

// TestWeb pins the answers with all their headers. Only internal errors are logged.
func TestWeb(t *testing.T) {
	var all strings.Builder
	ask := func(pages fakeWeb, requests ...string) {
		addr, log := openWeb(t, pages)
		if pages.err != nil {
			fmt.Fprintf(&all, "# The agent fails with %q.\n", pages.err)
		}
		for _, request := range requests {
			before := len(log.String())
			r := roundTrip(t, addr, request)
			r.Header.Del("Date")
			fmt.Fprintf(&all, "%s\n\t%d %v\n\t%#q\n", oneLine(request), r.StatusCode, r.Header, r.body)
			logged := log.String()[before:]
			missingLog := r.StatusCode == 500 && !strings.Contains(logged, "secret")
			unwantedLog := r.StatusCode != 500 && logged != ""
			if missingLog || unwantedLog {
				t.Errorf("%s: logged %q", oneLine(request), logged)
			}
		}
	}
	ask(fakeWeb{}, expand(get("/@"), "", "?x=y", "metrics", "metrics?name[]=x", "sd", "healthz", "v1/status")...)
	ask(fakeWeb{}, expand(get("/check@"), "", "?node=a%20b&label=x%3D1&node=", "?"+strings.Repeat("w&", maxParams+1))...)
	ask(fakeWeb{}, expand(rawRequest("OPTIONS", "/@", ""), "", "check", "check?node=a", "healthz")...)
	ask(fakeWeb{}, expand(post("/@", "{}"), "v1/changes", "sd", "check")...)
	ask(fakeWeb{}, rawRequest("HEAD", "/sd", ""), rawRequest("GET", "/sd", "x"), rawRequest("DELETE", "/metrics", ""))
	ask(fakeWeb{}, post("/sd", strings.Repeat("x", maxWebBody+1)), get("/sd", "X: "+strings.Repeat("x", maxHeader)),
		"\x16\x03\x01\x02\x00\x01\r\n\r\n")
	for _, code := range []awa.Code{awa.ErrNoNodes, awa.ErrStarting, awa.ErrNotJoined, awa.ErrBadInput} {
		ask(fakeWeb{err: awa.Faultf(code, "so it is")}, get("/sd"), get("/check"))
	}
	ask(fakeWeb{err: errors.New("secret")}, get("/metrics"), get("/"))
	ask(fakeWeb{metrics: func() []byte { panic("secret") }}, get("/metrics"))
	testaid.Golden(t, "testdata/web.golden", all.String(), *update)
}

// A long page arrives complete, with a Content-Length.
func TestWeb_longPage(t *testing.T) {
	page := strings.Repeat("awa_x 123\n", pageBytes)
	addr, _ := openWeb(t, fakeWeb{metrics: func() []byte { return []byte(page) }})
	if r := roundTrip(t, addr, get("/metrics")); r.body != page || int(r.ContentLength) != len(page) {
		t.Errorf("%d bytes with the length %d, want %d: %v", len(r.body), r.ContentLength, len(page), r.err)
	}
}

// Prometheus still gets an answer when other clients hold more connections than the limit, with or without requests.
func TestWeb_manyStrangers(t *testing.T) {
	addr, log := openWeb(t, fakeWeb{})
	var many []net.Conn
	for i := range maxWebConns + 100 {
		many = append(many, send(t, addr, strings.Repeat(get("/metrics"), i%2)))
	}
	if r := roundTrip(t, addr, get("/metrics")); r.body != "awa_x 1\n" {
		t.Errorf("GET /metrics = %v, want awa_x 1", r)
	}
	for _, conn := range many[:100] {
		awaitClose(t, conn)
	}
	if !strings.Contains(log.String(), "too many connections") {
		t.Errorf("logged: %s", log)
	}
}

// Shutdown returns when its context ends, even if a client doesn't read its answer.
func TestWeb_Shutdown(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	web := fakeWeb{metrics: func() []byte { return make([]byte, 64<<20) }}
	s := NewWebServer(web.pages(), slog.New(slog.DiscardHandler), 0)
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ln) }()
	conn := send(t, ln.Addr().String(), get("/metrics"))
	conn.Read(make([]byte, 1)) // the answer has begun
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := s.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	testaid.NoError(t, <-ended)
	awaitClose(t, conn)
}

func TestWeb_notFoundKeepsItsPage(t *testing.T) {
	missing := func([]Param) (Content, error) { return Content{Body: []byte("<p>no db9"), NotFound: true}, nil }
	addr := testaid.Serve(t, NewWebServer(map[string]Page{"/": missing}, slog.New(slog.DiscardHandler), 0))
	r := roundTrip(t, addr, "GET /?node=db9 HTTP/1.1\r\nHost: web1\r\n\r\n")
	if r.StatusCode != 404 || r.ContentLength != int64(len("<p>no db9")) {
		t.Errorf("%s with %d bytes", r.Status, r.ContentLength)
	}
}

// A browser reloads in place only if the header spells its address as it does.
func TestWeb_refreshRepeatsTheQuery(t *testing.T) {
	page := func([]Param) (Content, error) { return Content{Refresh: 30 * time.Second}, nil }
	addr := testaid.Serve(t, NewWebServer(map[string]Page{"/": page}, slog.New(slog.DiscardHandler), 0))
	for target, want := range map[string]string{"/": "30", "/?": "30; url=?", "/?q=role=db&x=%7e": "30; url=?q=role=db&x=%7e"} {
		if got := roundTrip(t, addr, "GET "+target+" HTTP/1.1\r\nHost: localhost\r\n\r\n").Header.Get("Refresh"); got != want {
			t.Errorf("%s has Refresh: %s, want %s", target, got, want)
		}
	}
}
