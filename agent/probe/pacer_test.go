package probe_test

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func TestPacer_spacesRequests(t *testing.T) {
	for name, c := range map[string]struct {
		sites, addresses, behavior int
		perSecond                  int
	}{
		"one address":                 {50, 1, 200, 1},
		"one address that fails":      {14, 1, 503, 1},
		"too many for one a second":   {250, 1, 200, 5},
		"many addresses":              {250, 50, 200, 10},
		"many addresses that all die": {250, 250, isDark, 10},
	} {
		withWebsites(t, c.sites, c.addresses, func(in *internet) {
			in.change(func() { in.behaveAll(c.behavior) })
			in.sweepFor(2 * time.Minute)
			var times []time.Time
			in.change(func() { times = slices.Concat(slices.Collect(maps.Values(in.requests))...) })
			slices.SortFunc(times, time.Time.Compare)
			if c.behavior == 200 && len(times) != 2*c.sites {
				t.Errorf("%s: got %d requests in 2 min, want %d", name, len(times), 2*c.sites)
			}
			for i := range len(times) - c.perSecond {
				if times[i+c.perSecond].Sub(times[i]) <= time.Second {
					in.t.Fatalf("%s: more than %d requests began within a second, at %v", name, c.perSecond, times[i])
				}
			}
		})
	}
}

func TestPacer_countsRedirects(t *testing.T) {
	withWebsites(t, 14, 1, func(in *internet) {
		in.change(func() { in.redirects = true })
		times := in.requestsIn(time.Minute)
		if len(times) != 28 || times[27].Sub(times[0]) < 26*time.Second {
			t.Errorf("got requests at %v, want 28 at one a second", times)
		}
	})
}

func TestPacer_redirectsFitIntoATurn(t *testing.T) {
	withWebsites(t, 100, 1, func(in *internet) {
		in.change(func() { in.redirects = true })
		in.sweepFor(3 * time.Minute)
		if got := len(in.requestsIn(time.Minute)); got != 200 {
			t.Errorf("got %d requests in a minute, want 200", got)
		}
	})
}

func TestPacer_newWebsiteSkipsTheQueue(t *testing.T) {
	withWebsites(t, 40, 1, func(in *internet) {
		in.sweepFor(25 * time.Second)
		in.nodes = append(in.nodes, websiteNode(41, "192.0.2.0"))
		if r := in.sweep()[40]; r.Err != nil {
			t.Errorf("got %v in the middle of a turn, want a result", r.Err)
		}
	})
}
