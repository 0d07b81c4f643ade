//go:build system

package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// lastWithoutOutboundOnly is the last release that can't watch an outbound-only server.
const lastWithoutOutboundOnly = "a4934b3e"

// An agent isn't listed as outbound-only while an older one runs, and says why. After the upgrade, it
// needs no restart.
func TestOutboundOnly_waitsForUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, lastWithoutOutboundOnly, "", 3)
	c.start(3)
	older, outbound := c.agents[:2], c.agents[2]
	outbound.Args = append(outbound.Args, "--outbound-only")
	c.upgrade(outbound)

	for i, a := range older {
		testaid.Await(t, time.Minute, func() error {
			r := outbound.Check("", "-v")
			if !strings.Contains(r.Out, "outbound_only") || !strings.Contains(r.Out, "version on "+a.Name) {
				return fmt.Errorf("check_awa at %s prints %q, want that it waits for %s", outbound.Name, r.Out, a.Name)
			}
			return nil
		})
		for _, at := range older[i:] {
			v := c.ask(c.check, at)
			if c.isOutboundOnly(at, outbound) || v.State > 1 {
				t.Fatalf("the older %s lists %s as outbound-only, or has an alarm: %+v", at.Name, outbound.Name, v)
			}
		}
		c.upgrade(a)
	}

	for _, at := range c.agents {
		testaid.Await(t, time.Minute, func() error {
			if !c.isOutboundOnly(at, outbound) {
				return fmt.Errorf("%s doesn't list %s as outbound-only", at.Name, outbound.Name)
			}
			return nil
		})
	}
	c.awaitOK(program.Path("check_awa"), 1)
	c.awaitOK(c.check, 1) // the monitoring server is upgraded last
}

// isOutboundOnly reports whether an agent lists another as outbound-only.
func (c *cluster) isOutboundOnly(at, other *program.Agent) bool {
	c.t.Helper()
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	st, err := client.ClusterStatus(c.t.Context(), at.Addr(), false)
	testaid.NoError(c.t, err)
	return slices.ContainsFunc(st.Nodes, func(n awa.NodeStatus) bool {
		return n.Node.Name == other.Name && n.Node.IsOutboundOnly()
	})
}
