package trust

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// told collects what a listener tells.
type told chan error

func newTold() told { return make(told, 1000) }

func (c told) tell(_ net.Addr, err error) { c <- err }

func (c told) next(t *testing.T) error {
	t.Helper()
	testaid.Eventually(t, "a failure is told", func() bool { return len(c) > 0 })
	return <-c
}

func (c told) none(t *testing.T) {
	t.Helper()
	if len(c) > 0 {
		t.Errorf("told: %v", <-c)
	}
}

// startHTTP answers "hello" behind an agent's listener.
func startHTTP(t *testing.T, agent *Keyring) (addr string, said told) {
	t.Helper()
	said = newTold()
	ln := agent.Listener(listen(t), said.tell)
	srv := &http.Server{ReadTimeout: patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, "hello")
	})}
	var running sync.WaitGroup
	running.Go(func() { srv.Serve(ln) })
	t.Cleanup(func() { srv.Close(); running.Wait() })
	return ln.Addr().String(), said
}

func TestKeyring_Listener(t *testing.T) {
	k := NewKey()
	agent, client := newAgent(t, uidA, "n1", k), newClient(t, awa.RoleCheck, k)
	addr, said := startHTTP(t, agent)

	t.Run("a plain HTTP client is told so", func(t *testing.T) {
		for _, method := range []string{"GET", "POST", "DELETE", "OPTIONS"} {
			// The body is much more than the TLS side reads by itself.
			req, _ := http.NewRequest(method, "http://"+addr+"/v1/status", bytes.NewReader(make([]byte, 30<<10)))
			r, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}).Do(req)
			testaid.NoError(t, err)
			var body struct{ Error, Code string }
			err = json.NewDecoder(r.Body).Decode(&body)
			r.Body.Close()
			if err != nil || r.StatusCode != http.StatusBadRequest || body.Code != string(awa.ErrPlainHTTP) ||
				!strings.Contains(body.Error, "speaks TLS only") {
				t.Errorf("%v, %d, %+v", err, r.StatusCode, body)
			}
			if err := said.next(t); code(err) != awa.ErrPlainHTTP {
				t.Errorf("%v", err)
			}
		}
		said.none(t)
	})
	t.Run("others", func(t *testing.T) {
		for name, c := range map[string]struct {
			send string
			want awa.Code
		}{
			"garbage":                {"\x00\x01\x02\x03\x04\x05", ErrNoTLS},
			"SSH":                    {"SSH-2.0-OpenSSH_9.2p1\r\n", ErrNoTLS},
			"an old SSL":             {"\x80\x2e\x01\x03\x01\x00\x15\x00\x00", ErrNoTLS},
			"half a handshake":       {"\x16\x03\x01\x02\x00\x01\x00", "?"},
			"nothing":                {"", "?"},
			"a letter":               {"G", "?"},
			"a handshake of garbage": {"\x16\x03\x01\x00\x04abcd", "?"},
		} {
			conn := must[net.Conn](t)(net.Dial("tcp", addr))
			io.WriteString(conn, c.send)
			conn.(*net.TCPConn).CloseWrite()
			conn.SetDeadline(time.Now().Add(patience))
			answer, _ := io.ReadAll(conn)
			conn.Close()
			if err := said.next(t); code(err) != c.want {
				t.Errorf("%s: %v", name, err)
			}
			if bytes.HasPrefix(answer, []byte("HTTP")) {
				t.Errorf("%s: is answered with %q", name, answer)
			}
		}
		said.none(t)
	})
	t.Run("strangers are told once each", func(t *testing.T) {
		for range 3 {
			c := tls.Client(must[net.Conn](t)(net.Dial("tcp", addr)), &tls.Config{InsecureSkipVerify: true})
			c.SetDeadline(time.Now().Add(patience))
			io.WriteString(c, "GET / HTTP/1.1\r\nHost: n1\r\n\r\n")
			answer, err := io.ReadAll(c)
			c.Close()
			if len(answer) > 0 || code(client.ClientError(err)) != ErrNoCertificate {
				t.Errorf("%q, %v", answer, err)
			}
			if err := said.next(t); code(err) != ErrNoCertificate {
				t.Error(err)
			}
		}
		said.none(t)
	})
}

// What is none of ours comes back as it was.
func TestKeyring_errorsOfOthers(t *testing.T) {
	k := newClient(t, awa.RoleCheck, NewKey())
	for _, err := range []error{nil, io.EOF, errors.New("x"), &net.OpError{Op: "read", Err: io.EOF},
		&net.OpError{Op: "remote error", Err: io.EOF}, &tls.CertificateVerificationError{Err: io.EOF}} {
		if got := k.ClientError(err); got != err {
			t.Errorf("ClientError(%v) is %v", err, got)
		}
		if got := k.ServerError(err); got != err {
			t.Errorf("ServerError(%v) is %v", err, got)
		}
	}
}
