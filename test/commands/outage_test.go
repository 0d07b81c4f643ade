package commands

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestOutage follows a real cluster through an edit, the death of a node and its return.
func TestOutage(t *testing.T) {
	t.Parallel()
	var messages testaid.Log
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(&messages, r.Body)
	}))
	t.Cleanup(service.Close)
	c := rig.NewCluster(t, 3, "--notify-url", "generic+"+service.URL)
	c.AwaitVoters(3)
	leader, others := c.AwaitLeader()
	survivor, victim := others[0], others[1]

	survivor.MustRun("node set " + victim.Name + " --label role=database")
	victim.AwaitOutput("awa-agent node list", "role=database")

	victim.Kill()
	leader.AwaitOutput("check_awa", say.Offline(victim.Name), "exit 2$")
	rig.AwaitText(t, messages.String, say.Offline(victim.Name))
	survivor.MustRun("node set " + victim.Name + " --label role=spare")

	victim.Start()
	victim.AwaitOutput("awa-agent node list", "role=spare")
	leader.AwaitOutput("check_awa", "^AWA OK - 3 nodes online")
	rig.AwaitText(t, messages.String, say.Back(victim.Name))
}
