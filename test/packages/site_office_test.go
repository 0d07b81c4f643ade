//go:build system && site

package packages

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// office is twelve agents with short host names, and 60 more servers, of which two are the name servers. Its Ansible
// inventory and its Icinga have the full names of all. The printer is switched off, and the disk of files warns.
type office struct {
	*site
	servers   map[string]*server
	inventory string
	icinga    icinga
}

var officeAgents = []string{
	"web1", "web2", "web3", "web4", "app1", "app2", "app3", "db1", "db2", "files", "wiki", icingaServer,
}

// TestSite_office plays the life of an office.
func TestSite_office(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	two := []*server{o.servers["web2"], o.servers["wiki"]}
	printer := []string{"printer"}
	disk := []string{"files"}
	diskAndCrashes := []string{"files", "web1", "db2"}

	o.play("set-up", o.setUp, truth{
		askOn: two, warnings: disk,
		chat: []string{"files warning"}, mails: []string{"printer DOWN"}, mailsLater: true,
	})
	o.play("the import", o.importInventory, truth{
		askOn: two, offline: printer, warnings: disk,
		chat: []string{"printer alarm"}, mailsLater: true,
	})
	o.play("Icinga's set-up", o.icinga.setUp, truth{
		askOn: two, offline: printer, warnings: disk,
		mails: []string{"files/awa-node WARNING"}, mailsLater: true,
	})
	o.play("two idle minutes", func() {}, truth{
		askOn: two, offline: printer, warnings: disk,
		lasts: 2 * time.Minute, queries: 5, mailsLater: true,
	})

	o.play("the first server dies", func() { o.crash("web1") }, truth{
		askOn: two, offline: []string{"printer", "web1"}, warnings: disk,
		chat: []string{"web1 alarm"}, mails: []string{"web1 DOWN"},
	})
	o.judge("cause in the mail", o.compareCause("web1 DOWN"))
	o.play("the first server returns", o.servers["web1"].powerOn, truth{
		askOn: two, offline: printer, warnings: []string{"files", "web1"},
		chat: []string{"web1 ok"}, mails: []string{"web1 UP"}, mailsLater: true,
	})
	o.play("another server dies", func() { o.crash("db2") }, truth{
		askOn: two, offline: []string{"printer", "db2"}, warnings: []string{"files", "web1"},
		chat: []string{"db2 alarm"}, mails: []string{"db2 DOWN"},
	})
	o.play("the other server returns", o.servers["db2"].powerOn, truth{
		askOn: two, offline: printer, warnings: diskAndCrashes,
		chat: []string{"db2 ok"}, mails: []string{"db2 UP"}, mailsLater: true,
	})

	o.play("patch night begins", o.patchFirst, truth{askOn: two, offline: printer, warnings: diskAndCrashes})
	o.play("patch night", o.patchOthers, truth{
		askOn: two, lasts: slowestHostMail, mails: []string{"files/awa-node OK"},
		anyNews: []string{"printer", "files"}, // the maintenance and the new disk end their alarms
	})
	o.play("a new key", o.changeKey, truth{askOn: two})

	o.play("the first name server dies", o.loseNameServer, truth{
		askOn: two, offline: []string{"ns1"},
		chat: []string{"ns1 alarm"}, mails: []string{"ns1 DOWN"},
	})
	o.play("the name server returns", o.servers["ns1"].powerOn, truth{
		askOn: two,
		chat:  []string{"ns1 ok"}, mails: []string{"ns1 UP"}, mailsLater: true,
	})

	// The clone may join under its own name, or be reported as a duplicate.
	twins := []string{"web3", "web5"}
	o.play("a server is cloned", o.clone, truth{askOn: two, lasts: 45 * time.Second, anyNews: twins, mailsLater: true})
	o.play("the original dies", o.servers["web3"].losePower, truth{
		askOn: two, offline: []string{"web3"}, anyNews: []string{"web5"}, lasts: 90 * time.Second,
		chat: []string{"web3 alarm"}, mails: []string{"web3 DOWN"},
	})
	o.play("two servers are retired", o.retire, truth{askOn: two, lasts: time.Minute, anyNews: twins})
}

func newOffice(t *testing.T) *office {
	resolver := fmt.Sprintf("search %s\nnameserver %[2]s51\nnameserver %[2]s52\n", domain, subnet)
	o := &office{site: newSite(t, "office", resolver), servers: map[string]*server{}}
	for i, name := range officeAgents {
		tree := o.tree
		if name == icingaServer {
			tree = treeWith(t, "icinga", append([]string{"icinga2", "monitoring-plugins-basic"}, sitePackages...)...)
		}
		o.servers[name] = o.addServer(name, 1+i, tree)
		o.agents = append(o.agents, o.servers[name])
	}
	o.servers["ns1"] = o.addServer("ns1", 51, o.tree)
	o.servers["ns2"] = o.addServer("ns2", 52, o.tree)
	for i := 1; i <= 58; i++ {
		o.plugIn(fmt.Sprint("srv", i), 100+i)
	}
	o.addresses["printer"] = subnet + "200"

	o.inventory = "[are_we_alive]\n" + strings.Join(fullNames(officeAgents...), "\n") +
		fmt.Sprintf("\n[others]\nns[1:2].%s\nsrv[1:58].%[1]s\n", domain)
	records := subnet + "20 web5." + domain + "\n" // for the clone
	for name, address := range o.addresses {
		records += address + " " + name + "." + domain + "\n"
	}
	for _, name := range []string{"ns1", "ns2"} {
		o.servers[name].powerOn()
		o.servers[name].serveNames(records)
	}
	o.icinga = newIcinga(o.servers[icingaServer])
	for _, m := range o.agents {
		m.powerOn()
	}
	return o
}

func fullNames(names ...string) (all []string) {
	for _, name := range names {
		all = append(all, name+"."+domain)
	}
	return all
}

func (o *office) setUp() {
	o.setUpCluster()
	o.setUpChat()
	o.servers["files"].configure("checks", map[string]string{"disk": "sh -c 'echo DISK WARNING - 8% free; exit 1'"})
}

func (o *office) importInventory() {
	first := o.agents[0]
	first.write("/root/inventory", o.inventory)
	first.do("awa-agent node import --yes inventory")
	o.judge("next check", first.compareCheck("check_awa", truth{warnings: []string{"files"}}))
	first.do("awa-agent node add printer " + o.addresses["printer"] + " --ping")
	o.judge("node list", first.compareNodes())
	for _, m := range o.agents {
		m.awaitOutput("check_awa", "(72 of 73 online)")
	}
}

// crash cuts a server's power. After its return, its service warns of the unexpected reboot. Icinga mails that if it
// checks often enough before patch night ends the warning.
func (o *office) crash(name string) {
	o.allowMails(name, "WARNING", "OK")
	o.servers[name].losePower()
}

// compareCause returns an error unless a mail has the output of check_awa.
func (o *office) compareCause(mail string) error {
	if text := o.mailTexts[mail]; !strings.Contains(text, "AWA CRITICAL") {
		return fmt.Errorf("the mail says %q", text)
	}
	return nil
}

// playbook runs the packaged playbook.
func (o *office) playbook(args ...string) error {
	var machines []*machine
	for _, m := range o.agents {
		machines = append(machines, m.machine)
	}
	out, err := manage(o.t, o.inventory, machines).tryPlay(args...)
	o.log("ansible-playbook are-we-alive.yml %s\n%s", strings.Join(args, " "), shorten(out))
	return err
}

// patch installs a newer package, and reboots.
func (m *server) patch() {
	m.do("apt install " + m.copyIn(file(m.t, theStage.newer, debs[0])))
	m.shutDown("reboot")
	m.powerOn()
}

// betweenServers returns the command that the guide puts between two servers on patch night.
func (o *office) betweenServers() string {
	return codeOf(o.t, "docs/daily-use.md", "Patch night")[0]
}

// patchFirst patches one server while the printer is still off. The wait is shorter than the guide's.
func (o *office) patchFirst() {
	m := o.servers["app1"]
	m.patch()
	_, err := m.try(strings.Replace(o.betweenServers(), "--wait 5m", "--wait 20s", 1))
	o.judge("wait between servers", err)
}

// patchOthers clears the old problems, and patches the other servers. One gets its package from the playbook.
// srv58 has no agent, and is switched off under maintenance.
func (o *office) patchOthers() {
	first := o.agents[0]
	o.servers["db1"].addDatabase()
	o.servers["files"].configure("checks", map[string]string{"disk": "echo DISK OK"})
	first.do("awa-agent node maintain printer web1 db2 srv58." + domain + " --for 8h")
	o.icinga.patch()
	o.icinga.do(o.betweenServers())
	o.unplug("srv58")
	o.upgradeByPlaybook(o.servers["app2"])
	first.do("awa-agent node maintain web1 db2 --off")
	for _, name := range append([]string{"db1"}, without(officeAgents, "db1", "app1", icingaServer)...) {
		o.servers[name].patch()
		o.servers[name].do(o.betweenServers())
	}
}

// upgradeByPlaybook must keep the chat, and a setting that was made by hand.
func (o *office) upgradeByPlaybook(m *server) {
	m.configure("checks", map[string]string{"disk": "echo DISK OK"})
	testaid.NoError(o.t, o.playbook("-e", "package="+file(o.t, theStage.newer, debs[0]), "--limit", m.name+"."+domain))
	var wrong error
	if all := m.settings(); all["checks"] == nil {
		wrong = fmt.Errorf("%s has only %q", m.name, slices.Sorted(maps.Keys(all)))
	}
	o.judge("settings", wrong)
	m.awaitChannel(chatURL)
}

func (o *office) changeKey() {
	testaid.NoError(o.t, o.playbook("--tags", "rotate"))
	o.judge("Icinga's check", o.icinga.compareOwnCheck())
}

func (o *office) loseNameServer() {
	o.servers["ns1"].losePower()
	o.judge("Icinga's check", o.icinga.compareOwnCheck())
}

// allowMails accepts mails about our service on a host, for the rest of the story.
func (o *office) allowMails(host string, states ...string) {
	for _, state := range states {
		o.allowedMails = append(o.allowedMails, host+"/awa-node "+state)
	}
}

// clone copies the disk of web3 during a reboot. The copy gets its own host name, address and machine id.
func (o *office) clone() {
	original := o.servers["web3"]
	o.allowMails("web3", "WARNING", "OK") // about the duplicate
	original.shutDown("reboot")
	o.servers["web5"] = o.addServer("web5", 20, original.dir)
	original.powerOn()
	original.do("check_awa --wait 5m")
	o.servers["web5"].powerOn()
}

// retire clears away web3 and its clone. Then it retires a server with an agent and one without: first in Icinga, and
// then from a script that has a terminal, as under ssh -tt.
func (o *office) retire() {
	first := o.agents[0]
	o.servers["web5"].shutDown("poweroff")
	first.do("awa-agent node remove web3")
	first.try("awa-agent node remove web5") // fails unless it has joined

	o.icinga.writeHosts(without(slices.Collect(maps.Keys(o.addresses)), "web3", "web5", "web4", "srv58"))
	_, err := o.icinga.try(validateIcinga)
	o.judge("Icinga's configuration", err)

	remove := "awa-agent node remove web4 srv58." + domain
	_, err = first.try("mkfifo silence && timeout 10 script -qec '" + remove + "' /dev/null <>silence")
	o.judge("node remove", err)
	o.servers["web4"].shutDown("poweroff")
	o.icinga.awaitOutput(validateIcinga+" && echo valid", "valid\n")
	o.icinga.do("systemctl reload icinga2")
}
