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
	other.logs(`"msg":"the cluster has another name","name":"prod-eu","cluster_name":"test"`)

	other.does("cluster name prod-us", `\(change 3\)`)
	a.does("backup list.json", `^Saved the list of cluster prod-us \(`)
	a.Kill()
	a.Start()
	c.awaitNodes(2)
	a.says("check_awa -o table", "^AWA OK - prod-us: 2 nodes online")
	other.says("check_awa -o json", `^{"state":0,"text":"prod-us: 2 nodes online`)
	other.does("cluster name -o json", `^{\n  "cluster": "`)
	a.sees("/metrics", `cluster_name="prod-us",node="a1"} 1`)
	a.sees("/", "<title>Both nodes are online · prod-us</title>")
	a.sees("/sd", `"__meta_awa_cluster_name":"prod-us"`)

	a.Kill() // it would follow the restored list
	other.Kill()
	restored := newAgent(t, "a3")
	a.does("restore list.json --data-dir " + restored.Data())
	restored.Start()
	restored.does("cluster name", "^prod-us\n")
}
