package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestNodeImport_groups(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "name,group w1,web|prod w2,web|db|prod d1,db a1,db")
	k.run(importing+"list", `w2 .*group=web \(also in db, prod\)`, `a1 .*\(also in db\)`)
	k.run(importing+"list", "already up to date")
	k.run("node maintain --label group=db --for 1h", "w2", "d1", "!w1")
	k.run("node maintain --label group=db --label group=prod --off", "w2", "!d1", "!w1")
	k.run("node set w1 --label group=mail")
	k.run("node list", `w1 .*group=mail \(no agent`, `w2 .*\(also in db, prod\)`)

	k.save("list", "name,group w1 w2")
	k.run(importing + "list --prune")
	k.run("node set a1 --label group=")
	k.run("node list", "group=mail", "!web|also in")
}

func TestNodeImport_groupsOfAnAgent(t *testing.T) {
	k := newListKeeper(t)
	writeFile(t, k.dir, "site", "[db]\na1 ansible_connection=local\nd1\n", 0o600)
	writeFile(t, k.dir, "host_vars", "", 0o600)
	k.run(importing+"site", `a1 .*\(also in db\)`, "host_vars is not read")
	k.save("more", "[backup] a1")
	k.run(importing+"more --prune", `a1 .*\(also in backup, db\)`)
	k.run(importing+"site --prune", "already up to date")
	k.save("site", "[db] d1 [web] a1")
	k.run(importing+"site", `a1 .*\(also in backup, web\)`)
	k.save("site", "[db] d1")
	k.run(importing + "site --prune")
	k.run("node list", `a1 .*\(also in backup\)`)
}

// A file of agents has no node of its own that could remember it.
func TestNodeImport_filesOfOneNameWithOnlyAgents(t *testing.T) {
	k := newListKeeper(t)
	k.save("prod/hosts", "[db] a1")
	k.save("stage/hosts", "[web] a1 w1 w2")
	k.save("test/hosts", "[ci] a1")
	k.run(importing + "prod/hosts")
	k.run(importing+"stage/hosts --prune", `a1 .*\(also in db, web\)`, "!keeps")
	k.refuses(importing+"test/hosts", "its own name: --source test/hosts")
	k.run(importing+"prod/hosts --prune", "already up to date")
	k.save("copy/prod/hosts", "[mail] a1")
	k.run(importing+"copy/prod/hosts", `a1 .*\(also in mail, web\)`)
}

func TestNodeImport_groupsThatDontWork(t *testing.T) {
	k := newListKeeper(t)
	k.self.Ping = false
	groups := "g"
	for i := range 130 {
		groups += fmt.Sprint("|g", i)
	}
	k.save("list", "name,group w1,"+groups)
	k.run(importing+"list", "left out 3 groups of w1", "Warning: on a1, .* first group")
}

func TestNodeImport_portThatLeftTheFile(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "sw1:2222 sw2:2222 sw3")
	k.run(importing + "list")
	k.run("node set sw2 --port 443")
	k.run("node set sw3 --port 80")
	k.save("list", "sw1 sw2 sw3")
	k.run(importing+"list", `change +sw1 +sw1 +22\b`, `sw2 +443`, `keep +sw3 +sw3 +80`, `ports of 2 nodes \(sw2 and sw3\)`)
}

func TestNodeImport_skipInvalid(t *testing.T) {
	k := newListKeeper(t)
	const skipping = importing + "list --skip-invalid --prune"
	k.save("list", "name,ip sw1,192.0.2.1 sw2,192.0.2.2 sw3,192.0.2.3 sw4,192.0.2.4")
	k.run(importing + "list")
	k.save("list", "name,ip sw1,192.0.2.1 sw2,192.0.2.2,x")
	k.run(skipping, "Skipped line 3: ", "removes nothing", "already up to date")
	k.save("list", "name,ip sw1,192.0.2.1 sw2,192.0.2.256 sw$,192.0.2.3 sw5,192.0.2.5")
	k.run(skipping, "Skipped line 3: ", "Skipped line 4: ", "add 1, change 0, remove 1", "remove +sw4")
}

func TestNodeImport_sharedAddress(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "name,host,port vm1,esx1 vm2,esx1 vm3,esx1,2222")
	k.run(importing+"list", `vm1 and vm2 share the address and port esx1 \(22\)`)
}

func TestNodeImport_largePreview(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "a1 [web] web[001:500]")
	_, text := k.output("node import DIR/list")
	for _, want := range []string{"Plan: add 500, change 0, remove 0, keep 1", "has an agent", "Showing 11 of 501",
		"make 500 changes (add 500, change 0, remove 0)"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %s in\n%s", want, text)
		}
	}
	if _, text := k.output("node import DIR/list --show-all"); !strings.Contains(text, "web500") {
		t.Errorf("--show-all shows\n%s", text)
	}
}

func TestNodeImport_directory(t *testing.T) {
	k := newListKeeper(t)
	k.save("prod/hosts", "web1")
	k.refuses("node import --prune DIR/prod --source DIR/prod",
		"ansible-inventory -i DIR/prod --list | awa-agent node import --prune - --source DIR/prod --agent "+k.addr)
}

func TestProgressLine(t *testing.T) {
	var out strings.Builder
	p := progressLine{out: &out, total: 4, shownAt: time.Now().Add(-progressInterval)}
	p.update(1)
	p.shownAt = time.Now().Add(time.Hour)
	p.update(2)
	p.clear()
	const text = "1 of 4 changes made (25%)"
	if want := "\r" + text + "\r" + strings.Repeat(" ", len(text)) + "\r"; out.String() != want {
		t.Errorf("got %q", out.String())
	}
}

// The preview and its errors say what was read, and why a server is left as it is.
func TestImport_wording(t *testing.T) {
	k := newListKeeper(t)
	k.run("node add db1 192.0.2.1 --tcp")
	writeFile(t, k.dir, "hosts", "127.0.1.1 vm\n192.0.2.1 db1\n192.0.2.2 db2\n", 0o600)
	k.run("node import --yes DIR/hosts", `^Read 2 servers from hosts as a hosts file\.\n`,
		`\nIgnored names with a loopback or placeholder address: vm\.\n`, `\nkeep: not from this list +db1 `)
	writeFile(t, k.dir, "more.csv", "name,host\ndb3,192.0.2.3\na/b,192.0.2.4\n", 0o600)
	_, text := k.output("node import DIR/more.csv")
	if !strings.HasPrefix(text, "DIR/more.csv: it was read as CSV, and has errors:\nline 3: ") {
		t.Errorf("it prints\n%s", text)
	}
}
