package delivery

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// wantQuote checks that only the details of err have a service's words, also after err has been wrapped.
func wantQuote(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil {
		t.Fatalf("there is no error, want one with %q", words)
	}
	err = fmt.Errorf("before: %w: after", err)
	got := Detailed(err)
	if strings.Contains(err.Error(), words) || !strings.Contains(got, words) {
		t.Errorf("the error is %q and its details are %q, want %q only in the details", err, got, words)
	}
	if !strings.HasPrefix(got, "before: ") || !strings.HasSuffix(got, ": after") {
		t.Errorf("the details %q lack the wrapping error", got)
	}
}

func TestDetailed_aloneHasTheServicesWords(t *testing.T) {
	raw := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(conn, text)
			conn.Close()
		}
	}
	for name, handler := range map[string]http.HandlerFunc{
		"refusal":          answering(403, `{"error":"zebra"}`),
		"outage":           answering(500, "zebra"),
		"pause":            answering(429, "zebra"),
		"unconfirmed":      answering(200, "zebra"),
		"redirect":         answering(302, "", "Location", "https://zebra.test/"),
		"invalid redirect": answering(307, "", "Location", "/zebra%"),
		"malformed status": raw("zebra\r\n\r\n"),
		"malformed header": raw("HTTP/1.1 200 OK\r\nzebra\r\n\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			sender := newMock(t, "ntfy.test", handler).sender(t, "ntfy://ntfy.test/a")
			wantQuote(t, sender.Send(t.Context(), alarm()), "zebra")
		})
	}
	t.Run("certificate", func(t *testing.T) {
		m := newMock(t, "zebra.test", nil)
		sender := m.sender(t, "ntfy://ntfy.test/a")
		wantQuote(t, sender.Send(t.Context(), alarm()), "zebra")
		wantQuote(t, m.network.connect(t.Context(), sender.URL), "zebra")
	})
	t.Run("redirected heartbeat", func(t *testing.T) {
		server := httptest.NewServer(answering(302, "", "Location", "http://zebra.test/"))
		defer server.Close()
		dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr != server.Listener.Addr().String() {
				return nil, &net.DNSError{Name: addr, Err: "no such host"}
			}
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		wantQuote(t, mustParse(t, server.URL).Call(t.Context(), dial), "zebra")
	})
}

func TestDetailed_masksAnEchoInAnyCase(t *testing.T) {
	for name, e := range examples() {
		for _, recase := range []func(string) string{strings.ToLower, strings.ToUpper} {
			m := e.serve(t, func(w http.ResponseWriter, r *http.Request) {
				answering(403, recase(fmt.Sprint("echo ", r.URL, " ", r.Header.Get("Authorization"))))(w, r)
			})
			err := m.sender(t, e.url).Send(t.Context(), alarm())
			wantFailure(t, err, recase("echo"))
			encoded := strings.TrimPrefix(basicAuth("me", "geheim"), "Basic ")
			if strings.Contains(Detailed(err), recase(encoded)) {
				t.Errorf("%s: the error %q has the login", name, Detailed(err))
			}
		}
	}
}

func TestMask_invalidUTF8(t *testing.T) {
	if got := mask("a ge\xff\xfeHEIM b", "ge\xff\xfeheim"); got != "a … b" {
		t.Errorf("the text is %q, want no secret", got)
	}
}

func TestIsRefusal(t *testing.T) {
	for _, c := range []struct {
		service string
		status  int
		body    string
		want    bool
	}{
		{"generic", 302, "", true},
		{"slack API", 200, "<html>Log in</html>", true},
		{"generic", 401, "", true},
		{"generic", 403, "", true},
		{"generic", 404, "", true},
		{"generic", 410, "", true},
		{"matrix", 403, `{"error":"Invalid username or password"}`, true},
		{"telegram", 400, `{"ok":false,"description":"Bad Request: chat not found"}`, true},
		{"slack API", 200, `{"ok":false,"error":"token_revoked"}`, true},
		{"lark", 200, `{"code":19001}`, true},
		{"wecom", 200, `{"errcode":93000}`, true},

		{"generic", 408, "", false},
		{"generic", 429, "", false},
		{"generic", 500, "", false},
		{"generic", 502, "<html>Bad Gateway</html>", false},
		{"generic", 503, "", false},
		{"slack API", 200, `{"ok":false,"error":"internal_error"}`, false},
		{"slack API", 200, `{"ok":false,"error":{}}`, false},
		{"wecom", 200, `{"errcode":45009}`, false},
	} {
		e := examples()[c.service]
		err := e.serve(t, answering(c.status, c.body)).sender(t, e.url).Send(t.Context(), alarm())
		if err == nil || IsRefusal(err) != c.want {
			t.Errorf("%s answers %d %s: the error is %v, want a refusal: %t", c.service, c.status, c.body, err, c.want)
		}
	}
}
