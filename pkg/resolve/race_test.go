package resolve

import (
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestRace(t *testing.T) {
	for want, addrs := range map[string][]string{
		"open after 0s, failures []":                          {"open", "silent"},
		"open after 250ms, failures [connection refused]":     {"silent", "closed", "open"},
		"open after 750ms, failures []":                       {"silent", "silent", "silent", "open"},
		"none after 1s, failures [context deadline exceeded]": {"silent"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &fakeNetwork{silent: []string{"silent"}, refuses: []string{"closed"}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			began := time.Now()
			winner, failures := Race(ctx, w.dial, addrs, "80")
			addr := "none"
			if winner != nil {
				addr = winner.Addr
			}
			var errs []error
			for _, a := range failures {
				errs = append(errs, a.Err)
			}
			if got := fmt.Sprintf("%s after %v, failures %v", addr, time.Since(began), errs); got != want {
				t.Errorf("%v: got %s, want %s", addrs, got, want)
			}
		})
	}
}

func TestRace_leavesNoAttemptRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hasEnded := false
		dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
			if addr == "open:80" {
				return &net.TCPConn{}, nil
			}
			<-ctx.Done()
			<-time.After(time.Millisecond)
			hasEnded = true
			return nil, ctx.Err()
		}
		Race(t.Context(), dial, []string{"silent", "open"}, "80")
		if !hasEnded {
			t.Error("the first attempt is still running")
		}
	})
}
