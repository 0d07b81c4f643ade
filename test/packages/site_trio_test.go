//go:build system && site

package packages

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// trio is three servers that were set up by hand, and are then managed with Ansible. web1 has a database, and web3 runs
// Icinga with generated hosts. A printer is switched off all the time.
type trio struct {
	*site
	released string // the package file
	icinga   icinga
}

// TestSite_trio plays a patch night, which must wake nobody until a server doesn't return. That server has
// a silenced problem, which must not hide its death.
func TestSite_trio(t *testing.T) {
	t.Parallel()
	r := newTrio(t)
	two := []*server{r.agents[0], r.agents[2]}
	quiet := truth{askOn: two, offline: []string{"printer"}}

	r.play("set-up", r.setUp, truth{
		askOn: two, offline: quiet.offline,
		chat: []string{"printer alarm"}, mails: []string{"printer DOWN"}, mailsLater: true,
	})
	r.play("the playbook runs twice", r.adopt, truth{askOn: two, offline: quiet.offline, mailsLater: true})
	r.play("the upgrade", r.upgrade, quiet)
	r.play("the cluster takes over the chat", r.shareChat, quiet)
	r.play("all servers reboot", r.rebootInTurn, quiet)
	r.play("a new key", r.changeKey, quiet)

	r.play("a local check fails", r.degradeRAID, truth{
		askOn: two, offline: quiet.offline, warnings: []string{"web2"},
		chat: []string{"web2 warning"}, mails: []string{"web2/awa-node WARNING"},
	})
	alarm := r.got.chatText
	r.play("the check is silenced", func() { r.silenceAsAdvised(alarm) }, truth{
		askOn: two, offline: quiet.offline,
		chat: []string{"web2 ok"}, mails: []string{"web2/awa-node OK"},
	})
	r.judge("silence in the chat", compareSilence(r.got.chatText))
	r.judge("silence in the mail", compareSilence(r.mailTexts["web2/awa-node OK"]))
	for _, m := range r.agents {
		r.judge("check without the printer", m.compareCheck("check_awa --exclude printer", truth{}))
	}

	r.play("a server doesn't return", r.loseServer, truth{
		askOn: two, offline: []string{"printer", "web2"},
		chat: []string{"web2 alarm"}, mails: []string{"web2 DOWN"},
	})
}

func newTrio(t *testing.T) *trio {
	resolver := fmt.Sprintf("search %s\nnameserver %s\n", domain, hubAddress)
	r := &trio{site: newSite(t, "trio", resolver), released: releasedPackage(t)}
	withIcinga := treeWith(t, "icinga", append([]string{"icinga2", "monitoring-plugins-basic"}, sitePackages...)...)
	records := ""
	for i, tree := range []string{r.tree, r.tree, withIcinga} {
		m := r.addServer(fmt.Sprint("web", 1+i), 1+i, tree)
		testaid.NoError(t, os.Remove(file(t, m.path("/root"), debs[0])))
		m.copyIn(r.released)
		r.agents = append(r.agents, m)
		records += m.address + " " + m.name + "." + domain + "\n"
	}
	r.addresses["printer"] = subnet + "200"
	r.hub.serveNames(records)
	r.icinga = newIcinga(r.agents[2])
	r.icinga.writeHosts(nil)
	for _, m := range r.agents {
		m.powerOn()
	}
	return r
}

// releasedPackage builds the package of the last release from the repository's history.
func releasedPackage(t *testing.T) string {
	dir := t.TempDir()
	must(t, "git", "clone", "--quiet", "--no-checkout", "../..", dir)
	must(t, "git", "-C", dir, "checkout", "--quiet", releases.Last)
	must(t, "make", "-C", dir, "package", "PACKAGE_ARCHS=amd64")
	return file(t, filepath.Join(dir, "dist"), debs[0])
}

func (r *trio) setUp() {
	r.setUpCluster()
	r.configureChat()
	r.agents[0].addDatabase()
	r.agents[0].do("awa-agent node add printer " + r.addresses["printer"] + " --ping")
	r.icinga.do(`(umask 022; set -C; echo '{"agents": ["web1", "web2", "web3"]}' >/etc/are-we-alive/check.json)`)
	r.icinga.do(codeOf(r.t, "docs/icinga-and-nagios.md", "Hosts from the node list")[0])
}

// configureChat writes the chat into the configuration of each server.
func (r *trio) configureChat() {
	for _, m := range r.agents {
		m.configure("notify", []string{chatURL})
	}
	for _, m := range r.agents {
		m.do("awa-agent notify test")
		out, _ := m.try("awa-agent doctor")
		m.do(regexp.MustCompile(`.*chmod 640.*`).FindString(out)) // doctor's command that protects the file
	}
	r.takeTestMessages(len(r.agents))
}

// fleet returns the servers as they run now, because a reboot changes the way into a machine.
func (r *trio) fleet() *fleet {
	inventory := "[are_we_alive]\n"
	var machines []*machine
	for _, m := range r.agents {
		inventory += m.name + "\n"
		machines = append(machines, m.machine)
	}
	return manage(r.t, inventory, machines)
}

// adopt runs the playbook with the installed package. It must leave the agents and their files alone.
func (r *trio) adopt() {
	f := r.fleet()
	before := f.state()
	f.wantNoChange("-e", "package="+r.released)
	f.wantNoChange("-e", "package="+r.released)
	if after := f.state(); after != before {
		r.t.Errorf("the servers had\n%sand now have\n%s", before, after)
	}
}

func (r *trio) upgrade() {
	r.fleet().play("-e", "package="+file(r.t, theStage.newer, debs[0]))
	for _, m := range r.agents {
		if got := m.packageVersion(); got != newVersion+"-1" {
			r.t.Errorf("%s has the version %s", m.name, got)
		}
	}
}

// shareChat adds the channel of the files to the cluster. They keep their copies, which must double no message.
func (r *trio) shareChat() {
	first := r.agents[0]
	first.do("awa-agent notify add " + first.chatID() + " --all")
	r.takeTestMessages(2)
	for _, m := range r.agents {
		m.awaitChannel(chatURL)
	}
}

// rebootInTurn reboots each server. One takes so long that Icinga would mail about a dead host.
func (r *trio) rebootInTurn() {
	for _, m := range r.agents {
		m.shutDown("reboot")
		if m.name == "web2" {
			r.pass(slowestHostMail)
		}
		m.powerOn()
		m.do(codeOf(r.t, "docs/daily-use.md", "Patch night")[0])
	}
}

// changeKey runs the playbook while Icinga's user checks all the time, which is far more often than Icinga does.
func (r *trio) changeKey() {
	r.icinga.write("/srv/watch", `for agent in web1 web2 web3; do
		said=$(setpriv --reuid nagios --regid nagios --init-groups check_awa -H $agent --exclude printer) ||
			echo "$said" >>/srv/failures
		echo $agent >>/srv/checks
	done`)
	r.icinga.sh("systemd-run --unit=watch sh -c 'while sleep 0.1; do sh /srv/watch; done'")
	before := r.icinga.clusterKeys()
	r.fleet().play("--tags", "rotate")
	r.pass(2 * oneCheck)
	r.icinga.sh("systemctl stop watch")
	failures := r.icinga.lines("/srv/failures")
	if checks := len(r.icinga.lines("/srv/checks")); checks == 0 || len(failures) > 0 {
		r.t.Errorf("%d of %d checks have failed:\n%s", len(failures), checks, strings.Join(failures, "\n"))
	}
	if r.icinga.clusterKeys() == before {
		r.t.Error("the key is the same")
	}
}

// degradeRAID gives web2 a local check that warns for the rest of the story.
func (r *trio) degradeRAID() {
	r.agents[1].configure("checks", map[string]string{"raid": "sh -c 'echo RAID WARNING - 1 disk is missing; exit 1'"})
}

// silenceAsAdvised pastes the command from an alarm, on the server that the alarm names.
func (r *trio) silenceAsAdvised(alarm string) {
	advised := regexp.MustCompile(`(?m)^On (\w+)\b.*(awa-agent node maintain .*)`).FindStringSubmatch(alarm)
	i := slices.IndexFunc(r.agents, func(m *server) bool { return advised != nil && m.name == advised[1] })
	if i < 0 {
		r.t.Fatalf("the alarm advises no silence on any of the servers:\n%s", alarm)
	}
	r.agents[i].do(advised[2])
}

// compareSilence returns an error unless a text says that the RAID check of web2 is silenced.
func compareSilence(text string) error {
	const end = "<end>"
	raid := diagnosis.Silenced{Code: awa.CheckResult{Name: "raid"}.Code(), Node: "web2"}
	sentences := diagnosis.SilenceSentences([]diagnosis.Silenced{raid}, func(time.Time) string { return end })
	if want, _, _ := strings.Cut(sentences[0], end); !strings.Contains(text, want) {
		return fmt.Errorf("got %q, want %q in it", text, want)
	}
	return nil
}

// loseServer changes a setting on all servers. web2 loses power while its agent restarts.
func (r *trio) loseServer() {
	lost, last := r.agents[1], r.agents[2]
	lost.write("/etc/systemd/system/awa-agent.service.d/hang.conf", "[Service]\nExecStartPre=sleep infinity\n")
	lost.sh("systemctl daemon-reload")
	pid := last.property("MainPID")

	f := r.fleet()
	withPackage := "package=" + file(r.t, theStage.newer, debs[0])
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		f.wantRefusal("fatal: [web2]", "-e", withPackage, "-e", `{"awa_settings": {"labels": {"rack": "7"}}}`)
	}()
	r.await(5*time.Minute, func() bool { return lost.property("ActiveState") == "activating" })
	lost.losePower()
	<-ended

	if r.agents[0].settings()["labels"] == nil {
		r.t.Error("the run has not changed the first server")
	}
	if last.property("MainPID") != pid || last.settings()["labels"] != nil {
		r.t.Error("the run has continued after the lost server")
	}
}
