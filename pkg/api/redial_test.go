package api

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/resolve"
)

const ms = time.Millisecond

// dialScript is how each dial ends, and after what time. A connection ignores its cancellation.
type dialScript []struct {
	takes time.Duration
	err   error
}

func TestRedial(t *testing.T) {
	errRefused := errors.New("connection refused")
	errNoFiles := errors.New("too many open files")
	for name, test := range map[string]struct {
		dials dialScript
		takes time.Duration
		err   error
	}{
		"a prompt connection":      {dials: dialScript{{ms, nil}}, takes: ms},
		"a prompt refusal":         {dials: dialScript{{ms, errRefused}}, takes: ms, err: errRefused},
		"the first SYN is lost":    {dials: dialScript{{time.Second, nil}, {ms, nil}}, takes: resolve.AttemptDelay + ms},
		"a distant agent":          {dials: dialScript{{400 * ms, nil}, {400 * ms, nil}}, takes: 400 * ms},
		"the second attempt fails": {dials: dialScript{{time.Second, nil}, {0, errNoFiles}}, takes: time.Second},
		"a late refusal": {
			dials: dialScript{{time.Second, errRefused}, {ms, errRefused}},
			takes: time.Second, err: errRefused,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var dialed, open atomic.Int32
				dial := withRedial(func(context.Context, string, string) (net.Conn, error) {
					step := test.dials[dialed.Add(1)-1]
					time.Sleep(step.takes) // simulates a slow dial on synctest's clock, without waiting
					if step.err != nil {
						return nil, step.err
					}
					open.Add(1)
					return openConn{open: &open}, nil
				})
				began := time.Now()
				conn, err := dial(t.Context(), "tcp", "10.0.0.1:25483")
				if took := time.Since(began); err != test.err || took != test.takes {
					t.Errorf("got %v after %v, want %v after %v", err, took, test.err, test.takes)
				}
				if err == nil {
					conn.Close()
				}
				time.Sleep(time.Minute) // advances synctest's clock past the slower dial, without waiting
				if int(dialed.Load()) != len(test.dials) || open.Load() != 0 {
					t.Errorf("%d dials, and %d connections are left open", dialed.Load(), open.Load())
				}
			})
		})
	}
}

// openConn is a connection that can only be closed.
type openConn struct {
	net.Conn
	open *atomic.Int32
}

func (c openConn) Close() error {
	c.open.Add(-1)
	return nil
}

// The time for connecting is not the agent's to use: its answer would come after the caller has given up.
func TestClusterStatus_timeLeftAfterConnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		c := NewClient(ClientConfig{Dial: func(context.Context, string, string) (net.Conn, error) {
			time.Sleep(time.Second) // simulates a slow dial on synctest's clock, without waiting
			return here, nil
		}})
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		go c.ClusterStatus(ctx, "10.0.0.1:25483", false, "db1")
		req, err := http.ReadRequest(bufio.NewReader(there))
		there.Close()
		if err != nil || req.URL.RawQuery != "node=db1&within_ms=2900" {
			t.Errorf("the request is %+v, %v", req, err)
		}
	})
}
