//go:build system && site

package packages

import (
	"strings"
	"testing"
	"time"
)

// private is the network of both the head office and the branch.
const private = "192.0.2."

// branch is a head office with three servers, and a branch with two servers and two devices. Each is behind a masquerading
// router. The office's router forwards one port to hq2, only from outside. The site's hub is the internet.
type branch struct {
	*site
	router                     *server // of the branch
	hq1, hq2, hq3, till, kiosk *server
}

// TestSite_branch plays the life of a branch.
func TestSite_branch(t *testing.T) {
	t.Parallel()
	b := newBranch(t)
	bothSides := []*server{b.hq1, b.till}
	devices := []string{"printer", "nas"}

	b.play("set-up", b.setUp, truth{askOn: bothSides, lasts: time.Minute})
	b.play("an idle time", b.runDoctors, truth{askOn: bothSides, lasts: 90 * time.Second})
	b.play("the line drops", func() { b.hub.ip("link set branch down") }, truth{
		askOn: []*server{b.hq1, b.hq2}, offline: []string{"till", "kiosk"}, warnings: devices,
		chat: []string{"till alarm", "kiosk alarm"}, lasts: 80 * time.Second,
	})
	b.judge("check without a line", b.till.compareCheck("check_awa",
		truth{offline: []string{"hq2"}, warnings: []string{"hq1", "hq3", "till", "kiosk"}}))
	b.play("the line returns", func() { b.hub.ip("link set branch up") }, truth{
		askOn: bothSides, chat: []string{"till ok", "kiosk ok"}, lasts: 80 * time.Second,
	})
	b.play("a new public address", b.changeAddress, truth{askOn: bothSides, lasts: time.Minute})
	b.play("a device dies", func() { b.setDevice("delete", "printer") }, truth{
		askOn: bothSides, offline: []string{"printer"}, chat: []string{"printer alarm"}, lasts: time.Minute,
	})
	b.play("the device returns", func() { b.setDevice("add", "printer") }, truth{
		askOn: bothSides, chat: []string{"printer ok"},
	})
	b.play("patch night", b.patchNight, truth{askOn: bothSides})
	b.play("a server dies", b.kiosk.losePower, truth{
		askOn: bothSides, offline: []string{"kiosk"}, chat: []string{"kiosk alarm"}, lasts: 80 * time.Second,
	})
}

func newBranch(t *testing.T) *branch {
	b := &branch{site: newSite(t, "branch", "nameserver "+hubAddress+"\n")}
	b.hub.serveNames("")
	office := b.addRouter("office", subnet+"1")
	office.inNetwork("nft", "add chain nat in { type nat hook prerouting priority -100; }; "+
		"add rule nat in iifname wan tcp dport 8443 dnat to "+private+"2:25483")
	b.router = b.addRouter("branch", subnet+"2")
	b.hq1 = b.addServerTo(office, "hq1", private+"1", b.tree)
	b.hq2 = b.addServerTo(office, "hq2", private+"2", b.tree)
	b.hq3 = b.addServerTo(office, "hq3", private+"3", b.tree)
	b.till = b.addServerTo(b.router, "till", private+"1", b.tree)
	b.kiosk = b.addServerTo(b.router, "kiosk", private+"12", b.tree)
	b.addresses["printer"] = private + "3"
	b.addresses["nas"] = private + "21"
	b.setDevice("add", "printer")
	b.setDevice("add", "nas")
	for _, m := range []*server{b.hq1, b.hq2, b.hq3, b.till, b.kiosk} {
		m.powerOn()
	}
	return b
}

// addRouter returns a router that is also the switch of its private network.
func (b *branch) addRouter(name, public string) *server {
	r := &server{machine: &machine{t: b.t, name: name, network: b.newNetwork()}, site: b.site, address: private + "254"}
	r.ip("link add eth0 up address 02:00:00:00:00:02 type bridge")
	r.ip("address add " + r.address + "/24 dev eth0")
	r.connect("wan", public, b.hub)
	b.hub.ip("link set " + name + " up")
	r.inNetwork("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
	r.inNetwork("nft", "add table nat; add chain nat out { type nat hook postrouting priority 100; }; "+
		"add rule nat out oifname wan masquerade")
	return r
}

// setDevice adds or deletes the address of a device in the branch.
func (b *branch) setDevice(verb, name string) {
	b.router.ip("address " + verb + " " + b.addresses[name] + "/24 dev eth0")
}

func (b *branch) setUp() {
	b.agents = []*server{b.hq1, b.hq2, b.hq3}
	b.setUpCluster()
	_, forOthers := setUpBlocks(b.t)
	install, _, _ := strings.Cut(forOthers, "awa-agent join")
	token := tokens.FindString(b.hq1.sh("awa-agent init --show-join"))
	for _, m := range []*server{b.till, b.kiosk} {
		m.do(install + "awa-agent join " + subnet + "1:8443 " + token + " --outbound-only --label site=branch")
		b.agents = append(b.agents, m)
	}
	b.setUpChat()
	b.hq1.do("awa-agent node add printer " + b.addresses["printer"] + " --ping --from site=branch")
	b.till.do("awa-agent node add nas " + b.addresses["nas"] + " --ping --from site=branch")
	b.hq1.do("check_awa --wait 1m")
}

func (b *branch) runDoctors() {
	for _, m := range []*server{b.hq1, b.till} {
		_, err := m.try("awa-agent doctor")
		b.judge("doctor", err)
	}
}

// changeAddress changes the branch's public address, which ends all its connections.
func (b *branch) changeAddress() {
	b.router.ip("address flush dev wan")
	b.router.ip("address add " + subnet + "3/24 dev wan")
	b.router.ip("route add default via " + hubAddress)
}

// patchNight reboots each server. hq2 stays away for longer than an alarm would take.
func (b *branch) patchNight() {
	for _, m := range b.agents {
		m.shutDown("reboot")
		if m == b.hq2 {
			b.pass(time.Minute)
		}
		m.powerOn()
		m.do(codeOf(b.t, "docs/daily-use.md", "Patch night")[0])
	}
}
