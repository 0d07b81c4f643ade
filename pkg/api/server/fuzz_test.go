package server

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
)

// script is a connection whose other side has said all it will say.
type script struct {
	io.Reader
	said bytes.Buffer
}

func (s *script) Write(b []byte) (int, error)      { return s.said.Write(b) }
func (s *script) Close() error                     { return nil }
func (s *script) LocalAddr() net.Addr              { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 25483} }
func (s *script) RemoteAddr() net.Addr             { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 40000} }
func (s *script) SetDeadline(time.Time) error      { return nil }
func (s *script) SetReadDeadline(time.Time) error  { return nil }
func (s *script) SetWriteDeadline(time.Time) error { return nil }

// FuzzServer sends any bytes: each answer is whole, each refusal is one of
// ours, nothing panics, and what was only refused has changed nothing.
func FuzzServer(f *testing.F) {
	for _, bad := range BadRequests() {
		if len(bad.Raw) < 4096 {
			f.Add([]byte(bad.Raw))
		}
	}
	f.Add([]byte(message("GET", "/ping", "") + message("HEAD", "/status", "") + message("GET", "/sync?state=-1", "")))
	f.Add([]byte(message("POST", "/v1/changes", `{"action":"CREATE","data":{"name":"n3","host":"h","port":1}}`,
		"Idempotency-Key: k")))
	f.Add([]byte(message("POST", "/push", `{"id":3,"action":"DELETE","data":"{\"id\":2}"}`)))
	f.Add([]byte(message("POST", "/v1/probe", `{"nodes":[1,2],"within_ms":1}`)))
	f.Add([]byte(chunked("POST", "/v1/changes", `{"action":"DELETE",`, `"data":{"id":2}}`)))
	f.Add([]byte("GET /ping HTTP/1.0\r\n\r\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		agent, log := newFake(t), &testaid.Log{}
		s := NewServer(Config{Agent: agent, Log: slog.New(slog.NewTextHandler(log, nil))})
		fuzzServe(t, s, agent, raw)
		if log.String() != "" {
			t.Errorf("it logged:\n%s", log)
		}
	})
}
