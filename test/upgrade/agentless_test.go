//go:build system

package upgrade

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// Releases without local checks and --tcp ignore the checks, and never report a live agentless node as dead.
func TestAgentless(t *testing.T) {
	forCommits(t, releases.Before("bbdfedb"), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 2)
		c.start(1)
		upgraded, old := c.agents[0], c.agents[1]
		upgraded.Args = append(upgraded.Args, "--checks", `{"sick": {"args": ["false"], "attempts": 1}}`)
		c.upgrade(upgraded)
		c.awaitOK(c.check, 1)
		agent, check := program.Path("awa-agent"), program.Path("check_awa")
		c.awaitView(check, upgraded, say.Check("sick", awa.CheckWarning).Headline("a1")+": exit status 1")

		web := httptest.NewServer(http.NotFoundHandler())
		defer web.Close()
		host, port, _ := net.SplitHostPort(web.Listener.Addr().String())
		add := []string{"node", "add", "switch1", host, port, "--tcp"}
		if _, err := c.try(agent, upgraded, add...); !strings.Contains(fmt.Sprint(err), "a2 would report") {
			t.Fatalf("beside an old agent: %v", err)
		}
		old.Kill()
		c.run(agent, upgraded, add...)
		old.Start()
		c.awaitView(c.check, upgraded, "{switch1 online}")
		c.awaitView(c.check, old, "{switch1 unreachable}")
		c.upgrade(old)
		c.awaitView(check, old, "{switch1 online}")
	})
}

// --ping and --from are refused while a release without them answers. If it returns, it never reports such a node as
// dead, and keeps the node's keys when it edits the list.
func TestAgentless_ping(t *testing.T) {
	forCommits(t, releases.Before("ed740e50"), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 2)
		c.start(1)
		upgraded, old := c.agents[0], c.agents[1]
		c.upgrade(upgraded)
		c.awaitOK(c.check, 1)
		agent, check := program.Path("awa-agent"), program.Path("check_awa")

		web := httptest.NewServer(http.NotFoundHandler())
		defer web.Close()
		host, port, _ := net.SplitHostPort(web.Listener.Addr().String())
		adds := map[string][]string{
			"would report a ping node as dead": {"node", "add", "ups1", "127.0.0.9", "--ping"},
			"would ignore --from":              {"node", "add", "bmc7", host, port, "--tcp", "--from", "site=b"},
		}
		for want, add := range adds {
			for _, at := range c.agents {
				// An old agent drops the keys that show a1 to be new, so it can name a1 too, before or after a2.
				refusal := regexp.MustCompile(`a2( and a1)? ` + want)
				if _, err := c.try(agent, at, add...); !refusal.MatchString(fmt.Sprint(err)) {
					t.Fatalf("%v at %s: %v, want %s", add, at.Name, err, refusal)
				}
			}
		}
		old.Kill()
		c.run(agent, upgraded, "node", "set", "a1", "--label", "site=b")
		for _, add := range adds {
			c.run(agent, upgraded, add...)
		}
		old.Start()
		c.awaitView(c.check, upgraded, "{ups1 online}", "{bmc7 online}")
		c.awaitView(c.check, old, "{ups1 unreachable}")
		c.run(c.agent, old, "node", "set", "ups1", "--label", "rack=1")
		c.run(c.agent, old, "node", "set", "bmc7", "--label", "rack=1")
		c.upgrade(old)
		c.awaitView(check, old, "{ups1 online}", "{bmc7 online}")
		if list, err := c.try(agent, old, "node", "list"); !strings.Contains(list, "(watched from site=b)") {
			t.Errorf("the list is\n%s%v", list, err)
		}
	})
}

// awaitView waits until a check_awa's view of an agent contains all texts.
func (c *cluster) awaitView(check string, at *program.Agent, texts ...string) {
	c.t.Helper()
	testaid.Await(c.t, time.Minute, func() error {
		v := c.ask(check, at)
		for _, want := range texts {
			if !strings.Contains(fmt.Sprint(v), want) {
				return fmt.Errorf("%s says %+v, want %s", at.Name, v, want)
			}
		}
		return nil
	})
}
