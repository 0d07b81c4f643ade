//go:build system

package upgrade

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
)

// lastWithoutAttempts is the last release that lacks notify log.
const lastWithoutAttempts = "34ab74e1"

// TestNotifyLog_rollback sends an alarm, returns to the release, and upgrades again.
func TestNotifyLog_rollback(t *testing.T) {
	t.Parallel()
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(chat.Close)
	c := newCluster(t, lastWithoutAttempts, program.NewKey(t), 1)
	a := c.agents[0]
	a.Change = nil
	a.Args = append(a.Args, "--notify-url", "generic+"+chat.URL)
	c.start(1)
	host, port := unusedAddr(t)
	c.run(c.agent, a, "node", "add", "db1", host, port)
	alarm := "a1 sent .*" + say.Offline("db1")
	rig.AwaitText(t, func() string { return c.runOn(a, "notify log") }, alarm)

	c.downgradeInPlace(a)
	rig.AwaitText(t, func() string { return c.runOn(a, "notify log") }, "a1: too old")
	c.upgrade(a)
	rig.AwaitText(t, func() string { return c.runOn(a, "notify log --node db1") }, alarm)
}
