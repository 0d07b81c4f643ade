//go:build system && site

package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// This file has what the administrator of the branch types. All of it comes from the guides, or from a command's output.

const (
	installGuide = "docs/install.md"
	lossGuide    = "docs/when-servers-are-lost.md"
)

// setUp follows "Several sites". The second cloud server joins through its neighbor.
func (b *branch) setUp() {
	blocks := codeOf(b.t, installGuide, "Several sites")
	if len(blocks) != 3 {
		b.t.Fatalf("the guide sets up several sites with %q", blocks)
	}
	ordinary, outboundOnly, addDevice := blocks[0], blocks[1], blocks[2]
	for _, m := range b.agents {
		b.installPackage(m)
	}
	contact, token := b.joinIn(b.enter(b.hq1, b.quote(installGuide, "Several sites", "awa-agent init")))
	for _, m := range []*server{b.hq2, b.hq3, b.cloud1} {
		b.enter(m, ordinary, "web1", contact, "TOKEN", token)
	}
	contact, token = b.showJoin(b.cloud1)
	b.enter(b.cloud2, ordinary, "web1", contact, "TOKEN", token)
	for _, m := range []*server{b.till, b.kiosk} {
		b.enter(m, outboundOnly, "ADDRESS", forwarded, "TOKEN", token)
	}
	b.logCommands(fmt.Sprintf("setting up %d servers", len(b.agents)))

	b.setUpChat()
	b.enter(b.hq1, addDevice, "192.168.1.20", b.addresses["printer"])
	b.enter(b.till, addDevice, "printer", "nas", "192.168.1.20", b.addresses["nas"])
	b.logCommands("adding two devices")
	b.hq1.do("check_awa --wait 1m")
	for _, m := range []*server{b.cloud1, b.cloud2} {
		if host := b.listed(m).Host; host != b.addresses[m.name] {
			b.judge("node list", fmt.Errorf("%s is listed at %s, want its public address", m.name, host))
		}
	}
}

// reinstallInCloud uses the command that the neighbor prints. That neighbor also reaches the private address.
func (b *branch) reinstallInCloud() {
	contact, token := b.showJoin(b.cloud1)
	b.reinstall(b.cloud2, "awa-agent join "+contact+" "+token)
}

func (b *branch) reinstallInBranch() {
	_, token := b.showJoin(b.hq1)
	b.reinstall(b.till, "awa-agent join "+forwarded+" "+token+" "+b.quote(lossGuide, "Reinstall a server", "--take-over"))
}

// reinstall follows "Reinstall a server" on a new disk. The node must be as before, and have the chat.
func (b *branch) reinstall(m *server, join string) {
	before := b.listed(m)
	m.replaceDisk(b.tree)
	m.copyIn(file(b.t, theStage.first, debs[0]))
	m.powerOn()
	b.installPackage(m)
	out := b.enter(m, join)
	b.logCommands("reinstalling " + m.name)
	b.awaitNews(truth{chat: []string{m.name + " ok"}})

	if !strings.Contains(out, "the cluster's 1 channel") {
		b.judge("join", fmt.Errorf("on %s, it doesn't mention the chat channel", m.name))
	}
	m.awaitChannel(chatURL)

	if after := b.listed(m); !reflect.DeepEqual(after, before) {
		b.judge("node list", fmt.Errorf("%s is listed as %+v, want %+v", m.name, after, before))
	}
	b.judge("node list", b.hq1.compareNodes())
}

func (b *branch) runDoctors() {
	for _, m := range []*server{b.hq1, b.cloud1, b.cloud2, b.till, b.kiosk} {
		_, err := m.try("awa-agent doctor")
		b.judge("doctor", err)
	}
}

// installPackage runs the README's command.
func (b *branch) installPackage(m *server) {
	_, forOthers := setUpBlocks(b.t)
	install, _, _ := strings.Cut(forOthers, "awa-agent join")
	m.do(install)
}

// enter types a command and counts it. names are pairs of a placeholder and its value. The command must not warn.
func (b *branch) enter(m *server, command string, names ...string) string {
	b.t.Helper()
	b.commands += len(strings.Split(strings.TrimSpace(command), "\n"))
	out := m.do(strings.NewReplacer(names...).Replace(command))
	if strings.Contains(out, "Warning:") {
		b.judge("command", fmt.Errorf("it warns on %s:\n%s", m.name, out))
	}
	return out
}

// logCommands logs how many commands were entered since the last call.
func (b *branch) logCommands(task string) {
	b.log("commands for %s: %d", task, b.commands)
	b.commands = 0
}

// showJoin returns the arguments of the join command that a running server prints.
func (b *branch) showJoin(m *server) (contact, token string) {
	return b.joinIn(b.enter(m, b.quote(lossGuide, "Reinstall a server", "awa-agent init --show-join")))
}

// joinIn returns the arguments of the join command in init's output.
func (b *branch) joinIn(out string) (contact, token string) {
	found := regexp.MustCompile(`(?m)awa-agent join (\S+) - <<< (\S+)$`).FindStringSubmatch(out)
	if found == nil {
		b.t.Fatalf("init prints no command like the guide's:\n%s", out)
	}
	return found[1], found[2]
}

// quote returns code that a section of a guide must have within a sentence.
func (b *branch) quote(guide, section, code string) string {
	text, err := os.ReadFile("../../" + guide)
	testaid.NoError(b.t, err)
	_, body, _ := strings.Cut(string(text), "\n## "+section+"\n")
	body, _, _ = strings.Cut(body, "\n## ")
	if !strings.Contains(body, "`"+code+"`") {
		b.t.Fatalf("%s doesn't have %q in the section %q", guide, code, section)
	}
	return code
}

// listing is the part of a node that must survive a reinstall.
type listing struct {
	ID           uint64
	Host         string
	Labels       map[string]string
	OutboundOnly bool
}

// listed returns how the office lists a server.
func (b *branch) listed(m *server) listing {
	var nodes []awa.Node
	testaid.NoError(b.t, json.Unmarshal([]byte(b.hq1.sh("awa-agent node list -o json")), &nodes))
	for _, n := range nodes {
		if n.Name == m.name {
			return listing{ID: n.ID, Host: n.Host, Labels: n.Labels, OutboundOnly: n.IsOutboundOnly()}
		}
	}
	b.t.Fatalf("%s is not on the node list", m.name)
	return listing{}
}
