package host

import (
	"strings"
	"testing"
	"time"
)

func TestBootTime(t *testing.T) {
	t.Parallel()
	now := time.Now()
	const stat = "1 (a) b (c) S 0 1 1 0 -1 4194560 15 0 0 0 1 2 3 4 20 0 1 0 12345 170 2 3"
	for _, test := range []struct {
		uptime, stat string
		age          time.Duration
	}{
		{"200.50 3.10", stat, 77050 * time.Millisecond},
		{"12.50 3.10", stat, 12500 * time.Millisecond}, // a container's own uptime
		{"200.00 3.10", "", 200 * time.Second},
		{"200.00 3.10", stat[:40], 200 * time.Second},
		{"200.00 3.10", strings.Replace(stat, "12345", "x", 1), 200 * time.Second},
	} {
		if age := now.Sub(bootTime(now, test.uptime, test.stat)); age != test.age {
			t.Errorf("%+v: it booted %v ago", test, age)
		}
	}
	for _, bad := range []string{"", "-1 2", "NaN 1", "1e300 1"} {
		if at := bootTime(now, bad, stat); !at.IsZero() {
			t.Errorf("%q was read as %v", bad, at)
		}
	}
}

func TestUnixAt(t *testing.T) {
	t.Parallel()
	began := time.Now().Add(-90 * time.Second)
	shown := time.Unix(1_000_000, 0) // the wall clock has been changed
	if at := UnixAt(began, shown); at != 1_000_000-90 {
		t.Errorf("it began at %d", at)
	}
	if at := UnixAt(time.Time{}, shown); at != 0 {
		t.Errorf("what is not known is %d", at)
	}
}
