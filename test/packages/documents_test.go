//go:build system

package packages

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/packaging/manual"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// codeOf returns the code blocks in a section of a document.
func codeOf(t *testing.T, name, section string) []string {
	t.Helper()
	d, err := manual.ReadDocument("../../" + name)
	testaid.NoError(t, err)
	blocks := d.CodeOf(section)
	if len(blocks) == 0 {
		t.Fatalf("%s has no code in a section %q", name, section)
	}
	return blocks
}

// follow runs a document's code block in root's home directory. names are pairs of a placeholder and its value. apt has
// no mirrors.
func (m *machine) follow(block string, names ...string) string {
	m.t.Helper()
	return m.must("bash", "-c", asReader+strings.NewReplacer(names...).Replace(block))
}

// asReader makes a shell stop at the first failure, and lets apt install a package file without asking. The umask is a
// hardened server's, which hides each file whose mode isn't given.
const asReader = "set -e\numask 077\napt() { apt-get -o APT::Sandbox::User=root install -y \"$2\" >&2; }\n"

// usualUmask goes before commands that create a secret, because a strict umask would hide a wrong mode.
const usualUmask = "umask 022\n"

// setUpBlocks returns the README's commands for the first server and for the others.
func setUpBlocks(t *testing.T) (first, other string) {
	t.Helper()
	blocks := codeOf(t, "README.md", "Install")
	if len(blocks) != 2 {
		t.Fatalf("the README installs with %q", blocks)
	}
	return blocks[0], blocks[1]
}

// newServer boots a machine with the package file, not yet installed. It gets its own listen address, because all
// machines share one loopback network.
func newServer(t *testing.T, name string, n int, beside *machine) *machine {
	t.Helper()
	m := boot(t, name, beside)
	m.copyIn(file(t, theStage.first, debs[0]))
	m.write("/etc/are-we-alive/cluster_info.json", fmt.Sprintf(`{"listen": "127.0.0.1%d"}`, n))
	return m
}

// setUpFounder sets up the first server of a cluster, following the README.
func setUpFounder(t *testing.T, name string) *machine {
	t.Helper()
	m := newServer(t, name, 1, nil)
	block, _ := setUpBlocks(t)
	wantText(t, "init", m.follow(block), "awa-agent join "+name+" - <<< awa1", "1 node online", name+":25483")
	return m
}

// setUpJoiner sets up the nth server of a cluster, following the README.
func setUpJoiner(t *testing.T, first *machine, name string, n int) *machine {
	t.Helper()
	m := newServer(t, name, n, first)
	_, block := setUpBlocks(t)
	wantText(t, "join on "+name, m.follow(block, "TOKEN", first.token()), fmt.Sprintf("%d nodes online", n), name+":25483")
	return m
}

// token returns the join token.
func (m *machine) token() string {
	m.t.Helper()
	words := strings.Fields(m.must("awa-agent", "init", "--show-join"))
	return words[len(words)-1]
}

// awaitHealthy waits until the cluster is healthy and no voter is missing.
func (m *machine) awaitHealthy(nodes int) {
	m.t.Helper()
	want := fmt.Sprintf("AWA OK - %d nodes online |", nodes)
	testaid.Await(m.t, bootMost, func() error {
		if r := m.run("check_awa", "--health", "LAST_MAJORITY=warning"); r.code != 0 || !strings.HasPrefix(r.out, want) {
			return fmt.Errorf("check_awa on %s says, with exit code %d: %s", m.name, r.code, r.all())
		}
		return nil
	})
}

// TestDebian_lost does what docs/when-servers-are-lost.md says.
func TestDebian_lost(t *testing.T) {
	t.Parallel()
	first := setUpFounder(t, "web1")
	second, third := setUpJoiner(t, first, "web2", 2), setUpJoiner(t, first, "web3", 3)
	follow := func(m *machine, section string, names ...string) string {
		t.Helper()
		return m.follow(codeOf(t, "docs/when-servers-are-lost.md", section)[0], names...)
	}
	lose := func(all ...*machine) {
		t.Helper()
		for _, m := range all {
			m.sh("systemctl stop awa-agent; rm -rf /var/lib/are-we-alive/*")
		}
	}
	first.awaitHealthy(3)

	lose(third)
	wantText(t, "check_awa", follow(third, "Reinstall a server", "another-server", "web1"), "web3")
	first.awaitHealthy(3)

	third.sh("systemctl stop awa-agent")
	wantText(t, "node remove", follow(first, "Replace a server", "old-name", "web3"), "Removed web3")
	third.sh("rm -rf /var/lib/are-we-alive/*; systemctl start awa-agent")
	first.awaitHealthy(3)

	lose(second, third)
	wantText(t, "recover", follow(first, "Most voters are lost"), "now the only voter",
		"systemctl start awa-agent")
	second.sh("systemctl start awa-agent")
	third.sh("systemctl start awa-agent")
	first.awaitHealthy(3)

	first.sh("awa-agent backup list.json")
	lose(first, second, third)
	follow(first, "All servers are lost")
	second.sh("systemctl start awa-agent")
	third.sh("systemctl start awa-agent")
	first.awaitHealthy(3)

	lose(third)
	must(t, "sh", "-c", `cp -a "$0"/* "$1"/`, first.path("/var/lib/are-we-alive"), third.path("/var/lib/are-we-alive"))
	third.sh("systemctl start awa-agent")
	testaid.Await(t, bootMost, func() error {
		if r := first.run("check_awa"); !strings.Contains(r.out, say.Of(awa.Duplicate).Headline("web1")) {
			return fmt.Errorf("check_awa says %s", r.out)
		}
		return nil
	})
	follow(third, "A server was cloned", "TOKEN", first.token())
	first.awaitHealthy(3)
}

// TestDebian_fromTheOriginal migrates two servers from the original program, following the documentation.
func TestDebian_fromTheOriginal(t *testing.T) {
	t.Parallel()
	blocks := codeOf(t, "CHANGELOG.md", "How to move")
	if len(blocks) != 2 {
		t.Fatalf("there are %d blocks of commands", len(blocks))
	}
	server := func(name string, n int, first *machine) *machine {
		t.Helper()
		m := newServer(t, name, n, first)
		m.write("/root/cluster_info.json", fmt.Sprintf(`{
  "my_name": %q,
  "my_host": %[1]q,
  "my_port": "25483",
  "listen": "127.0.0.1%d"
}
`, name, n))
		return m
	}
	first := server("web1", 1, nil)
	first.follow(blocks[0])
	second := server("web2", 2, first)
	second.follow(blocks[1], "TOKEN", first.token())
	for _, m := range []*machine{first, second} {
		m.sh("rm cluster_info.json") // the original program's file, from this directory
	}
	second.awaitHealthy(2)
	first.awaitHealthy(2)
	wantText(t, "node list", first.must("awa-agent", "node", "list"), "web1", "web2")
}
