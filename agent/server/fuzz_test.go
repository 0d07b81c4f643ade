package server

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// scriptedConn is a connection that replays prepared input, and records what is written to it.
type scriptedConn struct {
	io.Reader
	output bytes.Buffer
}

func (s *scriptedConn) Write(b []byte) (int, error) { return s.output.Write(b) }
func (s *scriptedConn) Close() error                { return nil }
func (s *scriptedConn) LocalAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 25483}
}
func (s *scriptedConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 40000}
}
func (s *scriptedConn) SetDeadline(time.Time) error      { return nil }
func (s *scriptedConn) SetReadDeadline(time.Time) error  { return nil }
func (s *scriptedConn) SetWriteDeadline(time.Time) error { return nil }

// FuzzServer sends any bytes to both ports.
func FuzzServer(f *testing.F) {
	for _, request := range badRequests() {
		if len(request) < 4096 {
			f.Add(request)
		}
	}
	for _, path := range append(webPaths[:], "/status", "/check?w=%00", "/sd?x=1", "//metrics", "/%6detrics") {
		f.Add(get(path) + rawRequest("HEAD", path, "") + get("/sync?state=-1"))
		f.Add(post(path, "{}"))
	}
	f.Add(post("/v1/changes", `{"action":"CREATE","data":{"name":"n3","host":"h","port":1}}`, "Idempotency-Key: k"))
	f.Add(chunked("POST", "/v1/changes", `{"action":"DELETE",`, `"data":{"id":2}}`))
	f.Add("GET /ping HTTP/1.0\r\n\r\n")
	f.Fuzz(fuzzServe)
}

// FuzzRoute sends any method, query, header and body to each route, which FuzzServer seldom gets past HTTP's syntax.
func FuzzRoute(f *testing.F) {
	const query = "state=-1&since=1&limit=1&cached=1"
	const body = `{"action":"DELETE","data":{"id":2},"nodes":[1,2],"id":3,"within_ms":1}`
	all := routes()
	for route := range uint8(len(all)) {
		for _, method := range []string{"GET", "HEAD", "POST", "BREW"} {
			f.Add(route, method, query, "Idempotency-Key: k", body)
			f.Add(route, method, "", ourAgent, pushNext)
			f.Add(route, method, "", upgrade, "")
		}
		f.Add(route, "HEAD", query, "X: \n", body) // the line break ends the head
	}
	f.Fuzz(func(t *testing.T, route uint8, method, query, header, body string) {
		fuzzServe(t, rawRequest(method, all[int(route)%len(all)].path+"?"+query, body, header))
	})
}

const (
	// fuzzAnswer is the size limit for one answer. The fake agent's list has two nodes, plus those that the input adds.
	fuzzAnswer = 64 << 10
	// fuzzTime is far longer than a request takes, even on a busy machine.
	fuzzTime = 10 * time.Second
)

// fuzzServe sends raw to both servers. Every answer must be complete and of limited size, every refusal must have our
// JSON format, and nothing may be logged. If all requests are refused, the list must not change.
func fuzzServe(t *testing.T, raw string) {
	agent := newFake(t)
	logged := &testaid.Log{}
	log := slog.New(slog.NewTextHandler(logged, nil))
	for _, s := range []*Server{NewServer(Config{Agent: agent, Log: log}), NewWebServer(fakeWeb{}.pages(), log, 0)} {
		before := agent.state()
		began := time.Now()
		conn := &scriptedConn{Reader: strings.NewReader(raw)}
		s.http.ServeConn(s.guard.admit(conn)) // only the answers matter, not how the connection ends
		size := conn.output.Len()
		took := time.Since(began)
		answers, done := fuzzAnswers(t, &conn.output, strings.Contains(raw, "HEAD"))
		if size > (answers+1)*fuzzAnswer || took > testaid.Stretch(fuzzTime) || logged.String() != "" {
			t.Errorf("%d answers have %d bytes, took %v and logged %q", answers, size, took, logged)
		}
		if after := agent.state(); !done && after != before {
			t.Errorf("all was refused, and the list is now\n%s", after)
		}
	}
}

// fuzzAnswers checks and counts the answers in output. heads is set if the input may have had HEAD requests, whose
// answers announce a body but have none; reading stops at such an answer. done reports whether a request may have
// succeeded.
func fuzzAnswers(t *testing.T, output io.Reader, heads bool) (n int, done bool) {
	for r := bufio.NewReader(output); ; n++ {
		resp, err := http.ReadResponse(r, nil)
		if err == io.ErrUnexpectedEOF || err == io.EOF {
			return n, done || heads
		}
		var body []byte
		if err == nil {
			body, err = io.ReadAll(resp.Body)
		}
		if err != nil {
			if !heads {
				t.Errorf("answer %d: %v", n, err)
			}
			return n, true
		}
		media := resp.Header.Get("Content-Type")
		switch {
		case resp.StatusCode == http.StatusSwitchingProtocols:
			return n, true // what follows is not HTTP
		case heads && media == "application/json" && !json.Valid(body):
			return n, true // it was the beginning of the next answer
		case resp.StatusCode == http.StatusContinue:
			continue // the final answer follows
		case resp.StatusCode == http.StatusServiceUnavailable && media == plainText:
			continue // a health check that is not OK
		case resp.StatusCode < 300:
			done = true
			if media == "application/json" && !json.Valid(body) {
				t.Errorf("the server answered %d %q, want valid JSON", resp.StatusCode, body)
			}
		default:
			var refusal wire.ErrorBody
			isInternalError := resp.StatusCode >= 500 && resp.StatusCode != 503
			err := json.Unmarshal(body, &refusal)
			isOurFormat := media == "application/json" && err == nil && refusal.Error != "" && refusal.Code != ""
			if isInternalError || !isOurFormat || !utf8.Valid(body) {
				t.Errorf("the server answered %d %s %q, want a refusal in JSON with an error and a code",
					resp.StatusCode, media, body)
			}
		}
	}
}
