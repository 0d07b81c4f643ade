package test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// TestClusterName names a cluster in the configuration and by a command, and looks for the
// name where people look.
func TestClusterName(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "--cluster-name", "prod-eu", "--web", "127.0.0.1:0")
	a := c.agents[0]
	says := func(want string, name string, args ...string) {
		t.Helper()
		if r := program.Run(t, name, args...); !strings.HasPrefix(r.Out+r.Errors, want) {
			t.Errorf("%s %q: %+v, want %s", name, args, r, want)
		}
	}
	says("AWA OK - prod-eu: 1 node online", "check_awa", "-H", a.Addr())
	says("AWA OK - prod-eu: 1 node online\n", "check_awa", "-H", a.Addr(), "-o", "table")
	says("prod-eu\n", "awa-agent", "cluster", "name", "--agent", a.Addr())
	says("     1  20", "awa-agent", "changes", "--agent", a.Addr())
	began := "CREATE  a1: node 1 at " + a.Addr() + "; cluster name none → prod-eu"
	if lines := c.changes(a.Addr()); !strings.Contains(lines[0], began) {
		t.Errorf("the changes are %q", lines)
	}

	other := newAgent(t, "a2", "--join", a.Addr(), "--cluster-name", "test")
	other.Start()
	warned := `"msg":"the cluster has another name","name":"prod-eu",` +
		`"cluster_name":"test"`
	testaid.Await(t, 10*time.Second, func() error {
		if !strings.Contains(other.Log.String(), warned) {
			return fmt.Errorf("its log is\n%s", other.Log)
		}
		return nil
	})

	says(`awa-agent: "a b" is not a name for a cluster: use 1 to 63`,
		"awa-agent", "cluster", "name", "a b", "--agent", a.Addr())
	says("The name of the cluster is prod-us (change 3).\n", "awa-agent", "cluster", "name", "prod-us", "--agent", other.Addr())
	if lines := c.changes(a.Addr()); !strings.Contains(lines[2], "UPDATE  cluster name prod-eu → prod-us  (") {
		t.Errorf("the changes are %q", lines)
	}
	backup := filepath.Join(t.TempDir(), "list.json")
	says("Saved the list of cluster prod-us (", "awa-agent", "backup", backup, "--agent", a.Addr())
	a.Kill()
	a.Start()
	c.awaitNodes(2)
	says("AWA OK - prod-us: 2 nodes online", "check_awa", "-H", a.Addr(), "-o", "table")
	says(`{"state":0,"text":"prod-us: 2 nodes online`, "check_awa", "-H", other.Addr(), "-o", "json")
	says("{\n  \"cluster\": \"", "awa-agent", "cluster", "name", "-o", "json", "--agent", other.Addr())
	web := a.Log.Wait(t, 20*time.Second, func(l program.LogLine) bool { return l.Msg == "web port open" }, a.Ended).Addr
	awaitWeb(t, web, "/metrics", `cluster_name="prod-us",node="a1"} 1`)
	awaitWeb(t, web, "/", "<title>Both nodes are online · prod-us</title>")
	awaitWeb(t, web, "/sd", `"__meta_awa_cluster_name":"prod-us"`)

	a.Kill() // it would follow the restored list
	other.Kill()
	restored := newAgent(t, "a3")
	if r := program.Run(t, "awa-agent", "restore", backup, "--data-dir", restored.Data()); r.Code != 0 {
		t.Fatal(r)
	}
	restored.Start()
	says("prod-us\n", "awa-agent", "cluster", "name", "--agent", restored.Addr())
}

// awaitWeb waits until a page of an agent's second port has a text.
func awaitWeb(t *testing.T, addr, path, want string) {
	t.Helper()
	testaid.Await(t, 20*time.Second, func() error {
		r, err := http.Get("http://" + addr + path)
		if err != nil {
			return err
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		if err == nil && !strings.Contains(string(body), want) {
			err = fmt.Errorf("%s is\n%s\nwant in it %s", path, body, want)
		}
		return err
	})
}
