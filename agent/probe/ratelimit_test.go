package probe_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestRateLimit_getsAPause(t *testing.T) {
	for retryAfter, want := range map[string]time.Duration{
		"": time.Minute, "5": time.Minute, "110": 110 * time.Second, "86400": 5 * time.Minute,
	} {
		withWebsites(t, 1, 1, func(in *internet) {
			in.change(func() {
				in.retryAfter = retryAfter
				in.behaveAll(429)
			})
			in.sweepFor(25 * time.Second)
			r := in.sweep()[0]
			if r.Err != nil || isMixed(r) != (want > time.Minute) {
				t.Errorf("Retry-After %q: got %v with %+v, want a warning only for a long pause", retryAfter, r.Err, r.Web.Bad)
			}
			if !r.Web.Bad.IsLimited {
				t.Errorf("Retry-After %q: got %+v, want it marked as a rate limit", retryAfter, r.Web.Bad)
			}
			if r := in.sweepFor(want)[0]; !fails(r) || !r.Web.Confirmed {
				t.Errorf("Retry-After %q: got %+v, want an outage after the second refusal", retryAfter, r)
			}
			in.change(func() {
				if got := in.requests["192.0.2.0"]; len(got) != 2 || got[1].Sub(got[0]) != want {
					t.Errorf("Retry-After %q: got requests at %v, want two that are %v apart", retryAfter, got, want)
				}
			})
		})
	}
}

func TestRateLimit_failureOfAnotherWatcherShortensThePause(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() {
			in.retryAfter = "300"
			in.behaveAll(429)
		})
		in.sweepFor(25 * time.Second)
		in.call.IsDisputed = true
		in.sweepFor(2 * time.Minute)
		in.change(func() {
			if got := in.requests["192.0.2.0"]; len(got) != 2 || got[1].Sub(got[0]) != time.Minute {
				t.Errorf("got requests at %v, want two that are a minute apart", got)
			}
		})
	})
}

func TestRateLimit_hidesNoOtherBadAnswer(t *testing.T) {
	withWebsites(t, 1, 1, func(in *internet) {
		in.change(func() { in.behaveAll(502) })
		in.sweepFor(25 * time.Second)
		in.change(func() { in.behaveAll(429) })
		if r := in.sweepFor(2 * time.Minute)[0]; r.Web.Status != 429 || r.Web.Bad.IsLimited {
			t.Errorf("got status %d with %+v, want 429, and more than a rate limit", r.Web.Status, r.Web.Bad)
		}
	})
}

func TestRateLimit_thatIsAcceptedHidesNoDeath(t *testing.T) {
	withNewWebsites(t, 1, 1, func(in *internet) {
		in.nodes[0] = in.nodes[0].WithWebsite(&awa.Website{URL: "http://site0.test", Status: []int{200, 429}})
		in.change(func() {
			in.retryAfter = "600"
			in.behaveAll(429)
		})
		in.sweepFor(10 * time.Second)
		in.change(func() { in.behaveAll(503) })
		if failures, _ := in.watch(80 * time.Second); len(failures) != 1 {
			t.Error("got no failure within 80 s")
		}
	})
}

func TestRateLimit_delaysNoOtherWebsite(t *testing.T) {
	withWebsites(t, 2, 1, func(in *internet) {
		in.change(func() {
			in.retryAfter = "600"
			in.behavior["site0.test"] = 429
			in.behavior["site1.test"] = 503
		})
		if failures, after := in.watch(2 * time.Minute); len(failures) != 1 || after > 45*time.Second {
			t.Errorf("%d websites fail after %v, want one within 25 s of the turn", len(failures), after)
		}
	})
}
