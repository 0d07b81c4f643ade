package resolve

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func serverFailure(context.Context) ([]string, error) {
	return nil, &net.DNSError{Err: "server misbehaving", Server: "10.0.0.53:53", IsTemporary: true}
}

// probePort connects to a port of web1, and returns the error's text, or "".
func (w *fakeNetwork) probePort(t *testing.T, n *Names) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := n.Connect(ctx, w.dial, "web1", 22, ToPort); err != nil {
		return err.Error()
	}
	return ""
}

// A port is not probed at the last address of a name that has left the DNS. A name server that fails changes nothing.
func TestConnect_lastAddress(t *testing.T) {
	const gone, broken = "resolve: no such host", "resolve: name server 10.0.0.53: server misbehaving"
	type step struct {
		lookup func(context.Context) ([]string, error)
		strict func(context.Context) ([]string, error) // nil if it agrees with lookup
		err    string
	}
	found := resolvesTo("10.0.0.1")
	slowDenial := delayed(300*ms, notFound)
	for name, steps := range map[string][]step{
		"the name is gone":              {{lookup: notFound, err: gone}, {lookup: notFound, err: gone}},
		"the name comes back":           {{lookup: notFound, err: gone}, {lookup: found}, {lookup: serverFailure}},
		"a slow denial counts next":     {{lookup: slowDenial}, {lookup: slowDenial, err: gone}},
		"the server fails":              {{lookup: serverFailure}, {lookup: serverFailure}},
		"the server is silent":          {{lookup: delayed(time.Hour, notFound)}, {lookup: delayed(time.Hour, notFound)}},
		"a failure doesn't revive it":   {{lookup: notFound, err: gone}, {lookup: serverFailure, err: broken}},
		"only one search domain denies": {{lookup: notFound, strict: serverFailure}, {lookup: notFound, strict: serverFailure}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &fakeNetwork{}
				n := w.names(t)
				n.Remember("web1", "10.0.0.1") // as after a restart
				for i, step := range steps {
					w.lookup, w.strict = step.lookup, step.strict
					if got := w.probePort(t, n); got != step.err {
						t.Errorf("probe %d: the error is %q, want %q", i, got, step.err)
					}
					time.Sleep(30 * time.Second) // fake time: the lookup ends
					synctest.Wait()
					if _, _, err := w.open(t, n); err != nil {
						t.Errorf("after probe %d, an agent of that name is not reached: %v", i, err)
					}
					time.Sleep(30 * time.Second) // fake time
					synctest.Wait()
				}
			})
		})
	}
}
