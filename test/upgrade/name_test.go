//go:build system

package upgrade

import (
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// TestClusterName sets the cluster name at an upgraded agent while the only voter still runs
// d12ac39. That voter stores the name in a node without understanding it, and must know it after
// its own upgrade.
func TestClusterName(t *testing.T) {
	t.Parallel()
	today, check := program.Path("awa-agent"), program.Path("check_awa")
	for name, then := range map[string]struct {
		edit []string
		want string
	}{
		"nothing else":        {nil, "prod"},
		"an edit of the node": {[]string{"node", "set", "a1", "--label", "rack=7"}, "prod"},
		"an edit of another":  {[]string{"node", "set", "a2", "--label", "rack=7"}, "prod"},
		"another name":        {[]string{"cluster", "name", "prod-eu"}, "prod-eu"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, "d12ac39", "", 2)
			older, newer := c.agents[0], c.agents[1]
			newer.Change = nil
			c.start(1)
			c.run(today, newer, "cluster", "name", "prod")
			if then.edit != nil {
				c.run(today, newer, then.edit...)
			}
			for _, a := range []*program.Agent{older, newer} {
				c.upgrade(a)
				testaid.Eventually(t, "both agents call the cluster "+then.want, func() bool {
					return c.ask(check, older).Name == then.want && c.ask(check, newer).Name == then.want
				})
			}
		})
	}
}
