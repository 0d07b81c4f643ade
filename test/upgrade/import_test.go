//go:build system

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// bbdfedb took production/hosts and staging/hosts for one source. After the upgrade, each prunes only its own nodes,
// and an edit by bbdfedb keeps the groups of a node.
func TestImport(t *testing.T) {
	forCommits(t, []string{"bbdfedb"}, func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		c.start(1)
		a, dir := c.agents[0], t.TempDir()
		save := func(name, rows string) string {
			path := filepath.Join(dir, name, "hosts")
			testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			write(t, path, "name,host,port,group\n"+strings.ReplaceAll(rows, "ADDR", "127.0.0.1,"+c.port))
			return path
		}
		production := save("production", "db1,ADDR,db\ndb2,ADDR,db\n")
		c.run(c.agent, a, "node", "import", "--yes", production)
		c.run(c.agent, a, "node", "import", "--yes", save("staging", "stage1,ADDR,web\n"))
		c.upgrade(a)

		agent := program.Path("awa-agent")
		prune := []string{"node", "import", "--yes", "--prune", production}
		if _, err := c.try(agent, a, prune...); !strings.Contains(fmt.Sprint(err), "--source hosts") {
			t.Fatalf("pruning a mixed source: %v", err)
		}
		c.run(agent, a, "node", "import", "--yes", production)
		save("production", "db1,ADDR,db|prod\n")
		c.run(agent, a, prune...)
		list, err := c.try(c.agent, a, "node", "list")
		if err != nil || !strings.Contains(list, "stage1") || strings.Contains(list, "db2") {
			t.Errorf("the list is\n%s%v", list, err)
		}
		c.run(c.agent, a, "node", "set", "db1", "--label", "rack=1")
		c.run(agent, a, "node", "remove", "--label", "group=prod")
	})
}
