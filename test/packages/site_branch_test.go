//go:build system && site

package packages

import (
	"fmt"
	"testing"
	"time"
)

const (
	private      = "192.0.2."   // the network of both the head office and the branch
	cloudPrivate = "203.0.113." // the network inside the cloud
	officePublic = subnet + "1"
	forwarded    = officePublic + ":8443" // leads to hq2
)

// branch is a head office with three servers, and a branch with two servers and two devices. Each is behind a masquerading
// router. The office's router forwards one port to hq2, only from outside. The site's hub is the internet.
// Two more servers are in a cloud, behind 1:1 NAT.
type branch struct {
	*site
	router                     *server // of the branch
	hq1, hq2, hq3, till, kiosk *server
	cloud1, cloud2             *server

	commands int // how many of the guides' commands were typed in this step
}

// TestSite_branch plays the life of a branch.
func TestSite_branch(t *testing.T) {
	t.Parallel()
	b := newBranch(t)
	bothSides := []*server{b.hq1, b.till}
	allSites := []*server{b.hq1, b.cloud2, b.till}
	devices := []string{"printer", "nas"}

	b.play("set-up", b.setUp, truth{askOn: allSites, lasts: time.Minute})
	b.play("an idle time", b.runDoctors, truth{askOn: allSites, lasts: 90 * time.Second})
	b.play("the line drops", func() { b.hub.ip("link set branch down") }, truth{
		askOn: []*server{b.hq1, b.hq2}, offline: []string{"till", "kiosk"}, warnings: devices,
		chat: []string{"till alarm", "kiosk alarm"}, lasts: 80 * time.Second,
	})
	b.judge("check without a line", b.till.compareCheck("check_awa",
		truth{offline: []string{"hq2"}, warnings: []string{"hq1", "hq3", "cloud1", "cloud2", "till", "kiosk"}}))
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
	b.play("patch night", b.patchNight, truth{askOn: allSites})
	b.play("a cloud server loses its disk", b.cloud2.losePower, truth{
		askOn: bothSides, offline: []string{"cloud2"}, chat: []string{"cloud2 alarm"},
	})
	b.play("the cloud server is reinstalled", b.reinstallInCloud, truth{askOn: allSites, chat: []string{"cloud2 ok"}})
	b.play("a branch server loses its disk", b.till.losePower, truth{
		askOn: []*server{b.hq1, b.kiosk}, offline: []string{"till"}, chat: []string{"till alarm"},
	})
	b.play("the branch server is reinstalled", b.reinstallInBranch, truth{askOn: allSites, chat: []string{"till ok"}})
	b.play("another idle time", b.runDoctors, truth{askOn: allSites, lasts: time.Minute})
	b.play("a server dies", b.kiosk.losePower, truth{
		askOn: bothSides, offline: []string{"kiosk"}, chat: []string{"kiosk alarm"}, lasts: 80 * time.Second,
	})
	// Only the reinstalled server is left to watch the printer.
	b.play("a device dies during the alarm", func() { b.setDevice("delete", "printer") }, truth{
		askOn: bothSides, offline: []string{"kiosk", "printer"}, chat: []string{"printer alarm"},
	})
}

func newBranch(t *testing.T) *branch {
	b := &branch{site: newSite(t, "branch", "nameserver "+hubAddress+"\n")}
	b.hub.serveNames("")
	office := b.addRouter("office", officePublic, private)
	office.inNetwork("nft", "add chain nat in { type nat hook prerouting priority -100; }; "+
		"add rule nat in iifname wan tcp dport 8443 dnat to "+private+"2:25483")
	b.router = b.addRouter("branch", subnet+"2", private)
	b.hq1 = b.addServerTo(office, "hq1", private+"1", b.tree)
	b.hq2 = b.addServerTo(office, "hq2", private+"2", b.tree)
	b.hq3 = b.addServerTo(office, "hq3", private+"3", b.tree)
	b.till = b.addServerTo(b.router, "till", private+"1", b.tree)
	b.kiosk = b.addServerTo(b.router, "kiosk", private+"12", b.tree)
	cloud := b.addCloud()
	b.cloud1 = b.addCloudServer(cloud, "cloud1", "11")
	b.cloud2 = b.addCloudServer(cloud, "cloud2", "12")
	b.agents = []*server{b.hq1, b.hq2, b.hq3, b.cloud1, b.cloud2, b.till, b.kiosk}
	b.addresses["printer"] = private + "3"
	b.addresses["nas"] = private + "21"
	b.setDevice("add", "printer")
	b.setDevice("add", "nas")
	for _, m := range b.agents {
		m.powerOn()
	}
	return b
}

// addRouter returns a router that is also the switch of its private network.
func (b *branch) addRouter(name, public, network string) *server {
	r := &server{machine: &machine{t: b.t, name: name, network: b.newNetwork()}, site: b.site, address: network + "254"}
	r.ip("link add eth0 up address 02:00:00:00:00:02 type bridge")
	r.ip("address add " + r.address + "/24 dev eth0")
	r.connect("wan", public, b.hub)
	b.hub.ip("link set " + name + " up")
	r.inNetwork("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
	r.inNetwork("nft", "add table nat; add chain nat out { type nat hook postrouting priority 100; }; "+
		"add rule nat out oifname wan masquerade")
	return r
}

// addCloud returns the cloud's router. It has a route to the office's private addresses, as over a VPN, but there is none
// back. Its firewall opens the agents' port no wider than the guide asks.
func (b *branch) addCloud() *server {
	r := b.addRouter("cloud", subnet+"10", cloudPrivate)
	r.ip("route add " + private + "0/24 via " + officePublic)
	r.inNetwork("nft", "add chain nat in { type nat hook prerouting priority -100; }; "+
		"add table filter; add chain filter through { type filter hook forward priority 0; }; "+
		"add rule filter through iifname wan ip saddr != "+officePublic+" tcp dport 25483 drop")
	return r
}

// addCloudServer adds a server whose public address only the router knows. It also works from inside the cloud.
func (b *branch) addCloudServer(router *server, name, number string) *server {
	public := subnet + number
	m := b.addServerTo(router, name, cloudPrivate+number, b.tree)
	b.addresses[name] = public
	router.ip("address add " + public + "/24 dev wan")
	router.ip("link set " + name + " type bridge_slave hairpin on")
	router.inNetwork("nft", fmt.Sprintf("add rule nat in ip daddr %[1]s dnat to %[2]s; "+
		"insert rule nat out ip saddr %[2]s oifname wan snat to %[1]s; "+
		"insert rule nat out ip saddr %[2]s ct status dnat snat to %[1]s", public, m.address))
	return m
}

// setDevice adds or deletes the address of a device in the branch.
func (b *branch) setDevice(verb, name string) {
	b.router.ip("address " + verb + " " + b.addresses[name] + "/24 dev eth0")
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
