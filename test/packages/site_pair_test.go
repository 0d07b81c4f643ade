//go:build system

package packages

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// pair is two rented servers and three devices. No name server knows them. They report to a chat channel, and through
// the packaged script to Nagios.
type pair struct {
	*site
	first, second *server
	third         *server // replaces the first
}

// TestSite_pair plays the life of a pair.
func TestSite_pair(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	both := p.agents
	firstOnly := both[:1]
	secondOnly := both[1:]

	p.play("set-up", p.setUp, truth{askOn: both})
	p.play("the import", p.importDevices, truth{askOn: both})
	p.play("the first server dies", p.first.losePower, truth{
		askOn: secondOnly, offline: []string{"rent1"},
		chat: []string{"rent1 alarm"}, script: []string{"rent1 DOWN"},
	})
	p.play("a device dies during the alarm", func() { p.unplug("nas") }, truth{
		askOn: secondOnly, offline: []string{"rent1", "nas"},
		chat: []string{"nas alarm"}, script: []string{"nas DOWN"},
	})
	p.play("both return", p.restorePower, truth{
		askOn: both, warnings: []string{"rent1"}, // it has rebooted unexpectedly
		chat: []string{"rent1 ok", "nas ok"}, script: []string{"rent1 UP", "nas UP"},
	})
	p.play("patch night", p.patchNight, truth{askOn: both})
	p.play("a new key", p.changeKey, truth{askOn: both})
	p.play("the second server dies", p.loseSecond, truth{
		askOn: firstOnly, offline: []string{"rent2"},
		chat: []string{"rent2 alarm"}, script: []string{"rent2 DOWN"},
	})
	p.play("the second server returns", p.second.powerOn, truth{
		askOn: both, warnings: []string{"rent2"},
		chat: []string{"rent2 ok"}, script: []string{"rent2 UP"},
	})
	p.play("a new URL", p.changeURL, truth{askOn: both})
	p.play("the first server is replaced", p.replaceFirst, truth{askOn: secondOnly})
	p.play("a new DHCP lease", p.changeLease, truth{
		askOn: secondOnly, anyNews: []string{"rent2", "rent3"}, lasts: 2 * time.Minute,
	})
	p.play("the new server dies", p.third.losePower, truth{
		askOn: secondOnly, offline: []string{"rent3"},
		chat: []string{"rent3 alarm"}, script: []string{"rent3 DOWN"},
	})
	p.play("it returns, and both have new leases", p.changeAllLeases, truth{
		askOn: secondOnly, anyNews: []string{"rent2", "rent3"},
	})
}

func newPair(t *testing.T) *pair {
	p := &pair{site: newSite(t, "pair", "nameserver "+hubAddress+"\n")}
	p.hub.serveNames("")
	p.first = p.addServer("rent1", 1, p.tree)
	p.second = p.addServer("rent2", 2, p.tree)
	p.agents = []*server{p.first, p.second}
	p.plugIn("nas", 11)
	p.plugIn("router", 12)
	p.plugIn("camera", 13)
	for _, m := range p.agents {
		m.powerOn()
		// A stand-in for Nagios, which records its command file.
		m.sh("mkdir -p /var/lib/nagios4/rw && mkfifo -m 666 /var/lib/nagios4/rw/nagios.cmd")
		m.addService("nagios", "ExecStart=sh -c 'exec cat <>/var/lib/nagios4/rw/nagios.cmd >>/srv/nagios'")
	}
	return p
}

func (p *pair) setUp() {
	p.setUpCluster()
	p.setUpChat()
	for _, m := range p.agents {
		m.awaitChannel(chatURL)
		m.configure("on_event", "/usr/share/are-we-alive/handlers/nagios")
	}
}

func (p *pair) importDevices() {
	list := "name,address\n"
	for _, name := range []string{"nas", "router", "camera"} {
		list += name + "," + p.addresses[name] + "\n"
	}
	p.first.write("/root/devices.csv", list)
	p.first.do("awa-agent node import --yes --ping devices.csv")
	p.judge("next check", p.first.compareCheck("check_awa", truth{}))
	p.judge("node list", p.first.compareNodes())
}

func (p *pair) restorePower() {
	p.plugIn("nas", 11)
	p.first.powerOn()
}

// loseSecond cuts the power of one server while the other is under maintenance.
func (p *pair) loseSecond() {
	p.first.do("awa-agent node maintain rent1 --for 2h --reason backup")
	p.second.losePower()
}

// patchNight reboots the second server under maintenance, and then the first, which has a database. The maintenance
// also ends the warning about the first server's crash.
func (p *pair) patchNight() {
	p.first.addDatabase()
	p.first.do("awa-agent node maintain rent1 rent2 --for 2h --reason patches")
	p.second.shutDown("reboot")
	var wrong error
	if _, err := p.first.try("check_awa --node rent2 --wait 15s"); err == nil {
		wrong = errors.New("it passes while rent2 is down")
	}
	p.judge("wait for the node", wrong)
	p.second.powerOn()
	p.first.do("check_awa --wait 5m --ready --node rent2")
	p.first.do("awa-agent node maintain rent1 rent2 --off")

	p.first.shutDown("reboot")
	p.first.powerOn()
	p.first.do("check_awa --wait 5m --ready")
}

// changeKey follows the three rounds of "Change the key" in the reference.
func (p *pair) changeKey() {
	p.first.do("awa-agent key new-check --for games")
	p.first.do("awa-agent key new new.key")
	p.second.copyIn(p.first.path("/root/new.key"))
	for _, m := range p.agents {
		m.do("cp " + keyFile + " old.key")
	}
	for _, keys := range []string{"old.key new.key", "new.key old.key", "new.key"} {
		for _, m := range p.agents {
			m.do(fmt.Sprintf("cat %s >%s && systemctl reload awa-agent", keys, keyFile))
			p.first.sh("setpriv --reuid games --regid games --init-groups check_awa -H " + m.address)
		}
	}
}

// newChatURL is another topic of the site's chat.
var newChatURL = strings.Replace(chatURL, "/ops", "/oncall", 1)

// changeURL follows the guide to notifications.
func (p *pair) changeURL() {
	// A maintenance ends the warning about the second server's crash, of which a new channel would be told.
	p.first.do("awa-agent node maintain rent2 --for 1h && awa-agent node maintain rent1 rent2 --off")
	p.pass(oneCheck)
	old := p.first.chatID()
	p.first.do("awa-agent notify add '" + newChatURL + "' --all")
	p.takeTestMessages(2)
	p.second.do("awa-agent notify remove " + old + " --all")
	for _, m := range p.agents {
		m.awaitChannel(newChatURL)
		m.do("! awa-agent notify list | grep " + old)
		m.do("! grep -F '" + chatURL + "' " + channelsFile)
	}
}

// replaceFirst follows "Replace a server".
func (p *pair) replaceFirst() {
	p.third = p.addServer("rent3", 3, p.tree)
	p.third.powerOn()
	_, forOthers := setUpBlocks(p.t)
	install, _, _ := strings.Cut(forOthers, "awa-agent join")
	p.third.do(install + regexp.MustCompile(`awa-agent join .*`).FindString(p.second.do("awa-agent init --show-join")))
	p.third.awaitChannel(newChatURL)
	p.third.do("check_awa --wait 5m --ready")
	remove := codeOf(p.t, "docs/when-servers-are-lost.md", "Replace a server")[0]
	p.second.do(strings.Replace(remove, "old-name", "rent1", 1))
	p.first.shutDown("poweroff")
	// The second server can lose its vote before it learns of the removal, and then fetches that after its next ping.
	p.second.do("check_awa --wait 1m")
	p.second.do("awa-agent doctor") // it has joined through the first server
}

// lease moves a server to another address of the subnet.
func (p *pair) lease(m *server, number string) {
	m.ip("address delete " + m.address + "/24 dev eth0")
	m.address = subnet + number
	p.addresses[m.name] = m.address
	m.ip("address add " + m.address + "/24 dev eth0")
}

// changeLease moves the new server to another address, which it must register by itself.
func (p *pair) changeLease() {
	p.lease(p.third, "33")
	p.second.do("timeout 120 sh -c 'until awa-agent node list | grep -F " + p.third.address + "; do sleep 1; done'")
}

// changeAllLeases parts the servers, and follows the advice of each. Both must follow leases afterward.
func (p *pair) changeAllLeases() {
	p.lease(p.second, "42")
	p.lease(p.third, "43")
	p.third.powerOn()
	both := []*server{p.third, p.second}
	for _, m := range both {
		advice := "changed to " + m.address + ".*awa-agent join"
		m.do(`timeout 60 sh -c 'until check_awa -v | grep "` + advice + `"; do sleep 1; done'`)
		m.do("awa-agent doctor | grep 'changed to " + m.address + "'")
	}
	for i, m := range both {
		m.try("awa-agent join " + both[1-i].address) // it ends with a check, which fails until both have joined
		m.do("grep -F " + m.address + "/24 " + settingsFile + ".by-join")
	}
	p.second.do(`timeout 120 sh -c 'until check_awa | grep "5 nodes online"; do sleep 1; done'`)
}
