package backoff_test

import (
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/list/backoff"
)

func TestMetronome_Next(t *testing.T) {
	for name, c := range map[string]struct{ passed, every, want time.Duration }{
		"at the start":      {0, time.Second, time.Second},
		"between beats":     {2300 * time.Millisecond, time.Second, 700 * time.Millisecond},
		"on a beat":         {2 * time.Second, time.Second, time.Second},
		"a longer interval": {7 * time.Second, 5 * time.Second, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(123 * time.Millisecond) // moves synctest's clock off a whole second, without waiting
				m := backoff.NewMetronome()
				time.Sleep(c.passed) // advances synctest's clock, without waiting
				if got := m.Next(c.every); got != c.want {
					t.Errorf("Next(%v) = %v, want %v", c.every, got, c.want)
				}
			})
		})
	}
}
