//go:build system

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// bbdfedb took production/hosts and staging/hosts for one source. After the upgrade, each prunes only its own nodes.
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
		c.upgradeAll()

		prune := []string{"node", "import", "--yes", "--prune", production}
		c.run(c.agent, a, prune...)
		save("production", "db1,ADDR,db|prod\n")
		c.run(c.agent, a, prune...)
		list, err := c.try(c.agent, a, "node", "list")
		if err != nil || !strings.Contains(list, "stage1") || strings.Contains(list, "db2") {
			t.Errorf("the list is\n%s%v", list, err)
		}
		c.run(c.agent, a, "node", "remove", "--label", "group=prod")
	})
}

// importJob is a nightly script that imports the servers in $LIST. $NIGHT counts its runs.
type importJob struct {
	script   string
	others   string // the nodes of its second list, which must stay
	brokenIn string // the release in which the node list doesn't follow the job
	// leftovers has the nodes that left the list after that release had split or mixed its source, by history. They
	// might be another list's, so today's program keeps and names them.
	leftovers map[string]string
}

// importFunctions is the start of each job's script.
const importFunctions = `
rows() { for n; do echo "x$n,127.0.1.$n,$PORT"; done; }
save() { mkdir -p "$(dirname "$1")"; rows ${2:-$LIST} >"$1"; }
import() { "$PROGRAM" node import --yes --agent "$AGENT" --key-file= "$@"; }
prune() { import --prune "$@"; }
`

var importJobs = map[string]importJob{
	"one file":     {script: `save lists/hosts; prune lists/hosts`},
	"named source": {script: `save $NIGHT.csv; prune $NIGHT.csv --source cmdb`},
	"pipe":         {script: `rows $LIST | prune -`, brokenIn: "ed740e50"},
	"mktemp": {
		script:    `d=$(mktemp -d); save $d/hosts; prune $d/hosts`,
		brokenIn:  "ed740e50",
		leftovers: map[string]string{"ed740e50,ed740e50,today": "7"},
	},
	"linked file": {
		script:    `save $NIGHT.csv; ln -sf $NIGHT.csv latest.csv; prune latest.csv`,
		brokenIn:  "ed740e50",
		leftovers: map[string]string{"ed740e50,ed740e50,today": "7"},
	},
	"linked directory": {
		script:    `save $NIGHT/hosts; ln -sfn $NIGHT current; prune current/hosts`,
		brokenIn:  "ed740e50",
		leftovers: map[string]string{"ed740e50,ed740e50,today": "7"},
	},
	"new checkout": {
		script: `save $NIGHT/prod/hosts "$LIST 91 92"; cd $NIGHT; prune prod/hosts`,
		others: "91 92",
	},
	"prod and stage": {
		script:    `save prod/hosts; save stage/hosts "1 91"; prune stage/hosts; prune prod/hosts`,
		others:    "91",
		brokenIn:  "bbdfedb",
		leftovers: map[string]string{"bbdfedb,today,today": "4 5", "bbdfedb,bbdfedb,today": "7"},
	},
	"second pipe": {
		script:   `rows 91 | import -; [ $NIGHT != 0 ] || rows $LIST 92 93 | import -; rows $LIST 92 93 | prune -`,
		others:   "91 92 93",
		brokenIn: "bbdfedb",
	},
}

// TestImport_jobs runs each job for three nights: with a release, with today's program, and with an upgrade after the
// first or second night.
func TestImport_jobs(t *testing.T) {
	t.Parallel()
	histories := [][]string{{today, today, today}}
	for _, commit := range releases.Since("bbdfedb") {
		histories = append(histories, []string{commit, today, today}, []string{commit, commit, today})
	}
	for name, job := range importJobs {
		for _, versions := range histories {
			if name == "second pipe" && versions[0] == job.brokenIn {
				continue // the release has made one source of both, for good
			}
			t.Run(name+"/"+strings.Join(versions, ","), func(t *testing.T) {
				t.Parallel()
				job.run(t, versions)
			})
		}
	}
}

// run runs the job once with each version. Every night, two of five servers are not those of the first night.
func (j importJob) run(t *testing.T, versions []string) {
	a := startAlone(t, versions[0], "")
	agent, _ := programs(t, versions[0])
	nodeList := func() program.Result {
		return run(t, agent, "node", "list", "-o", "json", "--agent", a.Addr(), "--key-file=")
	}
	awaitList(t, nodeList)
	dir := t.TempDir()
	_, port := unusedAddr(t)
	for night, servers := range []string{"1 2 3 4 5", "1 2 3 6 7", "1 2 3 6 8"} {
		if night > 0 && versions[night] != versions[night-1] {
			agent, _ = programs(t, today)
			upgradeAlone(t, a)
			awaitList(t, nodeList)
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", importFunctions+j.script)
		cmd.Dir = dir
		cmd.Env = program.Environment("PROGRAM="+agent, "AGENT="+a.Addr(), "PORT="+port, "TMPDIR="+dir,
			"LIST="+servers, fmt.Sprint("NIGHT=", night))
		out, err := cmd.CombinedOutput()
		if versions[night] == j.brokenIn {
			continue
		}
		got := importedNumbers(t, nodeList().Out)
		want := strings.Fields(servers + " " + j.others)
		if left := j.leftovers[strings.Join(versions, ",")]; left != "" {
			want = slices.Sorted(strings.FieldsSeq(servers + " " + j.others + " " + left))
			if note := ": x" + strings.ReplaceAll(left, " ", " and x") + "."; !strings.Contains(string(out), note) {
				t.Errorf("night %d, %s prints\n%swant a note that ends with %q", night, j.script, out, note)
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("night %d, %s runs %s: %v, the nodes are %v, want %v\n%s",
				night, versions[night], j.script, err, got, want, out)
		}
	}
}

// importedNumbers returns the numbers of the nodes x… in the output of node list -o json, sorted as text.
func importedNumbers(t *testing.T, output string) (numbers []string) {
	t.Helper()
	var nodes []struct{ Name string }
	testaid.NoError(t, json.Unmarshal([]byte(output), &nodes))
	for _, n := range nodes {
		if number, ok := strings.CutPrefix(n.Name, "x"); ok {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}
