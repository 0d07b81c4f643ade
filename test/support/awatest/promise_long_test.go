//go:build !race

package awatest_test

import (
	"testing"

	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

func TestPromise_NineAgentsComeAndGo(t *testing.T) {
	testaid.Slow(t)
	restartUnderLoad(t, 9, 1)
}

func TestPromise_AllAgentsWithKeyFallAtOnce(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := awatest.New(t, 3, awatest.WithKey(trust.NewKey()))
	w := c.Write(3)
	for range 2 {
		w.WaitProgress(30)
		c.Kill(0, 1, 2)
		c.Start(0, 1, 2)
	}
	w.WaitProgress(30)
	w.Stop()
}
