package cli

import (
	"encoding/csv"
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// export saves the output of node list -o csv as a file, and returns it.
func (k *listKeeper) export(name string) string {
	k.t.Helper()
	_, text := k.output("node list -o csv")
	writeFile(k.t, k.dir, name, text, 0o600)
	return text
}

// shapes describes the nodes without an agent, apart from their ids and sources.
func (k *listKeeper) shapes() string {
	set, _ := k.Nodes()
	var text strings.Builder
	for _, n := range set.Nodes {
		if n.Kind() != awa.KindAgent {
			fmt.Fprintf(&text, "%s %s %s %v %#v %q %q %q\n", n.Name, n.Host, n.Kind(), n.TCP(), websiteOf(n), n.From(),
				n.Labels, n.Groups())
		}
	}
	return text.String()
}

func TestNodeList_csv(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "name,ip,group db1,127.0.2.1,2nd|db")
	k.run(importing + "list")
	k.run("node set db1 --label byhand=yes")
	k.run("node add 007 ::2 --tcp=22,443 --label name=@eve --label tel=+49 --label empty=n/a")
	k.run("node add ups 127.0.2.3 --ping --from site=b --from net=a,b")
	k.run("node add ups.test 127.0.2.3 --ping")
	code, _, errs := runCommand(t, k.dir, "node", "add", "shop", "http://127.0.2.4/?a=1,2", "--status=200,401", "--insecure",
		"--contains==10\u00a0€; \"net\" #A ", "--label=note=a\u200fb ", "--agent", k.addr, "--key-file=")
	if code != 0 {
		t.Fatal(errs)
	}
	export := k.export("nodes.csv")
	rows, err := csv.NewReader(strings.NewReader(export)).ReadAll()
	testaid.NoError(t, err)
	for _, row := range rows {
		for _, cell := range row {
			if cell == "a1" || strings.IndexAny(cell, "=+-@") == 0 {
				t.Errorf("the export has the agent or formula %s", cell)
			}
		}
	}
	k.run(importing+"nodes.csv --prune", "already up to date")
	k.run(importing+"nodes.csv --prune --source list", "already up to date")

	empty := newListKeeper(t)
	writeFile(t, empty.dir, "nodes.csv", export, 0o600)
	empty.run(importing+"nodes.csv", "Read 4 servers and 1 website", "!Ignored", "!Keeping", "!Devices without SSH")
	if got, want := empty.shapes(), k.shapes(); got != want {
		t.Errorf("an empty cluster gets\n%swant\n%s", got, want)
	}
}

func TestNodeImport_adopt(t *testing.T) {
	k := newListKeeper(t)
	k.save("other", "db1,127.0.2.1")
	k.run(importing + "other")
	k.run("node add ups 127.0.2.3 --ping --label old=1 --from site=b")
	k.run("node add shop http://127.0.2.4/ --contains Tea --label kept=1")
	k.run("node add later 127.0.2.5")
	edited := strings.NewReplacer(`"Tea"`, "", ",ping,", ",161,", `"site=b"`, "", `,,"'1"`+"\n", ",,\n").
		Replace(k.export("nodes.csv")) + "a1,127.0.0.1\nlater,127.0.2.5\n"
	writeFile(t, k.dir, "nodes.csv", edited, 0o600)
	k.run("node add unnamed 127.0.2.6 --ping")

	k.run(importing+"nodes.csv", `you added 2 nodes \(ups and shop\) yourself.* add --adopt`,
		`left out ports or options of 2 nodes \(ups and shop\)`, "!up to date")
	k.run(importing+"nodes.csv --adopt --prune", "add 0, change 2, remove 0", `: adopting 2 nodes \(ups and shop\)`,
		`not adopting 2 nodes \(a1 and later\): a node with an agent`, "not adopting db1: another list",
		"Change shop: .*contains Tea → none")
	k.run("node list", `ups .* 161 +\(no agent, from nodes.csv\)\n`, "kept=1", "!Tea", `db1 .*from other`)
	k.run(importing+"nodes.csv --adopt --prune", "already up to date")

	k.save("nodes.csv", "name,url shop,http://127.0.2.4/")
	k.run(importing+"nodes.csv --prune", "remove +ups", "change +shop +http://127.0.2.4/", "label kept 1 → none",
		"!kept=", "!unnamed")
	k.run(importing+"nodes.csv --show-all", "Read 1 website from", "Action +Name +URL +Labels")
}
