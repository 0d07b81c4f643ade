//go:build system && !only

package faults

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A killed agent is offline as soon as a refusal gets through, long before silence would count.
func TestLoss_killed(t *testing.T) {
	t.Parallel()
	s := newLossScene(t, lossCase{size: 2, way: bothWays}, time.Second)
	s.lose(50)
	testaid.Await(t, 5*time.Minute, func() error {
		got := s.ask(s.n(1))
		if n := got.node(s.name); n.Verdict != string(awa.Online) || n.Age == 0 {
			return fmt.Errorf("no missed ping is excused: %s", got.Text)
		}
		return nil
	})
	s.n(2).kill()
	s.awaitOffline(10 * time.Second)
}
