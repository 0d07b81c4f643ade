package watch_test

import (
	"context"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// heldPinger sends each ping only after 800 ms, as if it had waited for an older one. The agent's clock is right.
type heldPinger struct{ *scene }

func (p heldPinger) StartPing(ctx context.Context, _ string, notes *socket.Attempt, done func(awa.Self, error)) {
	p.want("the attempt over a new connection is marked as the second", notes.IsSecond, notes.IsFresh)
	go func() {
		notes.Waited = 800 * time.Millisecond
		err := wait(ctx, notes.Waited+10*time.Millisecond)
		self := selfOf(p.list[0])
		self.TimeMS = time.Now().UnixMilli()
		done(self, err)
	}()
}

func TestSweep_waitForOlderPingIsInNoFigure(t *testing.T) {
	withCluster(t, 1, func(s *scene) {
		s.cfg.Pinger = heldPinger{s}
		st := s.sweep()[0]
		s.want("answer time", st.AnswerTime, 10*time.Millisecond)
		s.want("round trip", st.RTT, 10*time.Millisecond)
		wantBetween(s, "skew", st.Skew, 0, 6*time.Millisecond)
	})
}
