//go:build system

package upgrade

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// TestTooOld forgets one server when a cluster from before websites is upgraded. Its agent is a mismatch until its upgrade.
func TestTooOld(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "ed740e50", program.NewKey(t), 3)
	c.start(3)
	forgotten, others := c.agents[2], c.agents[:2]
	c.agent, c.check = programs(t, today)
	for _, a := range others {
		c.upgrade(a)
	}
	for _, a := range others {
		c.awaitVerdict(a, forgotten.Name, "mismatch")
		testaid.Await(t, time.Minute, func() error {
			r := run(t, c.check, "-H", a.Addr(), "-k", c.key, "-t", "20", "--node", forgotten.Name, "-v")
			_, details, _ := strings.Cut(r.Out, "\n")
			advice, _, _ := strings.Cut(strings.ToLower(details), "\n")
			if r.Code == 0 || !strings.Contains(advice, "upgrade") {
				return fmt.Errorf("check_awa at %s gives %+v, want a problem and the advice to upgrade", a.Name, r)
			}
			return nil
		})
	}
	c.upgrade(forgotten)
	c.awaitOK(c.check, 3)
}
