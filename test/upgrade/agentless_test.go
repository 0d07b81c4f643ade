//go:build system

package upgrade

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
	"are-we-alive/test/upgrade/releases"
)

// Releases without local checks and --tcp ignore the checks, and never report a living node without an agent as dead.
func TestAgentless(t *testing.T) {
	forCommits(t, releases.Before("bbdfedb"), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 2)
		c.start(1)
		upgraded, old := c.agents[0], c.agents[1]
		upgraded.Args = append(upgraded.Args, "--checks", `{"sick": {"args": ["false"], "attempts": 1}}`)
		c.upgrade(upgraded)
		c.awaitOK(c.check, 1)
		agent, check := program.Path("awa-agent"), program.Path("check_awa")
		await := func(check string, at *program.Agent, want string) {
			t.Helper()
			testaid.Await(t, time.Minute, func() error {
				if v := c.ask(check, at); !strings.Contains(fmt.Sprint(v), want) {
					return fmt.Errorf("%s says %+v, want %s", at.Name, v, want)
				}
				return nil
			})
		}
		await(check, upgraded, "The sick check on a1 has a warning: exit status 1")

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
		await(c.check, upgraded, "{switch1 online}")
		await(c.check, old, "{switch1 unreachable}")
		c.upgrade(old)
		await(check, old, "{switch1 online}")
	})
}
