package watch

import (
	"testing"
	"time"
)

func TestRoundTrips(t *testing.T) {
	var trips roundTrips
	now := time.Now()
	ping := func(took time.Duration) time.Duration {
		now = now.Add(5 * time.Second)
		return trips.add(took, now)
	}
	ping(time.Millisecond)
	if got := ping(200 * time.Millisecond); got != time.Millisecond {
		t.Errorf("after one slow answer, the round trip is %v, want 1ms", got)
	}
	ping(time.Millisecond)
	var got time.Duration
	for range 12 {
		got = ping(51 * time.Millisecond)
	}
	if got != 51*time.Millisecond {
		t.Errorf("a minute after a rise, the round trip is %v, want 51ms", got)
	}
	if got := ping(time.Millisecond); got != time.Millisecond {
		t.Errorf("after a fall, the round trip is %v, want 1ms", got)
	}
}
