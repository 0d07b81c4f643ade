package watch

import (
	"testing"
	"testing/synctest"
	"time"
)

// The kernel resends the SYN of Raft's last dial for 5 s, and "ufw limit" counts each.
func TestConnect_leavesPortAloneBeforePingsResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const addr = "10.0.0.2:1"
		m := &Monitor{refusals: refusals{}}
		var dialedAt time.Time
		// Retry as Raft does, on the simulated clock, until the first pause has ended.
		for hasPaused := false; !hasPaused || m.refusals.isPaused(addr); time.Sleep(100 * time.Millisecond) {
			m.Connect(addr, func() error {
				dialedAt = time.Now()
				return errRefused
			})
			hasPaused = hasPaused || m.refusals.isPaused(addr)
		}
		if quiet := time.Since(dialedAt); quiet < 35*time.Second {
			t.Errorf("the pings resume %v after the last dial, want at least 35s", quiet)
		}
	})
}
