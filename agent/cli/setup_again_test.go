package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// These tests run join a second time: to correct a setting, or after a reinstallation.

// newBareServer returns a server whose configuration has neither a name nor a host.
func newBareServer(t *testing.T, hostName string) *testServer {
	b := newTestServer(t, hostName)
	b.host = hostName
	b.reinstall()
	return b
}

// reinstall stops the agent, and deletes all that join has written.
func (b *testServer) reinstall() {
	b.stop()
	testaid.NoError(b.t, os.RemoveAll(b.dir))
	testaid.NoError(b.t, os.Mkdir(b.dir, 0o700))
	writeFile(b.t, b.dir, "cluster_info.json", fmt.Sprintf(`{"listen": %q, "data_dir": %q}`, b.addr, b.dir+"/data"), 0o644)
}

// nodeLine returns a node's line in node list, with single spaces.
func (b *testServer) nodeLine(name string) string {
	var out strings.Builder
	args := []string{"node", "list", "--agent", b.addr, "--key-file", b.dir + "/cluster.key"}
	run(b.t.Context(), args, strings.NewReader(""), &out, &out)
	for line := range strings.Lines(out.String()) {
		if cells := strings.Fields(line); len(cells) > 1 && cells[1] == name {
			return strings.Join(cells, " ")
		}
	}
	return "not in:\n" + out.String()
}

func (b *testServer) wantNode(name string, parts ...string) {
	b.t.Helper()
	testaid.Await(b.t, 10*time.Second, func() error {
		line := b.nodeLine(name)
		for _, part := range parts {
			text, isUnwanted := strings.CutPrefix(part, "!")
			if strings.HasPrefix(line, "not in") || strings.Contains(line, text) == isUnwanted {
				return fmt.Errorf("the node is %s, want %q", line, parts)
			}
		}
		return nil
	})
}

func labeled(pairs ...string) identityFlags {
	flags := identityFlags{Label: map[string]string{}}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		flags.Label[key] = value
	}
	return flags
}

func TestJoin_flagsCorrectWhatJoinWrote(t *testing.T) {
	t.Parallel()
	first, token := startCluster(t, "web1")
	b := newBareServer(t, "web2")
	typos := labeled("site=brnach", "role=till")
	typos.MyName = "wbe2"
	b.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, MyHost: "127.0.0.1", identityFlags: typos})

	right := labeled("site=branch")
	right.MyName = "shop"
	b.mustRun("", &joinCmd{Host: first.addr, identityFlags: right}) // a member needs no token
	first.wantNode("shop", "2 shop 127.0.0.1 ", "site=branch", "role=till")

	b.editConfig(`"branch"`, `"office"`)
	b.wantRefusal(&joinCmd{Host: first.addr, identityFlags: right}, "has different labels")
	b.editConfig(`"127.0.0.1"`, `"127.0.0.3"`)
	b.wantRefusal(&joinCmd{Host: first.addr, MyHost: "127.0.0.1"}, "has a different my_host")
}

func TestJoin_ephemeral(t *testing.T) {
	t.Parallel()
	first, token := startCluster(t, "web1")
	b := newBareServer(t, "desk3")
	join := &joinCmd{Host: first.addr, Token: []string{token}, MyHost: "127.0.0.1"}
	join.MyName = "desk3"
	for wrong, want := range map[string]string{"soon": "1m to 8784h", "5s": "1m to 8784h", "400d": "1m to 8784h",
		"never": "remove ephemeral from"} {
		join.Ephemeral = wrong
		b.wantRefusal(join, want)
	}
	join.Ephemeral = "29d24h"
	b.mustRun("", join)
	first.wantNode("desk3", "(ephemeral: 720h0m0s*)")

	b.mustRun("", &joinCmd{Host: first.addr, Ephemeral: "72h"})
	b.mustRun("", &joinCmd{Host: first.addr})
	first.wantNode("desk3", "(ephemeral: 72h0m0s*)")

	b.editConfig(`"72h"`, `"2d"`)
	b.wantRefusal(&joinCmd{Host: first.addr, Ephemeral: "72h"}, "has a different ephemeral, 2d")
	b.mustRun("", &joinCmd{Host: first.addr, Ephemeral: "48h"})
	first.wantNode("desk3", "(ephemeral: 48h0m0s*)")
}

func TestJoin_flagCorrectsTheHostName(t *testing.T) {
	t.Parallel()
	first, token := startCluster(t, "web1")
	b := newBareServer(t, "web2")
	b.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, MyHost: "127.0.0.1"})
	b.mustRun("", &joinCmd{Host: first.addr, MyName: "shop"})
	first.wantNode("shop", "2 shop 127.0.0.1 ")
}

func TestJoin_reinstalledServerKeepsItsNode(t *testing.T) {
	t.Parallel()
	first, token := startCluster(t, "web1")
	b := newBareServer(t, "web2.onion")
	join := func(host string, flags identityFlags) {
		flags.MyName = "web2"
		b.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, MyHost: host, identityFlags: flags})
	}
	join("127.0.0.1", labeled("site=cloud", "role=web"))
	b.reinstall()
	join("", labeled("role=db"))
	first.wantNode("web2", "2 web2 127.0.0.1 ", "site=cloud", "role=db")

	b.editConfig(`,"site":"cloud"`, "")
	b.start(t.Context(), true)
	first.wantNode("web2", "role=db", "!site")
}

func TestJoin_namesLostChecks(t *testing.T) {
	t.Parallel()
	first, token := startCluster(t, "web1")
	b := newBareServer(t, "db1")
	join := func(checks string) string {
		b.editConfig("{", `{"checks": {`+checks+`}, `)
		return b.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, MyHost: "127.0.0.1",
			MyName: "db1"})
	}
	awaitInCheckList := func(text string) {
		t.Helper()
		testaid.Await(t, 30*time.Second, func() error {
			var out strings.Builder
			args := []string{"check", "list", "--agent", first.addr, "--key-file", first.dir + "/cluster.key"}
			if run(t.Context(), args, strings.NewReader(""), &out, &out); !strings.Contains(out.String(), text) {
				return fmt.Errorf("check list prints\n%swant %q in it", &out, text)
			}
			return nil
		})
	}
	if out := join(`"disk": "true", "raid": "true", "replica": "true"`); strings.Contains(out, "lost") {
		t.Errorf("a new server has lost nothing, but it prints\n%s", out)
	}
	awaitInCheckList("replica")
	b.reinstall()
	awaitInCheckList("can't see the checks of db1")
	const want = "db1 has lost 2 local checks: raid, replica\n"
	if out := join(`"disk": "true"`); !strings.Contains(out, want) {
		t.Errorf("it prints\n%swant %q in it", out, want)
	}
}

func TestJoin_reinstalledServerStaysOutboundOnly(t *testing.T) {
	t.Parallel()
	first, token := startCluster(t, "web1")
	b := newBareServer(t, "till")
	flags := labeled("site=shop")
	flags.MyName = "till"
	b.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, OutboundOnly: true, identityFlags: flags})
	b.reinstall()
	flags.Label = nil
	b.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, TakeOver: true, identityFlags: flags})
	first.wantNode("till", "2 till ", "site=shop", "(outbound-only)")
}

func TestJoin_underTheNameOfAWebsite(t *testing.T) {
	t.Parallel()
	first, token := startCluster(t, "web1")
	onFirst := func(line string) {
		var out strings.Builder
		args := append(strings.Fields(line), "-o", "json", "--agent", first.addr, "--key-file", first.dir+"/cluster.key")
		if code := run(t.Context(), args, strings.NewReader(""), &out, &out); code != exitOK {
			t.Fatalf("%s: %s", line, &out)
		}
	}
	onFirst("node add shop http://" + first.addr + "/ --from site=none")
	b := newBareServer(t, "shop")
	join := &joinCmd{Host: first.addr, Token: []string{token}, MyHost: "127.0.0.1"}
	join.MyName = "shop"
	const rename = "node set shop --name shop-web"
	b.wantRefusal(join, rename)
	onFirst(rename)
	b.mustRun("", join)
	first.wantNode("shop-web", "(website)")
}
