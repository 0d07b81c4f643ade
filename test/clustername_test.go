package test

import (
	"testing"
)

// TestClusterName sets the cluster name in the configuration and by command, and checks the outputs
// that show it.
func TestClusterName(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "--cluster-name", "prod-eu", "--web", "127.0.0.1:0")
	a, other := c.agents[0], c.add("a2", "--cluster-name", "test")
	other.awaitLog(`"msg":"the cluster has a different name","name":"prod-eu","cluster_name":"test"`)

	other.mustRun("cluster name prod-us", `\(change 3\)`)
	a.mustRun("backup list.json", `^Saved the list of cluster prod-us \(`)
	a.Kill()
	a.Start()
	c.awaitNodes(2)
	a.wantOutput("check_awa -o table", "^AWA OK - prod-us: 2 nodes online")
	other.wantOutput("check_awa -o json", `^{"state":0,"text":"prod-us: 2 nodes online`)
	other.mustRun("cluster name -o json", `^{\n  "cluster": "`)
	a.awaitOutput("/metrics", `cluster_name="prod-us",node="a1"} 1`)
	a.awaitOutput("/", "<title>Both nodes are online · prod-us</title>")
	a.awaitOutput("/sd", `"__meta_awa_cluster_name":"prod-us"`)

	a.Kill() // it would follow the restored list
	other.Kill()
	restored := newAgent(t, "a3")
	a.mustRun("restore list.json --data-dir " + restored.Data())
	restored.Start()
	restored.mustRun("cluster name", "^prod-us\n")
}
