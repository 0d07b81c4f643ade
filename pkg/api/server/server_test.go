package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

func newClient(t *testing.T) *api.Client {
	t.Helper()
	c := api.NewClient(api.ClientConfig{})
	t.Cleanup(c.Close)
	return c
}

// scarce is a listener that is short of something for a while.
type scarce struct {
	net.Listener
	errs []error
}

func (s *scarce) Accept() (net.Conn, error) {
	if len(s.errs) == 0 {
		return nil, net.ErrClosed
	}
	err := s.errs[0]
	s.errs = s.errs[1:]
	if err != nil {
		return nil, &net.OpError{Op: "accept", Err: err}
	}
	near, _ := net.Pipe()
	return near, nil
}

func TestServer_shortage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &testaid.Log{}
		p := patient{&scarce{errs: []error{syscall.EMFILE, syscall.ENFILE, syscall.ECONNABORTED, nil}},
			slog.New(slog.NewTextHandler(log, nil))}
		begin := time.Now()
		conn, err := p.Accept()
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		if took := time.Since(begin); took != 35*time.Millisecond || strings.Count(log.String(),
			"can't accept a connection") != 3 {
			t.Errorf("it took %v and logged\n%s", took, log)
		}
		if _, err := p.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a closed listener: %v", err)
		}
	})
}

// closedLate is a connection that somebody closes right after the answer to a request.
type closedLate struct{ net.Conn }

func (c closedLate) SetDeadline(at time.Time) error {
	if at.IsZero() {
		return net.ErrClosed
	}
	return c.Conn.SetDeadline(at)
}

// TestServer_raft_closed wants an error that can be logged.
func TestServer_raft_closed(t *testing.T) {
	addr, _ := serve(t, newFake(t), nil)
	history, err := awa.ParseHistory(testHistory)
	if err != nil {
		t.Fatal(err)
	}
	c := api.NewClient(api.ClientConfig{
		Caller: func() awa.Caller { return awa.Caller{UID: "u", Cluster: testCluster, History: history, State: 1} },
		Secure: func(_ context.Context, conn net.Conn, _, _ string) (net.Conn, error) { return closedLate{conn}, nil },
	})
	t.Cleanup(c.Close)
	_, err = c.DialRaft(t.Context(), addr, testUID)
	if err == nil || !strings.Contains(err.Error(), "the connection was closed") {
		t.Errorf("a stream that was closed: %v", err)
	}
}
