package resolve

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/socket"
)

func TestNames_Addresses(t *testing.T) {
	const first, second = "[10.0.0.1 2001:db8::1]", "[10.0.0.2]"
	type step struct {
		lookup func(context.Context) ([]string, error)
		want   string // the addresses or the error
	}
	found := step{resolvesTo("10.0.0.1", "2001:db8::1"), first}
	silent := delayed(time.Hour, notFound)
	for name, steps := range map[string][]step{
		"the address changes":    {found, {resolvesTo("10.0.0.2"), second}},
		"the name is gone":       {found, {notFound, "resolve: no such host"}},
		"the server fails":       {found, {serverFailure, first}},
		"the server is silent":   {found, {silent, first}},
		"a first lookup is slow": {{delayed(500*ms, resolvesTo("10.0.0.2")), second}},
		"a first lookup fails":   {{serverFailure, "resolve: name server 10.0.0.53: server misbehaving"}},
		"a first lookup hangs":   {{silent, "resolve: " + socket.ErrNoAnswer.Error()}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &fakeNetwork{}
				names := w.names(t)
				for i, step := range steps {
					w.lookup = step.lookup
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					addrs, err := names.Addresses(ctx, "web1")
					cancel()
					got := fmt.Sprint(addrs)
					if err != nil {
						got = err.Error()
					}
					if got != step.want {
						t.Errorf("step %d: got %q, want %q", i, got, step.want)
					}
				}
			})
		})
	}
}
