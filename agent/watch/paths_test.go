package watch

import (
	"slices"
	"testing"
	"time"
)

func TestRoundTrips(t *testing.T) {
	const quick, slow = 20 * time.Millisecond, 400 * time.Millisecond
	times := func(n int, took time.Duration) []time.Duration { return slices.Repeat([]time.Duration{took}, n) }
	tests := map[string]struct {
		every time.Duration
		pings []time.Duration
		want  time.Duration
	}{
		"one slow answer":         {5 * time.Second, []time.Duration{quick, slow}, quick},
		"a few slow answers":      {5 * time.Second, slices.Concat(times(7, quick), times(5, slow)), quick},
		"congestion with a pause": {5 * time.Second, slices.Concat(times(8, slow), times(2, quick)), slow},
		"35 s after a rise":       {5 * time.Second, slices.Concat(times(30, quick), times(7, slow)), slow},
		"30 s after a fall":       {5 * time.Second, slices.Concat(times(30, slow), times(6, quick)), quick},
		"rare pings":              {time.Minute, []time.Duration{quick, quick, slow}, slow},
		"constant checks":         {time.Millisecond, slices.Concat(times(100_000, slow), times(10_000, quick)), slow},
	}
	for name, test := range tests {
		var trips roundTrips
		var got time.Duration
		now := time.Now()
		for _, took := range test.pings {
			now = now.Add(test.every)
			got = trips.add(took, now)
		}
		if got != test.want || len(trips) > mostRoundTrips {
			t.Errorf("%s: the round trip is %v of %d samples, want %v", name, got, len(trips), test.want)
		}
	}
}
