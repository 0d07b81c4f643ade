package delivery

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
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

func sayNothing(*bufio.Reader, io.Writer) {}

// The probe fails only if the message would wait.
func TestURL_Reach(t *testing.T) {
	u := mustParse(t, "generic+http://127.0.0.1:8080/geheim")
	dial, _ := talking(sayNothing)
	testaid.NoError(t, u.Reach(t.Context(), dial))
	testaid.NoError(t, u.Reach(t.Context(), failing(syscall.ECONNREFUSED)))
	wantFailure(t, u.Reach(t.Context(), failing(syscall.ENETUNREACH)), "network is unreachable")
}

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

		dial, heard := talking(sayNothing)
		testaid.NoError(t, networkWith(t, "", dial).connect(t.Context(), u))
		if got := <-heard; got != want {
			t.Errorf("%s: the address and the bytes sent are %q, want only %q", address, got, want)
		}
	}
}

func TestURL_Connect_listener(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	u := mustParse(t, "generic+https://"+listener.Addr().String()+"/geheim")
	testaid.NoError(t, u.Connect(t.Context(), nil))
	listener.Close()
	wantFailure(t, u.Connect(t.Context(), nil), "connection refused")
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
		})
		err := networkWith(t, proxy, dial).connect(t.Context(), mustParse(t, "ntfy://push.test/geheim"))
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
		})
		err := networkWith(t, "socks5://proxy.test", dial).connect(t.Context(), mustParse(t, "ntfy://push.test/geheim"))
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
