package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
	"are-we-alive/test/support/testaid"
)

// pingResult has the arguments of StartPing's callback.
type pingResult struct {
	self awa.Self
	err  error
}

func startPing(ctx context.Context, c *Client, addr string, fresh bool) chan pingResult {
	done := make(chan pingResult, 2) // room for a second result, so that a test can detect one
	c.StartPing(ctx, addr, &socket.Attempt{IsFresh: fresh}, func(self awa.Self, err error) { done <- pingResult{self, err} })
	return done
}

func openHole(t *testing.T) string {
	t.Helper()
	hole, err := testaid.OpenHole()
	if err != nil {
		testaid.Skip(t, err)
	}
	t.Cleanup(hole.Close)
	return hole.Addr.String()
}

// countGoroutines returns how many goroutines are running the function f.
func countGoroutines(f string) int {
	stacks := make([]byte, 4<<20)
	return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), f+"(")
}

func TestClient_StartPing(t *testing.T) {
	p := newPeer(t, servePings)
	_, port, _ := net.SplitHostPort(p.addr)
	for name, test := range map[string]struct {
		addr string
		want string // "" for an answer
	}{
		"an answer":               {p.addr, ""},
		"an answer at a name":     {"localhost:" + port, ""},
		"an answer by IPv4 in v6": {"[::ffff:127.0.0.1]:" + port, ""},
		"a refusal":               {testaid.FreeAddr(t), "connect: connection refused"},
		"silence":                 {openHole(t), "connect: no answer in time"},
		"not an address":          {"127.0.0.1:0:1", "resolve: "},
	} {
		t.Run(name, func(t *testing.T) {
			c := newClient(t)
			for _, fresh := range []bool{true, false} { // the second ping reuses the connection, if there is one
				ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
				if test.want == "" {
					ctx, cancel = context.WithTimeout(t.Context(), 20*time.Second)
				}
				defer cancel()
				got := <-startPing(ctx, c, test.addr, fresh)
				if (got.self.UID == "") != (test.want != "") || !strings.HasPrefix(fmt.Sprint(got.err), cmp.Or(test.want, "<nil>")) {
					t.Errorf("got %v from %+v, want %q", got.err, got.self, test.want)
				}
			}
		})
	}
}

// Pending pings don't need a goroutine each. Canceling their context ends each of them exactly once.
func TestClient_StartPing_silence(t *testing.T) {
	addr := openHole(t)
	c := NewClient(ClientConfig{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var all []chan pingResult
	for range 500 {
		all = append(all, startPing(ctx, c, addr, true))
	}
	if n := countGoroutines("api.(*Client).StartPing"); n > 0 {
		t.Errorf("%d goroutines wait for 500 nodes", n)
	}
	c.Close() // doesn't end the pending pings
	cancel()
	for _, done := range all {
		if got := <-done; !errors.Is(got.err, context.Canceled) {
			t.Fatalf("given up: %v", got.err)
		}
	}
	testaid.Eventually(t, "the end of the connector", func() bool { return countGoroutines("api.(*connector).run") == 0 })
	for _, done := range all {
		if len(done) > 0 {
			t.Fatal("a ping ended twice")
		}
	}
}
