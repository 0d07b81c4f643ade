package delivery

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"are-we-alive/test/support/testaid"
)

const mailQuery = "/?from=a@mail.test&to=b@mail.test"

// failing returns a Dial that fails with err.
func failing(err error) Dial {
	return func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
}

// networkWith returns a network with a proxy, or without one if proxy is "".
func networkWith(t *testing.T, proxy string, dial Dial) *network {
	n := realNetwork(dial)
	n.proxy = http.ProxyURL(nil)
	if proxy != "" {
		address, err := url.Parse(proxy)
		testaid.NoError(t, err)
		n.proxy = http.ProxyURL(address)
	}
	return n
}

// talking returns a Dial to a peer in memory. Once the caller has closed the connection, the channel gets the dialed
// address and the bytes that talk hasn't read.
func talking(talk func(*bufio.Reader, io.Writer)) (Dial, <-chan string) {
	heard := make(chan string, 1)
	return func(_ context.Context, _, addr string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			reader := bufio.NewReader(far)
			talk(reader, far)
			rest, _ := io.ReadAll(reader)
			heard <- addr + string(rest)
		}()
		return near, nil
	}, heard
}

// strictConn takes the end of a connection for an error. TLS above it gets to io.EOF only through a close_notify.
type strictConn struct{ net.Conn }

// Read implements io.Reader.
func (c strictConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// unverified is a URL for a peer that calls answerTLS.
const unverified = "ntfy://push.test/geheim?disabletlsverification=yes"

// answerTLS is the service at the end of a tunnel. It expects a handshake and no request.
func answerTLS(t *testing.T, tunnel io.Writer) {
	config := &tls.Config{Certificates: []tls.Certificate{selfSigned(t, "push.test")}}
	if got, err := io.ReadAll(tls.Server(strictConn{tunnel.(net.Conn)}, config)); err != nil || len(got) > 0 {
		t.Errorf("the service gets %q (%v), want only a handshake", got, err)
	}
}

func sayNothing(*bufio.Reader, io.Writer) {}

func TestURL_Connect_dialsWhatSendDials(t *testing.T) {
	all := []string{"smtp://mail.test" + mailQuery, "smtp://mail.test:465" + mailQuery, "smtp://" + mailQuery,
		"smtp://mail.test:99999" + mailQuery, "signal://signal.test/+1/+2", "ntfy://push.test/a?disabletls=yes",
		"ntfy://push.test/a?scheme=http", "ntfy://[2001:db8::1]/a", "ntfy://Büro.test/a", "opsgenie:///jsm/ops/integration/a",
		"teams://?host=https%3A%2F%2Fflow.test%2Fb%3Fsig%3Dc"}
	for _, e := range examples() {
		all = append(all, e.url)
	}
	for _, address := range all {
		u := mustParse(t, address)
		want := ""
		note := func(_ context.Context, _, addr string) (net.Conn, error) {
			want = addr
			return nil, errors.New("no network")
		}
		sender := Sender{URL: u, Dial: note, network: networkWith(t, "", note)}
		wantFailure(t, sender.Send(t.Context(), Test("web1")), "no network")

		sentTo := want
		want = ""
		wantFailure(t, networkWith(t, "", note).connect(t.Context(), u), "no network")
		if want != sentTo {
			t.Errorf("%s: the test dials %q, and a message %q", address, want, sentTo)
		}
	}
}

func TestURL_Connect_listener(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request came") }))
	defer server.Close()
	plain := mustParse(t, "generic+"+server.URL+"/geheim")
	testaid.NoError(t, plain.Connect(t.Context(), nil))
	encrypted := mustParse(t, "generic+https://"+server.Listener.Addr().String()+"/geheim")
	wantFailure(t, encrypted.Connect(t.Context(), nil), "the server doesn't use TLS")
	server.Close()
	wantFailure(t, plain.Connect(t.Context(), nil), "connection refused")
}

func TestURL_Connect_verifiesAsSendDoes(t *testing.T) {
	for name, c := range map[string]struct {
		url       string
		untrusted bool
		fails     string
	}{
		"trusted":         {url: "ntfy://push.test/geheim"},
		"untrusted":       {url: "ntfy://push.test/geheim", untrusted: true, fails: "unknown authority"},
		"another name":    {url: "ntfy://other.test/geheim", fails: "not other.test"},
		"ntfy, no check":  {url: "ntfy://other.test/geheim?disabletlsverification=yes", untrusted: true},
		"Gotify no check": {url: "gotify://other.test/geheim?insecureskipverify=yes", untrusted: true},
	} {
		for _, route := range []string{"direct", "proxy"} {
			t.Run(name+"/"+route, func(t *testing.T) {
				m := newMock(t, "push.test", answering(http.StatusOK, ""))
				if route == "proxy" {
					m.useProxy(t, http.StatusOK)
				}
				if c.untrusted {
					m.network.roots = x509.NewCertPool()
				}
				err := m.network.connect(t.Context(), mustParse(t, c.url))
				if c.fails == "" {
					testaid.NoError(t, err)
				} else {
					wantFailure(t, err, c.fails)
				}
				if requests := m.take(); len(requests) > 0 || errors.Is(err, ErrBrokenOff) {
					t.Errorf("the requests are %q and the error is %v, want none and no ErrBrokenOff", requests, err)
				}
			})
		}
	}
}

func TestURL_Connect_endsTLS(t *testing.T) {
	certificate := selfSigned(t, "push.test")
	ended := make(chan error, 1)
	n := networkWith(t, "", func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			_, err := io.ReadAll(tls.Server(strictConn{far}, &tls.Config{Certificates: []tls.Certificate{certificate}}))
			ended <- err
		}()
		return near, nil
	})
	n.roots = x509.NewCertPool()
	n.roots.AddCert(certificate.Leaf)
	testaid.NoError(t, n.connect(t.Context(), mustParse(t, "ntfy://push.test/geheim")))
	testaid.NoError(t, <-ended)
}

func TestURL_Connect_fails(t *testing.T) {
	for want, err := range map[string]error{
		"connection refused":     os.NewSyscallError("connect", syscall.ECONNREFUSED),
		"network is unreachable": os.NewSyscallError("connect", syscall.ENETUNREACH),
		"no such host":           &net.DNSError{Err: "no such host", Name: "discord.com", IsNotFound: true},
	} {
		u := mustParse(t, "discord://geheim@1234")
		wantFailure(t, networkWith(t, "", failing(err)).connect(t.Context(), u), want)
		behindProxy := networkWith(t, "http://me:geheim@proxy.test:3128", failing(err))
		wantFailure(t, behindProxy.connect(t.Context(), u), want+": check the proxy proxy.test:3128 in HTTPS_PROXY")
	}
}

func TestURL_Connect_timesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := mustParse(t, "ntfy://push.test/geheim")
		dropping := func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		wantFailure(t, networkWith(t, "", dropping).connect(t.Context(), u), "no connection within 15 s")

		dial, _ := talking(sayNothing)
		err := networkWith(t, "http://proxy.test:3128", dial).connect(t.Context(), u)
		wantFailure(t, err, "no connection within 15 s: check the proxy")
	})
}

func TestURL_Connect_unknownAddress(t *testing.T) {
	for _, u := range []URL{{}, mustParse(t, "logger://"), mustParse(t, "smtp://mail.test/")} {
		testaid.NoError(t, u.Connect(t.Context(), failing(syscall.ENETUNREACH)))
	}
}

func TestURL_Connect_proxy(t *testing.T) {
	const proxy = "http://me:geheim@proxy.test:3128"
	for _, status := range []int{200, 403, 407, 503} {
		dial, heard := talking(func(r *bufio.Reader, w io.Writer) {
			req, err := http.ReadRequest(r)
			if err != nil || req.Method != http.MethodConnect || req.Host != "push.test:443" ||
				req.Header.Get("Proxy-Authorization") != basicAuth("me", "geheim") {
				t.Errorf("the proxy gets %+v (%v), want a CONNECT to the service with its login", req, err)
			}
			io.WriteString(w, "HTTP/1.1 "+statusText(status)+"\r\n\r\n")
			if status == http.StatusOK {
				answerTLS(t, w)
			}
		})
		err := networkWith(t, proxy, dial).connect(t.Context(), mustParse(t, unverified))
		if status == http.StatusOK {
			testaid.NoError(t, err)
		} else {
			wantFailure(t, err, "the proxy answers "+statusText(status))
		}
		if got := <-heard; got != "proxy.test:3128" {
			t.Errorf("status %d: the address and the bytes in the tunnel are %q, want only the proxy", status, got)
		}
	}

	dial, heard := talking(sayNothing)
	testaid.NoError(t, networkWith(t, proxy, dial).connect(t.Context(), mustParse(t, "generic+http://hook.test/geheim")))
	if got := <-heard; got != "proxy.test:3128" {
		t.Errorf("plain HTTP: the address and the bytes sent are %q, want only the proxy", got)
	}
}

func TestURL_Connect_socks(t *testing.T) {
	const (
		greeting = "\x05\x01\x00"
		request  = "\x05\x01\x00\x03\x09push.test\x01\xbb"
	)
	for reply, want := range map[string]string{"\x00": "", "\x02": "not allowed"} {
		dial, heard := talking(func(r *bufio.Reader, w io.Writer) {
			r.Discard(len(greeting))
			io.WriteString(w, "\x05\x00")
			if got, _ := r.Peek(len(request)); string(got) != request {
				t.Errorf("the proxy gets %q, want %q", got, request)
			}
			r.Discard(len(request))
			io.WriteString(w, "\x05"+reply+"\x00\x01"+strings.Repeat("\x00", 6))
			if want == "" {
				answerTLS(t, w)
			}
		})
		err := networkWith(t, "socks5://proxy.test", dial).connect(t.Context(), mustParse(t, unverified))
		if want == "" {
			testaid.NoError(t, err)
		} else {
			wantFailure(t, err, want)
		}
		if got := <-heard; got != "proxy.test:1080" {
			t.Errorf("the address and the bytes in the tunnel are %q, want only the proxy", got)
		}
	}
}

func TestURL_IsLocal(t *testing.T) {
	for address, want := range map[string]bool{
		"ntfy://localhost/a":                       true,
		"ntfy://LocalHost.:8080/a":                 true,
		"ntfy://push.localhost/a":                  true,
		"ntfy://localhost.localdomain/a":           true,
		"generic+http://127.0.0.1:8080/a":          true,
		"generic+http://127.8.9.1/a":               true,
		"generic+http://[::1]:8080/a":              true,
		"generic+http://[::ffff:127.0.0.1]/a":      true,
		"generic+http://0.0.0.0:8080/a":            true,
		"generic+http://:8080/a":                   true,
		"zulip://a:b@localhost?stream=c":           true,
		"smtp://localhost" + mailQuery:             true,
		"smtp://" + mailQuery:                      true,
		"smtp://mail.test" + mailQuery:             false,
		"ntfy://localhost.test/a":                  false,
		"ntfy://localhost:a@push.test/localhost":   false,
		"generic+http://192.0.2.1/a":               false,
		"pushover://shoutrrr:a@localhost":          false, // the host is the user's key
		"telegram://1:a@localhost?chats=localhost": false,
		"logger://localhost":                       false,
	} {
		if got := mustParse(t, address).IsLocal(); got != want {
			t.Errorf("IsLocal of %s = %v, want %v", address, got, want)
		}
	}
}
