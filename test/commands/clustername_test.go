package commands

import (
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestClusterName sets the cluster name in the configuration and by command, and checks the outputs
// that show it.
func TestClusterName(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := rig.NewCluster(t, 1, "--cluster-name", "prod-eu", "--web", "127.0.0.1:0")
	a, other := c.Agents[0], c.Add("a2", "--cluster-name", "test")
	other.AwaitLog(`"msg":"the cluster has a different name","name":"prod-eu","cluster_name":"test"`)

	other.MustRun("cluster name prod-us", `\(change 3\)`)
	a.MustRun("backup list.json", `^Saved the list of cluster prod-us \(`)
	a.Kill()
	a.Start()
	c.AwaitNodes(2)
	a.WantOutput("check_awa -o table", "^AWA OK - prod-us: 2 nodes online")
	other.WantOutput("check_awa -o json", `^{"state":0,"text":"prod-us: 2 nodes online`)
	other.MustRun("cluster name -o json", `^{\n  "cluster": "`)
	a.AwaitOutput("/metrics", `cluster_name="prod-us",node="a1"} 1`)
	a.AwaitOutput("/", "<title>Both nodes are online · prod-us</title>")
	a.AwaitOutput("/sd", `"__meta_awa_cluster_name":"prod-us"`)

	a.Kill() // it would follow the restored list
	other.Kill()
	restored := rig.NewAgent(t, "a3")
	a.MustRun("restore list.json --data-dir " + restored.Data())
	restored.Start()
	restored.MustRun("cluster name", "^prod-us\n")
}
