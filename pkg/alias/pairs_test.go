package alias

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestResolver_Pairs(t *testing.T) {
	servers := []Server{
		{"web1.a.test", "web1.a.test"},
		{"web1.b.test", "web1.b.test"},
		{"WEB1", "web1"},
		{"www", "10.0.0.1"},
		{"web1.a.test.", "10.0.0.1"},
		{"nas", "nas"},
		{"nas.a.test", "10.0.0.9"},
	}
	got := onWeb1().Pairs(t.Context(), servers, func(p Pair) bool { return p.First != 2 })
	want := []Pair{
		{First: 0, Second: 2, Same: true},
		{First: 1, Second: 2},
		{First: 0, Second: 4, Same: true},
		{First: 5, Second: 6, Err: errUnknown},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestResolver_Pairs_manyNames(t *testing.T) {
	const limit = 5 * time.Second
	var servers []Server
	for i := range 300 {
		short := fmt.Sprint("web", i)
		servers = append(servers, Server{short, short}, Server{short + ".test", short + ".test"})
	}
	for name, c := range map[string]struct {
		delay time.Duration
		err   error
	}{
		"a slow name server": {delay: 500 * time.Millisecond},
		"a dead name server": {delay: time.Hour, err: context.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				began := time.Now()
				pairs := answeringAfter(c.delay).Pairs(ctx, servers, func(Pair) bool { return true })
				if took := time.Since(began); len(pairs) != 300 || took > limit {
					t.Errorf("compared %d pairs in %v", len(pairs), took)
				}
				for _, p := range pairs {
					if p.Same != (c.err == nil) || !errors.Is(p.Err, c.err) {
						t.Fatalf("got %+v", p)
					}
				}
			})
		})
	}
}

func answeringAfter(delay time.Duration) Resolver {
	return Resolver{Lookup: func(ctx context.Context, _ string) ([]netip.Addr, error) {
		select {
		case <-time.After(delay):
			return []netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}}
}
