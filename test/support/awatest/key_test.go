//go:build !race

package awatest_test

import (
	"testing"

	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// The lists stay consistent over TLS while connections break, hang and recover.
func TestPromise_WithKey(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const n = 3
	// Keep the voters: with only two, no edit could commit while the next agent is cut off.
	c := awatest.New(t, n, awatest.WithKey(trust.NewKey()), awatest.KeepVoters())
	w := c.Write(2)
	w.WaitProgress(20)

	leader := c.Leader()
	c.Kill(leader)
	w.WaitProgress(20)
	c.Start(leader)
	w.WaitProgress(20)

	leader = c.Leader()
	c.CutSilently(leader)
	w.WaitProgress(20)
	c.Heal()
	c.Cut((leader + 1) % n)
	w.WaitProgress(20)
	c.Heal()

	moved := (leader + 1) % n
	c.Stop(moved)
	c.Move(moved)
	c.Start(moved)
	w.WaitProgress(20)
	w.Stop()
	c.WaitAll(n)
}
