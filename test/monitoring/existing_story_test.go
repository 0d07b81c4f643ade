//go:build system

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"are-we-alive/pkg/conf"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// The servers of a site with existing hosts. The monitoring system runs on the first.
const (
	monitor = iota + 1
	dropsPing
	public // its host has another address than its node
	maintained
	stopped
	dying
	cutOff
	rebooting
	closedPort  // not a voter: a leader with a closed port gets no edits
	shop        // outbound-only; its host has the router's address
	till        // outbound-only; its host has its own address
	switchedOff // a node without an agent
	stranger    // not a node
	childOfDying
	childOfRebooting
	childOfStopped
	publicAddress
	router

	lastAgent  = closedPort
	lastNode   = switchedOff
	lastServer = childOfStopped
)

var parents = map[int]int{childOfDying: dying, childOfRebooting: rebooting, childOfStopped: stopped}

const closeHTTP = "tcp dport 80 reject with tcp reset"

// play checks the guide's table.
func (s *existingSite) play() {
	s.wantMails(2)
	s.playFaults()
	s.playEndOfWork()
	s.playWrongKey()
	s.wantGraphs()
	s.playUndo()
}

func (s *existingSite) maintain(how string, servers ...int) {
	for _, n := range servers {
		s.agents["web1"].MustRun("node maintain " + hostName(n) + " " + how)
	}
}

// onlyMonitor selects the packets of the monitoring system and its agent.
func (s *existingSite) onlyMonitor() []string {
	return []string{"uidrange", fmt.Sprintf("%d-%[1]d", s.nagios.Uid)}
}

func (s *existingSite) playFaults() {
	s.maintain("--for 1h", maintained, switchedOff)
	s.reboot()
	for _, n := range []int{childOfRebooting, switchedOff, stranger, publicAddress, childOfStopped, till} {
		s.route("add", n)
	}
	s.route("add", cutOff, s.onlyMonitor()...)
	s.filter(dropsPing, "icmp type echo-request drop")
	s.filter(maintained, closeHTTP)
	s.filter(closedPort, "tcp dport 25483 drop")
	s.filter(dying, "drop")
	s.filter(childOfDying, "drop")
	s.agents[hostName(dying)].Kill()
	s.agents[hostName(shop)].Kill()
	s.agents[hostName(stopped)].MustTerminate()
	s.filter(stopped, closeHTTP)
	text := s.wantMails(2,
		both(dying, "DOWN"), both(cutOff, "DOWN"), both(public, "DOWN"), both(stranger, "DOWN"),
		both(stopped, "http CRITICAL"), both(childOfStopped, "DOWN"),
		mails{server: stopped, ours: "awa-node CRITICAL"},
		mails{server: closedPort, ours: "awa-node CRITICAL"},
		mails{server: monitor, ours: "awa-node WARNING"}, // its agent's path to cutOff is broken
		mails{server: shop, ours: "DOWN"},
		mails{server: till, twin: "DOWN"},
		mails{server: dropsPing, twin: "DOWN"},
		mails{server: rebooting, twin: "DOWN"},
		mails{server: switchedOff, twin: "DOWN"},
		mails{server: maintained, twin: "http CRITICAL"})
	rig.WantText(s.t, text, "web6 DOWN: AWA CRITICAL - "+say.NoAnswer.Plugin("web6")+", confirmed by",
		`web7 DOWN: .* reach (it|both ends)`, `web13 DOWN: .*ping only, because web13 is not a node`)
	s.reload()
	s.wantMails(3)
}

// playEndOfWork ends the reboot, and two maintenances that leave a problem behind.
func (s *existingSite) playEndOfWork() {
	s.route("del", childOfRebooting)
	s.route("del", rebooting)
	s.agents[hostName(rebooting)].Start()
	s.route("del", cutOff, s.onlyMonitor()...)
	s.route("add", stopped)
	s.maintain("--off", maintained, switchedOff)
	s.wantMails(2,
		both(cutOff, "UP"), both(stopped, "DOWN"),
		mails{server: monitor, ours: "awa-node OK"},
		mails{server: rebooting, twin: "UP"},
		mails{server: switchedOff, ours: "DOWN"},
		mails{server: maintained, ours: "http CRITICAL"})
}

// playWrongKey leaves the hosts to their pings, except for the two that are outbound-only.
func (s *existingSite) playWrongKey() {
	file := conf.UserKeyFile(int(s.nagios.Uid))
	key := rig.FileText(s.t, file)
	rig.Write(s.t, file, rig.FileText(s.t, program.NewKey(s.t)))
	s.route("add", cutOff)
	text := s.wantMails(1, both(cutOff, "DOWN"),
		mails{server: monitor, ours: "awa-cluster UNKNOWN"},
		mails{server: dropsPing, ours: "DOWN"})
	rig.WantText(s.t, text, "UNKNOWN - no agent accepts the key", "ping only, because the agents cannot")
	rig.Write(s.t, file, key)
	s.wantMails(0, mails{server: monitor, ours: "awa-cluster OK"}, mails{server: dropsPing, ours: "UP"})
}

// wantGraphs fails unless each check of a host with our line had rta and pl.
func (s *existingSite) wantGraphs() {
	graphs := rig.Must(s.t, "sh", "-c", "cat "+graphFile+"*") // Icinga rotates the file
	checks := regexp.MustCompile(`(?m)^web.*\n`).FindAllString(graphs, -1)
	if len(checks) < lastServer {
		s.t.Errorf("only %d checks have performance data", len(checks))
	}
	for _, line := range checks {
		rig.WantText(s.t, line, ` rta=\S+;3000[.0]*;5000\S* pl=\d+%;80;100`)
	}
}

// playUndo undoes the set-up during a reboot.
func (s *existingSite) playUndo() {
	s.route("add", childOfRebooting)
	s.reboot()
	s.wantMails(2, mails{server: rebooting, twin: "DOWN"})
	s.removeLine()
	testaid.NoError(s.t, os.Remove(s.file))
	s.reload()
	s.wantMails(0,
		mails{server: rebooting, ours: "DOWN"},
		mails{server: dropsPing, ours: "DOWN"},
		mails{server: till, ours: "DOWN"},
		mails{server: shop, ours: "UP"})
}

// playReleasedFile checks that an old copy of our file mails a death, and keeps a reboot quiet.
func (s *existingSite) playReleasedFile() {
	s.wantMails(2)
	s.reboot()
	s.route("add", dying)
	s.agents[hostName(dying)].Kill()
	s.wantMails(10, both(dying, "DOWN"), mails{server: rebooting, twin: "DOWN"})
}

// useReleasedFile replaces our file by the one that a release has in a directory of packaging.
func (s *existingSite) useReleasedFile(dir string) {
	rig.Write(s.t, s.file, rig.Must(s.t, "git", "show", "c1abc7e2:packaging/"+dir+"/"+filepath.Base(s.file)))
}
