//go:build system

package hostile

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

const (
	// leakRequests is how many requests of each kind an agent gets.
	leakRequests = 4_000
	// leakBatch is how many requests are pipelined on one connection.
	leakBatch = 50
	// leakMemory is how much an agent's memory may grow after the first tenth of the requests: about
	// 300 bytes per request.
	leakMemory = 16 << 20
	// leakSpare is how many extra descriptors and goroutines are allowed, for idle workers and
	// connections to agents.
	leakSpare = 48
)

func rawRequest(method, target, body string, headers ...string) string {
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: 127.0.0.1\r\n", method, target)
	for _, h := range headers {
		head += h + "\r\n"
	}
	if body != "" {
		head += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	return head + "\r\n" + body
}

// leakGood returns a valid request for each route.
func leakGood() []string {
	return []string{
		rawRequest("GET", "/ping", ""),
		rawRequest("GET", "/status", ""),
		rawRequest("GET", "/sync?state=-1", ""),
		rawRequest("GET", "/v1/status", ""),
		rawRequest("GET", "/v1/status?cached=1", ""),
		rawRequest("GET", "/v1/changes?since=0", ""),
		rawRequest("GET", "/v1/view", ""),
		rawRequest("HEAD", "/ping", ""),
		rawRequest("POST", "/v1/probe", `{"nodes":[1,2],"within_ms":50}`),
		// The same edit again and again, which makes one change.
		rawRequest("POST", "/v1/changes", `{"action":"UPDATE","data":{"id":1,"name":"a1","host":"127.0.0.1","port":1}}`,
			"Idempotency-Key: leak", "Awa-Hops: 0"),
	}
}

// leakBad returns requests with invalid parameters or bodies.
func leakBad() []string {
	return []string{
		rawRequest("GET", "/sync?state=x", ""),
		rawRequest("GET", "/v1/status?cached=7", ""),
		rawRequest("GET", "/v1/changes?limit=-1", ""),
		rawRequest("POST", "/push", `{"id":"x"`),
		rawRequest("POST", "/v1/probe", `{"nodes":[]}`),
		rawRequest("POST", "/v1/raft", `{}`),
		rawRequest("POST", "/v1/changes", `{"action":"CREATE","data":{"name":"`+strings.Repeat("x", 3000)+`"}}`),
		rawRequest("POST", "/v1/changes", strings.Repeat("[", 3000)),
	}
}

// leakRefused returns requests for paths and methods that don't exist.
func leakRefused() []string {
	return []string{
		rawRequest("DELETE", "/ping", ""),
		rawRequest("GET", "/push", ""),
		rawRequest("POST", "/status", "{}"),
		rawRequest("GET", "/"+strings.Repeat("x", 2000), ""),
		rawRequest("GET", "/v1/raft", ""),
		rawRequest("PUT", "/v1/changes", "{}"),
		rawRequest("POST", "/v1/view", "{}"),
		rawRequest("BREW", "/v1/probe", "{}"),
	}
}

// leakAsk sends a batch and reads the responses. Each status must be atLeast or higher, and must
// not be an agent failure.
func leakAsk(conn net.Conn, requests []string, n, atLeast int) error {
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		for i := range leakBatch {
			io.WriteString(conn, requests[(n+i)%len(requests)]) // a write error shows up in the responses
		}
	}()
	defer func() { conn.Close(); <-sent }()
	r := bufio.NewReader(conn)
	for i := range leakBatch {
		request := requests[(n+i)%len(requests)]
		method, _, _ := strings.Cut(request, " ")
		resp, err := http.ReadResponse(r, &http.Request{Method: method})
		if err != nil {
			return fmt.Errorf("answer %d, to %.60q: %w", i, request, err)
		}
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode < atLeast || resp.StatusCode >= 500 || resp.StatusCode != 200 && atLeast == 0 {
			return fmt.Errorf("%.60q is answered with %d %.200s (%v)", request, resp.StatusCode, body, err)
		}
	}
	return nil
}

// leakCut ends a connection in the middle of a request.
func leakCut(conn net.Conn, n int) error {
	all := append(leakGood(), leakBad()...)
	request := all[n%len(all)]
	_, err := io.WriteString(conn, request[:1+n*7%(len(request)-1)])
	return err
}

// leakUnread sends a batch, and disconnects without reading the responses.
func leakUnread(conn net.Conn, n int) error {
	all := leakGood()
	for i := range leakBatch {
		if _, err := io.WriteString(conn, all[(n+i)%len(all)]); err != nil {
			return err
		}
	}
	conn.Read(make([]byte, 1)) // wait until the agent has started answering
	return nil
}

// TestLeak_requests sends an agent thousands of requests of each kind, and checks for leaks.
func TestLeak_requests(t *testing.T) {
	t.Parallel()
	eachKey(t, func(t *testing.T, keys string) {
		if keys == "" {
			testaid.ReleaseOnly(t)
		}
		t.Parallel()
		a := startAlone(t, keys)
		member, stranger := newDialer(t, "127.0.0.1", keys), newDialer(t, "127.0.0.1", "")
		send := func(d *dialer, conns int, use func(conn net.Conn, n int) error) {
			inParallel(conns, func(n int) {
				if t.Failed() {
					return
				}
				conn, err := d.dial(a.Addr())
				if err == nil {
					defer conn.Close()
					err = use(conn, n)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		leakCheck(t, a, func(count int) {
			for status, requests := range map[int][]string{0: leakGood(), 400: leakBad(), 404: leakRefused()} {
				send(member, count/leakBatch, func(conn net.Conn, n int) error { return leakAsk(conn, requests, n, status) })
			}
			send(member, count/leakBatch, leakUnread)
			if keys != "" {
				count /= 10 // each of the rest is a handshake, which costs a millisecond
				send(stranger, count/2, leakStranger)
			}
			send(member, count, leakCut)
		})
	})
}

// leakStranger connects without TLS, and then without a certificate.
func leakStranger(conn net.Conn, _ int) error {
	io.WriteString(conn, rawRequest("GET", "/ping", ""))
	if c, err := tls.Dial("tcp", conn.RemoteAddr().String(), &tls.Config{InsecureSkipVerify: true}); err == nil {
		c.Read(make([]byte, 1)) // in TLS 1.3 the refusal comes after the handshake
		c.Close()
	}
	return nil
}

// leakCheck compares an agent's resources after a round with those after a tenth of one, and its
// goroutines with an idle agent's.
func leakCheck(t *testing.T, a *rig.Agent, round func(requests int)) {
	t.Helper()
	round(leakRequests / 10)
	descriptors, memory := a.Descriptors(), a.RSS()
	began := time.Now()
	round(leakRequests)
	took := time.Since(began)
	testaid.Await(t, 20*time.Second, func() error {
		if now := a.Descriptors(); now > descriptors+leakSpare {
			return fmt.Errorf("%d descriptors are open, before there were %d", now, descriptors)
		}
		if now := a.RSS(); now > memory+leakMemory {
			return fmt.Errorf("%d KiB of memory are in use, before there were %d", now>>10, memory>>10)
		}
		return nil
	})
	t.Logf("after %v: descriptors %d, before %d; memory %d KiB, before %d", took.Round(time.Millisecond),
		a.Descriptors(), descriptors, a.RSS()>>10, memory>>10)
	before, after := leakGoroutines(t, startAlone(t, "")), leakGoroutines(t, a)
	if t.Logf("goroutines %d, without requests %d", after, before); after > before+leakSpare {
		t.Errorf("%d goroutines are left, an agent that nobody asks has %d:\n%s", after, before, a.Log)
	}
}

// leakGoroutines ends an agent with a signal that makes Go dump all goroutines, and counts them.
func leakGoroutines(t *testing.T, a *rig.Agent) int {
	t.Helper()
	a.Errors = append(a.Errors, "panic") // appears in function names
	a.Signal(syscall.SIGQUIT)
	if code := a.Wait(20 * time.Second); code != 2 {
		t.Errorf("agent %s ended with %d", a.Name, code)
	}
	n := 0
	for _, stack := range regexp.MustCompile(`(?m)^goroutine \d+ `).Split(a.Log.String(), -1)[1:] {
		// The HTTP server's idle workers exit after ten seconds.
		if strings.Contains(stack, "workerFunc") && !strings.Contains(stack, "serveConn") {
			continue
		}
		n++
	}
	return n
}
