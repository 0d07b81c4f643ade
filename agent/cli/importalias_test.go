package cli

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/alias"
	"are-we-alive/test/support/testaid"
)

func TestNodeImport_fullNameOfAnAgent(t *testing.T) {
	k := newListKeeper(t)
	const job = importing + "site --prune"
	writeFile(t, k.dir, "site", "[web]\nA1.Example.test. ansible_host=127.0.0.1\n[db]\na1\n"+
		"a1.other.test ansible_host=192.0.2.1\nwww ansible_host=127.0.0.1\n", 0o600)
	k.run(job, "Read 4 servers", "Recognized A1.Example.test. as a1", "add 2, change 1, remove 0")
	k.run(job, "already up to date")
	k.run("node list", `a1 +127.0.0.1 .*\(also in db, web\)`, "a1.other.test", "www", "!Example")
	k.save("site", "[db] a1")
	k.run(job, "remove 2", `a1 .*\(also in db\)`)
}

func TestNodeImport_listChangesItsNames(t *testing.T) {
	for _, names := range [][2]string{{"nas", "nas.example.test"}, {"nas.example.test", "nas"}} {
		k := newListKeeper(t)
		const job = importing + "list --prune --skip-invalid"
		k.save("list", "name,ip "+names[0]+",192.0.2.1 sw1,192.0.2.2")
		k.run(job)
		k.save("list", "name,ip,group "+names[1]+",192.0.2.1,storage sw1,192.0.2.2")
		k.run(job, "add 0, change 1, remove 0", `change +`+names[0]+` +192.0.2.1 .*group=storage`)
		k.run(job, "already up to date")
		k.save("list", "name,ip "+names[1]+",192.0.2.256 sw1,192.0.2.2")
		k.run(job, "keep: maybe skipped", "already up to date")
		k.save("list", "name,ip sw1,192.0.2.2")
		k.run(job, `remove +`+names[0]+` `)
	}
}

func TestNodeImport_otherNameOfANodeFromElsewhere(t *testing.T) {
	k := newListKeeper(t)
	k.run("node add ups.example.test 192.0.2.1 --ping")
	k.save("first", "name,ip,port,group nas,192.0.2.2,445,storage")
	k.run(importing + "first")
	k.save("second", "name,ip,group ups,192.0.2.1,power nas.example.test,192.0.2.2,backup")
	k.run(importing+"second --prune", "add 0, change 2, remove 0", "!--port", "!left out")
	k.run(importing+"first --prune", "already up to date")
	k.run(importing+"second --prune", "already up to date")
	k.run("node list", `ups.example.test +192.0.2.1 +ping .*also in power`,
		`nas +192.0.2.2 +445 +group=storage .*also in backup.*from first`)

	k.save("second", "sw1")
	k.run(importing+"second --prune", "add 1, change 2, remove 0")
	k.run("node list", "ups.example.test", "group=storage", "!power|backup")
}

func TestNodeImport_bothNamesInOneList(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "name,ip,port,group nas,192.0.2.1,,storage nas.a.test,192.0.2.1,,backup nas.b.test,192.0.2.1 "+
		"shop,192.0.2.2,80 shop.admin,192.0.2.2,8080")
	k.run(importing+"list --prune", "add 4,", `add +nas .*also in backup`, `add +nas.b.test`, `add +shop.admin`)
	k.run(importing+"list --prune", "already up to date")
}

func TestNodeImport_keepsListedPairs(t *testing.T) {
	k := newListKeeper(t)
	k.importedByName("list", "a1.example.test")
	k.save("list", "name,ip,group a1.example.test,127.0.0.1,web")
	k.run(importing+"list --source list --prune", `change +a1.example.test .*group=web`, "!Recognized", "remove 0")
	k.run("node remove a1.example.test")
	k.run(importing+"list --source list --prune", "add 0", `change +a1 .*also in web`)
}

// previewWith returns the preview of an import with --prune, for a name service that knows these addresses and fails
// with err for other names.
func (k *listKeeper) previewWith(text string, addrs map[string]string, err error) string {
	k.t.Helper()
	resolver := alias.Resolver{Lookup: func(_ context.Context, name string) ([]netip.Addr, error) {
		if addrs[name] == "" {
			return nil, err
		}
		return []netip.Addr{netip.MustParseAddr(addrs[name])}, nil
	}}
	list, readErr := inventory.Read(strings.NewReader(text))
	testaid.NoError(k.t, readErr)
	set, readErr := k.Nodes()
	testaid.NoError(k.t, readErr)
	flags := &nodeImportCmd{File: "-", Source: "list", Prune: true}
	plan, planErr := flags.plan(k.t.Context(), resolver, list, set.Nodes)
	testaid.NoError(k.t, planErr)
	var out strings.Builder
	testaid.NoError(k.t, plan.show(&out))
	return out.String()
}

func TestNodeImport_nameService(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "name,ip,group a1.test,127.0.0.1,web nas,192.0.2.1")
	k.run(importing + "list --source list")
	const list = "nas.test\n[web]\na1.test\n"
	working := map[string]string{"a1.test": "127.0.1.1", "nas.test": "192.0.2.1"}
	for name, c := range map[string]struct {
		list  string
		addrs map[string]string
		err   error
		want  []string
	}{
		"it works": {list: list, addrs: working,
			want: []string{"add 0, change 0, remove 0", "Recognized a1.test as a1", "Recognized nas.test as nas"}},
		"a local host": {list: "nas.test\n[db]\na1.test ansible_connection=local\n", addrs: working,
			want: []string{"add 0, change 1, remove 0", "(also in db)"}},
		"another machine": {list: list, addrs: map[string]string{"a1.test": "127.0.1.1", "nas.test": "192.0.2.9"},
			want: []string{"add 1, change 0, remove 1", "nas.test is not nas"}},
		"it is dead": {list: list + "sw1.test", err: context.DeadlineExceeded,
			want: []string{"add 1, change 0, remove 0", "left out 2 servers (nas.test and a1.test)", "can't compare"}},
		"it has lost its names": {list: list, err: &net.DNSError{IsNotFound: true, Name: "nas.test"},
			want: []string{"add 1, change 0, remove 1", "left out 1 server (a1.test)", "can't compare nas.test with nas"}},
	} {
		got := k.previewWith(c.list, c.addrs, c.err)
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: want %q in\n%s", name, want, got)
			}
		}
	}
}
