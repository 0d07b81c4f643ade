// Package fetch sends one GET request to a website, as a browser would, and judges the answer. It leaves to package probe
// when to send one, and when to believe a failure.
//
// # Invariants
//
//   - No text of an answer leaves this package, apart from the host of a redirect. The errors of net/http quote answers,
//     so each failure gets words of our own (failure.go).
//   - No connection goes to a link-local address, and none to loopback unless the website's URL names it. Addresses are
//     checked after each lookup, so neither a name nor a redirect gets past that (dial.go).
//   - Each request has a new connection, and none outlasts Get.
package fetch

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// Timeout is the time for a request with all its redirects.
const Timeout = 10 * time.Second

const (
	maxRedirects = 10
	maxHeader    = 256 << 10
	// maxSearched is how much of a body is searched for awa.Website.Contains.
	maxSearched = 1 << 20
)

// userAgent has the form that bot filters know from search engines and monitors.
const userAgent = "Mozilla/5.0 (compatible; awa-agent)"

// Network is how requests reach their servers.
type Network struct {
	// Addresses returns the IP addresses of a host name, in the order to try them. Its error is an *awa.PingError.
	Addresses func(ctx context.Context, host string) ([]string, error)
	// Dial connects to an IP address and port.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Outcome is what a request has shown.
type Outcome struct {
	// Err is nil if the website works, and otherwise an *awa.PingError. That wraps a *Failure, unless the website was
	// not tried.
	Err error
	// LeadsHere is set if the failure is that the URL's name has only addresses of this server or its link.
	LeadsHere bool
	// RTT is the round trip of the first TCP handshake.
	RTT time.Duration
	Web awa.WebResult
}

// request is one GET with its redirects. It is its client's http.RoundTripper, because http.Transport would dial in the
// background, and write unexpected answers to the log.
type request struct {
	Network
	site      awa.Website
	host      string    // of the website's URL
	stage     awa.Stage // of the last hop
	redirects int
	Outcome
}

// Get requests a website once. It returns after Timeout at the latest.
func Get(ctx context.Context, site awa.Website, network Network) Outcome {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	r := &request{Network: network, site: site, stage: awa.StageResolve}
	began := time.Now()
	if err := r.send(ctx); err != nil {
		r.Err = r.describe(ctx, err)
	}
	if r.Web.Status != 0 {
		r.Web.ResponseMS = float64(time.Since(began).Microseconds()) / 1000
	}
	return r.Outcome
}

func (r *request) send(ctx context.Context) (err error) {
	r.host, _, err = r.site.Target()
	if err != nil { // Compat: a leader without awa.KindHTTP accepts any URL.
		return &Failure{awa.CauseBadReply, "its URL is not valid"}
	}
	get, err := http.NewRequestWithContext(ctx, http.MethodGet, r.site.URL, nil)
	if err != nil {
		return err
	}
	get.Header.Set("User-Agent", userAgent)
	get.Header.Set("Accept", "*/*")
	get.Header.Set("Accept-Encoding", "gzip")
	get.Header.Set("Connection", "close")
	cookies, _ := cookiejar.New(nil) // never fails
	client := http.Client{Transport: r, Jar: cookies, CheckRedirect: r.checkRedirect}
	answer, err := client.Do(get)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	r.Web.Status = answer.StatusCode
	if !r.accepts(answer.StatusCode) {
		return &Failure{awa.CauseHTTPStatus, fmt.Sprint("answers ", answer.StatusCode)}
	}
	if r.site.Contains == "" {
		return nil
	}
	return findText(answer, []byte(r.site.Contains))
}

// accepts reports whether a status means that the website works.
func (r *request) accepts(status int) bool {
	if len(r.site.Status) > 0 {
		return slices.Contains(r.site.Status, status)
	}
	return status/100 == 2
}

// checkRedirect is http.Client.CheckRedirect.
func (r *request) checkRedirect(next *http.Request, via []*http.Request) error {
	host := next.URL.Hostname()
	isWeb := next.URL.Scheme == "http" || next.URL.Scheme == "https"
	switch {
	case r.accepts(next.Response.StatusCode):
		return http.ErrUseLastResponse
	case len(via) > maxRedirects:
		return &Failure{awa.CauseRedirects, "too many redirects"}
	case !isWeb, awa.CheckHost(host) != nil:
		return &Failure{awa.CauseRedirects, "redirects to an invalid URL"}
	}
	r.redirects = len(via)
	r.Web.RedirectsTo = r.ifOther(host)
	return nil
}

// ifOther returns a host unless it is the website's own.
func (r *request) ifOther(host string) string {
	if strings.EqualFold(host, r.host) {
		return ""
	}
	return host
}

// RoundTrip sends one hop on a new connection, which ends with the answer's body.
func (r *request) RoundTrip(hop *http.Request) (*http.Response, error) {
	ctx, host := hop.Context(), hop.URL.Hostname()
	isTLS := hop.URL.Scheme == "https"
	port := cmp.Or(hop.URL.Port(), "80")
	if isTLS {
		port = cmp.Or(hop.URL.Port(), "443")
	}
	socket, err := r.connect(ctx, host, port)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	conn := socket
	if isTLS {
		if conn, err = r.handshake(socket, host); err != nil {
			return nil, err
		}
	}
	r.stage = awa.StageReply
	if err := hop.Write(conn); err != nil {
		return nil, err
	}
	return readAnswer(conn, hop)
}

// readAnswer reads the header of the final answer. Closing its body closes conn, without waiting for the rest.
func readAnswer(conn net.Conn, hop *http.Request) (*http.Response, error) {
	limited := &io.LimitedReader{R: conn, N: maxHeader}
	buffered := bufio.NewReader(limited)
	for {
		answer, err := http.ReadResponse(buffered, hop)
		if err != nil {
			return nil, err
		}
		if answer.StatusCode < http.StatusOK { // such as 103 Early Hints
			continue
		}
		limited.N = math.MaxInt64
		answer.Body = struct {
			io.Reader
			io.Closer
		}{answer.Body, conn}
		return answer, nil
	}
}

// findText returns nil as soon as it has read the text, so a stream needn't end.
func findText(answer *http.Response, text []byte) (err error) {
	var body io.Reader = answer.Body
	if strings.EqualFold(answer.Header.Get("Content-Encoding"), "gzip") {
		if body, err = gzip.NewReader(body); err != nil {
			return err
		}
	}
	body = io.LimitReader(body, maxSearched)
	window := make([]byte, 0, 8<<10) // far more than the longest text
	for {
		n, err := body.Read(window[len(window):cap(window)])
		window = window[:len(window)+n]
		switch {
		case bytes.Contains(window, text):
			return nil
		case err == io.EOF:
			return &Failure{awa.CauseLacksText, "lacks the text"}
		case err != nil:
			return err
		}
		window = append(window[:0], window[max(0, len(window)-len(text)):]...)
	}
}
