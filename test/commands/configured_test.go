package commands

import (
	"regexp"
	"syscall"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestConfigured_labels checks that a node's labels follow its agent's configuration, and that
// labels set by command stay.
func TestConfigured_labels(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	asked := rig.StartAlone(t)
	a := rig.NewAgent(t, "db1", "--join", asked.Addr())
	configured := func(text, listed string) {
		t.Helper()
		a.Kill()
		a.SetConfig(text)
		a.Start()
		asked.AwaitOutput("awa-agent node list", regexp.QuoteMeta("  "+listed+"\n"))
	}
	configured(`{"labels": {"role": "db", "rack": "1"}, "ephemeral": "3d"}`, "rack=1* role=db* (ephemeral: 72h0m0s*)")
	asked.MustRun("node set db1 --label owner=ops")
	asked.MustRun("node list", `owner=ops rack=1\* role=db\* \(ephemeral: 72h0m0s\*\)`)
	asked.WantOutput("awa-agent node set db1 --label owner=dev --label role=web",
		"the label role of db1 is set in the", "exit 1")
	asked.WantOutput("awa-agent node set db1 --ephemeral never", `ephemeral of db1 is set in the .* \(ephemeral\)`, "exit 1")
	configured(`{"labels": {"role": "web"}}`, "owner=ops role=web*")
	asked.MustRun("node set db1 --ephemeral 2d")
	configured(`{"labels": {"owner": "dba"}}`, "owner=dba* (ephemeral: 48h)")
	configured(`{}`, "(ephemeral: 48h)")
	asked.MustRun("node set db1 --ephemeral never --label a=b")
	before := asked.Read("awa-agent changes")
	configured(`{}`, "a=b")
	asked.MustRun("changes", rig.Exactly(before)) // a start with the same configuration changes nothing
}

// A reload checks values as a start does.
func TestConfigured_reload(t *testing.T) {
	t.Parallel()
	a := rig.StartAlone(t)
	a.SetConfig(`{"on_event_repeat": "1s"}`)
	a.Signal(syscall.SIGHUP)
	a.AwaitLog("on_event_repeat is wrong: use 10s to 24h")
	a.SetConfig(`{"heartbeat_url": "ntfy://127.0.0.1/awa"}`)
	a.Signal(syscall.SIGHUP)
	a.AwaitLog("heartbeat_url is wrong")
}

// TestConfigured_name checks that an agent whose node has a different name on the list reports that
// name when it registers.
func TestConfigured_name(t *testing.T) {
	t.Parallel()
	c := rig.NewCluster(t, 2)
	asked, a := c.Agents[0], c.Agents[1]
	asked.MustRun("node set a2 --name web2")
	a.Kill()
	// If a sweep in progress still saw the agent, the restarted agent would mistake itself for a clone.
	asked.AwaitOutput("check_awa --node web2", "exit 2")
	a.SetAddr(testaid.FreeAddr(t)) // at another port
	a.Args = append(a.Args, "--take-over")
	a.Start()
	a.AwaitLog(`"msg":"registered","name":"web2"`)
}
