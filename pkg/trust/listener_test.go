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

// failureLog collects the handshake failures that a listener reports.
type failureLog chan error

func newFailureLog() failureLog { return make(failureLog, 1000) }

func (c failureLog) record(_ net.Addr, err error) { c <- err }

func (c failureLog) next(t *testing.T) error {
	t.Helper()
	testaid.Eventually(t, "a failure is reported", func() bool { return len(c) > 0 })
	return <-c
}

func (c failureLog) checkEmpty(t *testing.T) {
	t.Helper()
	if len(c) > 0 {
		t.Errorf("unexpected failure: %v", <-c)
	}
}

// startHTTP starts an HTTP server that answers "hello", behind an agent's listener.
func startHTTP(t *testing.T, agent *Keyring) (addr string, failures failureLog) {
	t.Helper()
	failures = newFailureLog()
	ln := agent.Listener(listen(t), failures.record)
	srv := &http.Server{ReadTimeout: testTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, "hello")
	})}
	var running sync.WaitGroup
	running.Go(func() { srv.Serve(ln) })
	t.Cleanup(func() { srv.Close(); running.Wait() })
	return ln.Addr().String(), failures
}

func TestKeyring_Listener(t *testing.T) {
	k := NewKey()
	agent, client := newAgent(t, uidA, "n1", k), newClient(t, awa.RoleCheck, k)
	addr, failures := startHTTP(t, agent)

	t.Run("a plain HTTP client is told so", func(t *testing.T) {
		for _, method := range []string{"GET", "POST", "DELETE", "OPTIONS"} {
			// The body is much larger than what crypto/tls reads, so the listener must drain it.
			req, _ := http.NewRequest(method, "http://"+addr+"/v1/status", bytes.NewReader(make([]byte, 30<<10)))
			r, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testTimeout}).Do(req)
			testaid.NoError(t, err)
			var body struct{ Error, Code string }
			err = json.NewDecoder(r.Body).Decode(&body)
			r.Body.Close()
			if err != nil || r.StatusCode != http.StatusBadRequest || body.Code != string(awa.ErrPlainHTTP) ||
				!strings.Contains(body.Error, "speaks TLS only") {
				t.Errorf("plain HTTP request: %v, %d, %+v; want 400 and that the agent speaks TLS only",
					err, r.StatusCode, body)
			}
			if err := failures.next(t); codeOf(err) != awa.ErrPlainHTTP {
				t.Errorf("the listener reported %v, want %v", err, awa.ErrPlainHTTP)
			}
		}
		failures.checkEmpty(t)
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
			conn.SetDeadline(time.Now().Add(testTimeout))
			answer, _ := io.ReadAll(conn)
			conn.Close()
			if err := failures.next(t); codeOf(err) != c.want {
				t.Errorf("%s: the listener reported %v, want %v", name, err, c.want)
			}
			if bytes.HasPrefix(answer, []byte("HTTP")) {
				t.Errorf("%s: is answered with %q", name, answer)
			}
		}
		failures.checkEmpty(t)
	})
	t.Run("each stranger is reported once", func(t *testing.T) {
		for range 3 {
			c := tls.Client(must[net.Conn](t)(net.Dial("tcp", addr)), &tls.Config{InsecureSkipVerify: true})
			c.SetDeadline(time.Now().Add(testTimeout))
			io.WriteString(c, "GET / HTTP/1.1\r\nHost: n1\r\n\r\n")
			answer, err := io.ReadAll(c)
			c.Close()
			if len(answer) > 0 || codeOf(client.ClientError(err)) != ErrNoCertificate {
				t.Errorf("ReadAll = %q, %v; want nothing and %v", answer, err, ErrNoCertificate)
			}
			if err := failures.next(t); codeOf(err) != ErrNoCertificate {
				t.Error(err)
			}
		}
		failures.checkEmpty(t)
	})
}

// ClientError and ServerError return unrelated errors unchanged.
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
