package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

const importing = "node import --yes DIR/"

// save writes a file below the keeper's directory, with a line for each word.
func (k *listKeeper) save(name, lines string) {
	k.t.Helper()
	testaid.NoError(k.t, os.MkdirAll(filepath.Dir(filepath.Join(k.dir, name)), 0o700))
	writeFile(k.t, k.dir, name, strings.ReplaceAll(lines, " ", "\n"), 0o600)
}

// importedByName adds nodes as bbdfedb imported them.
func (k *listKeeper) importedByName(source string, names ...string) {
	k.t.Helper()
	for _, name := range names {
		fields := map[string]any{"name": name, "host": name, awa.KeyImported: source}
		nodeedit.SetTCP(fields, awa.Node{}, []awa.Port{22})
		edit, err := nodeEdit{action: awa.Create, fields: fields}.parse()
		testaid.NoError(k.t, err)
		_, _, err = k.Edit(k.t.Context(), edit, 0)
		testaid.NoError(k.t, err)
	}
}

func TestNodeImport_filesOfOneName(t *testing.T) {
	k := newListKeeper(t)
	k.save("production/hosts", "gw1 db1 web1,192.0.2.1")
	k.save("staging/hosts", "gw1 stage1 web1,192.0.2.2")
	k.run(importing + "production/hosts --prune")
	k.run(importing+"staging/hosts --prune", "add 1, change 0, remove 0", "left out web1", `keeps 1 node of .*"hosts"`)
	k.save("production/hosts", "db2")
	k.run(importing+"production/hosts --prune", "add 1, change 0, remove 3")
	k.run("node list", `db2 .*from hosts\)`, `stage1 .*from staging/hosts\)`)
}

func TestNodeImport_sameFileByAnotherPath(t *testing.T) {
	k := newListKeeper(t)
	k.save("production/hosts", "db1")
	k.run(importing + "production/hosts")
	testaid.NoError(t, os.Symlink("production/hosts", filepath.Join(k.dir, "link")))
	k.save("production/hosts", "db2")
	k.run(importing+"link --prune", "remove +db1")
	t.Chdir(filepath.Join(k.dir, "production"))
	k.save("production/hosts", "db3")
	k.run("node import --yes --prune hosts", "remove +db2")
}

// link points a symlink below the keeper's directory at target.
func (k *listKeeper) link(name, target string) {
	k.t.Helper()
	testaid.NoError(k.t, os.RemoveAll(filepath.Join(k.dir, name)))
	testaid.NoError(k.t, os.Symlink(target, filepath.Join(k.dir, name)))
}

func TestNodeImport_symlinkToNewFiles(t *testing.T) {
	k := newListKeeper(t)
	const job = importing + "latest --prune"
	k.save("monday", "db1 db2 db3")
	k.run(importing + "monday")
	k.link("latest", "monday")
	k.run(job)
	k.save("tuesday", "db1 db4")
	k.link("latest", "tuesday")
	k.run(job, "add 1, change 0, remove 2")
	k.run(job, "already up to date")
	k.save("staging", "stage1 db1,192.0.2.1")
	k.link("latest", "staging")
	k.refuses(job, "add --source monday")
}

func TestNodeImport_sharedServersDontJoinTwoFiles(t *testing.T) {
	for production, staging := range map[string]string{
		"prod":                "stage",
		"dc1":                 "dc2",
		"tmp.production":      "tmp.staging",
		"tmp.AAAAAAAAAA/prod": "tmp.BBBBBBBBBB/stage",
		"current/prod":        "current/stage",
		"v0":                  "current",
	} {
		t.Run(production, func(t *testing.T) {
			k := newListKeeper(t)
			k.save("v1/hosts", "")
			k.link("current", "v1")
			k.save(production+"/hosts", "gw1 gw2 db1")
			k.run(importing + production + "/hosts --prune")
			testaid.NoError(t, os.Remove(filepath.Join(k.dir, production, "hosts")))
			k.save(staging+"/hosts", "gw1 gw2 stage1")
			k.run(importing+staging+"/hosts --prune", "add 1, change 0, remove 0")
			k.save(production+"/hosts", "gw1 gw2 db2")
			k.run(importing+production+"/hosts --prune", "add 1, change 0, remove 1", "remove +db1")
		})
	}
}

func TestNodeImport_anotherCheckout(t *testing.T) {
	for _, file := range []string{"production/hosts", "hosts"} {
		k := newListKeeper(t)
		if file == "hosts" {
			k.save("one/.git", "")
			k.save("two/.git", "")
		}
		k.save("one/"+file, "db1 db2 db3")
		k.save("two/"+file, "db1 db2 db3")
		k.run(importing + "one/" + file)
		k.run(importing+"two/"+file+" --prune", "already up to date", "came from .*one/"+file)
		k.save("two/"+file, "db1 db2")
		k.run(importing+"two/"+file+" --prune", "remove +db3", "Made 1 change")
		k.save("two/"+file, "mail")
		k.refuses(importing+"two/"+file+" --prune", "add --source hosts")
		k.run(importing+"two/"+file+" --prune --source hosts", "add 1, change 0, remove 2")
	}
}

func TestNodeImport_copyInAnotherDirectory(t *testing.T) {
	k := newListKeeper(t)
	k.save("production/hosts", "db1 db2 db3")
	k.save("staging/hosts", "db1 db2")
	k.run(importing + "production/hosts")
	k.refuses(importing+"staging/hosts --prune", "its own name: --source staging/hosts")
}

func TestNodeImport_sharedServersDontMakeACopy(t *testing.T) {
	for eu, us := range map[string]string{"gw1": "gw1 us1 us2", "gw1 gw2 eu1": "gw1 gw2 us1"} {
		k := newListKeeper(t)
		k.save("eu/production/hosts", eu)
		k.save("us/production/hosts", us)
		k.run(importing + "eu/production/hosts")
		k.refuses(importing+"us/production/hosts", "--source")
	}
}

func TestNodeImport_knownByNameOnly(t *testing.T) {
	k := newListKeeper(t)
	k.importedByName("list", "sw1")
	k.save("list", "sw1 sw2")
	k.run(importing+"list --prune", "add 1, change 1, remove 0")
	k.save("list", "sw2")
	k.run(importing+"list --prune", "remove +sw1")

	k.importedByName("hosts", "db1", "db2", "db3", "stage1")
	k.save("production/hosts", "db1 db2 db3")
	k.save("staging/hosts", "stage1")
	k.run(importing+"production/hosts --prune", "add 0, change 3, remove 0", `keeps 1 node of .*"hosts": stage1`)
	k.run(importing+"production/hosts --prune", "already up to date")
	k.save("staging/hosts", "stage2")
	k.run(importing+"staging/hosts --prune --source hosts", "add 1, change 0, remove 1")
	k.run(importing+"staging/hosts --prune", "already up to date")
}

func TestNodeImport_standardInput(t *testing.T) {
	k := newListKeeper(t)
	pipe := func(lines, want string, flags ...string) {
		t.Helper()
		var out strings.Builder
		args := append([]string{"node", "import", "-", "--yes", "--agent", k.addr, "--key-file="}, flags...)
		run(t.Context(), args, strings.NewReader(strings.ReplaceAll(lines, " ", "\n")), &out, &out)
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: want %s in\n%s", lines, want, &out)
		}
	}
	pipe("db1 db2 db5", "add 3", "--prune")
	pipe("db1 sw1 sw2", "nothing was changed", "--prune")
	pipe("db1 db2 db3", "add 1, change 0, remove 1", "--prune")
	pipe("sw1", "--source 'standard input'", "--prune")
	pipe("sw1", "add 1")
	pipe("sw2 db1", "nothing was changed", "--prune")
	pipe("db1 db2", "add 0, change 0, remove 1", "--prune")
}
