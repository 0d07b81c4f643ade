//go:build system

package upgrade

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/agent/notify/shared"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// lastWithoutShared is the last release that lacks notify add --all.
const lastWithoutShared = "54dbc564"

// TestNotify_all adds a channel to a cluster whose founder still runs the release, and later returns to that release.
func TestNotify_all(t *testing.T) {
	t.Parallel()
	var got testaid.Log
	// It is the agents' proxy, because --all refuses a URL on loopback.
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil && r.Method == http.MethodPost {
			fmt.Fprintf(&got, "%q\n", body)
		}
	}))
	t.Cleanup(chat.Close)
	c := newCluster(t, lastWithoutShared, program.NewKey(t), 4)
	old, adder := c.agents[0], c.agents[1]
	for _, a := range c.agents {
		a.Env = []string{"HTTP_PROXY=" + chat.URL, "NO_PROXY=", "no_proxy="}
		if a != old {
			a.Change = nil
		}
	}
	c.start(3)

	rig.WantText(t, c.runOn(adder, "notify add generic+http://chat.test/ops --all"),
		`too old, and get it after their upgrade: a1\. .*exit 0$`)
	rig.WantText(t, c.runOn(adder, "notify list"), `upgrade a1\. exit 0$`)
	rig.WantText(t, c.runOn(old, "notify add generic+http://chat.test/other --all"), "a1 is too old.* exit 1$")

	adder.Kill()
	rig.AwaitText(t, got.String, say.Offline(adder.Name))
	adder.Start()
	rig.AwaitText(t, got.String, say.Back(adder.Name))
	if count := len(regexp.MustCompile(`(?m)^.*`+say.Offline(adder.Name)).FindAllString(got.String(), -1)); count != 1 {
		t.Errorf("one death has brought %d alarms:\n%s", count, &got)
	}

	c.upgrade(old)
	rig.AwaitText(t, func() string { return c.runOn(old, "notify test") }, "accepted", "!from this shell", "exit 0$")
	rig.WantText(t, c.runOn(adder, "notify list"), "ok all servers exit 0$")
	rig.WantText(t, readFile(t, filepath.Join(old.Data(), shared.FileName)), "chat.test/ops")

	for _, a := range c.agents {
		c.downgradeInPlace(a)
	}
	c.awaitOK(c.check, 3)
	c.run(c.agent, old, "node", "set", adder.Name, "--label", "rack=1")
}

// runOn runs a command of today's awa-agent as on an agent's server. It returns the output in one line, with the exit code.
func (c *cluster) runOn(a *program.Agent, args string) string {
	c.t.Helper()
	const settings = `{"my_name": %q, "my_host": "127.0.0.1", "my_port": %s, "data_dir": %q, "key_file": %q}`
	write(c.t, filepath.Join(a.Dir, "cluster_info.json"), fmt.Sprintf(settings, a.Name, a.Port(), a.Data(), c.key))
	r := program.RunIn(c.t, a.Dir, a.Env, "awa-agent", strings.Fields(args)...)
	return fmt.Sprint(strings.Join(strings.Fields(r.Out+r.Errors), " "), " exit ", r.Code)
}
