//go:build system

package monitoring

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// icingaMaster is the configuration that both masters share, without the hosts. A mail names its master and its time.
const icingaMaster = `
const PluginDir = "` + nagiosPlugins + `"
include <itl>
include <plugins>
include "awa-existing-hosts.conf"
object Endpoint "master1" {}
object Endpoint "master2" { host = "127.0.0.2" }
object Zone "master" { endpoints = [ "master1", "master2" ] }
object ApiListener "api" { bind_host = { master1 = "127.0.0.1", master2 = "127.0.0.2" }[NodeName] }
object CheckerComponent "checker" {}
object NotificationComponent "notification" {}
object User "admin" {}
object NotificationCommand "mail" {
	command = [ "sh", "-c", "echo \"$$0\" >>` + mailFile + `", "$host.name$ $host.state$: " + NodeName + " $icinga.timet$" ]
}
template Host "site-host" {
	zone = "master"
	check_command = "hostalive"
	max_check_attempts = 3
	check_interval = 1m
	retry_interval = 30s
	vars.ping_packets = 1
}
apply Notification for (name in host.vars.notifications) to Host {
	command = "mail"
	users = [ "admin" ]
}
object CheckCommand "clock" { command = [ "sh", "-c", "echo >>` + clockFile + `" ] }
object Host "clock" {
	import "site-host"
	check_command = "clock"
}
`

const mastersDir = "/run/existing/masters"

// TestIcinga214_twoMasters checks that two masters of a zone, whose clocks differ a little, notify like one.
func TestIcinga214_twoMasters(t *testing.T) {
	if !ownHostWithIcinga214(t, "icinga2", "openssl") {
		return
	}
	planned := []int{2, 3, 4, 5}
	unplanned := []int{6, 7}
	s := newSmallSite(t, 1)
	s.addDevices(slices.Concat(planned, unplanned)...)
	s.startMasters(slices.Concat(planned, unplanned))
	s.wantMails(60/minute + 1) // for its first 60 s, Icinga ignores when the other master has planned a check

	s.maintain("--for 1h", planned...)
	s.wantMails(2)
	s.routeAll("add", slices.Concat(planned, unplanned))
	text := s.wantMails(3, slices.Concat(mailsOf(planned, "", "DOWN"), mailsOf(unplanned, "DOWN", "DOWN"))...)
	wantNoLaterThanTwins(t, text, unplanned)

	s.routeAll("del", planned)
	s.wantMails(1, mailsOf(planned, "", "UP")...)
	s.maintain("--off", planned...)
	s.wantMails(4) // the hold ends 3 min after the work
	s.routeAll("add", planned)
	text = s.wantMails(2, mailsOf(planned, "DOWN", "DOWN")...)
	wantNoLaterThanTwins(t, text, planned)
	rig.WantText(t, text, `(?m)^web\d DOWN: master1`, `(?m)^web\d DOWN: master2`)
}

// startMasters starts two masters, which have a host with our line and a twin for each server, and waits until they meet.
func (s *existingSite) startMasters(servers []int) {
	t := s.t
	config := icingaMaster
	for _, n := range servers {
		// A hash of an object's name decides which master is in charge of it. With these names, four servers in a row have
		// all combinations of the master that checks and the master that notifies.
		notification := []string{"mail", "email"}[n/2%2]
		host := fmt.Sprintf(`import "site-host"; address = %q; vars.notifications = [ %q ]`, hostAddress(n), notification)
		config += fmt.Sprintf("object Host %q { %s; import \"awa-host\" }\n", hostName(n), host)
		config += fmt.Sprintf("object Host %q { %s }\n", "twin-"+hostName(n), host)
	}
	rig.Write(t, mastersDir+"/icinga2.conf", config)
	rig.Must(t, "cp", "../../packaging/icinga2/awa-existing-hosts.conf", mastersDir)
	shortenMinute(t, mastersDir+"/icinga2.conf")
	shortenMinute(t, mastersDir+"/awa-existing-hosts.conf")
	s.agents["web1"].MustRun("key new-check --for nagios --key-file " + s.agents["web1"].Key)
	newCertificate(t, mastersDir+"/ca", "ca")
	rig.Must(t, "mount", "-t", "tmpfs", "tmpfs", "/dev/shm") // a killed faketime leaves its files there

	debian := inDebian13(t)
	behind := []string{"env", "DONT_FAKE_MONOTONIC=1", "faketime", "-m", "-f", "-0.3"}
	startMaster(t, "master2", slices.Concat(debian, behind))
	log := startMaster(t, "master1", debian)
	rig.AwaitText(t, log.String, "Finished sending replay log for endpoint 'master2'")
}

// startMaster starts a master with its own directories. The words of prefix come before its command.
func startMaster(t *testing.T, name string, prefix []string) *testaid.Log {
	home := mastersDir + "/" + name
	args := slices.Concat(prefix, []string{"icinga2", "daemon", "-c", mastersDir + "/icinga2.conf", "-DNodeName=" + name})
	for _, dir := range []string{"Data", "Cache", "Log", "InitRun", "Spool", "Zones"} {
		rig.Must(t, "mkdir", "-p", home+"/"+dir)
		args = append(args, "-D"+dir+"Dir="+home+"/"+dir)
	}
	certs := home + "/Data/certs/"
	rig.Must(t, "mkdir", "-p", home+"/Data/api/log")
	rig.Install(t, mastersDir+"/ca.crt", certs+"ca.crt", "644")
	newCertificate(t, certs+name, name, "-CA", mastersDir+"/ca.crt", "-CAkey", mastersDir+"/ca.key",
		"-addext", "basicConstraints=CA:FALSE")
	rig.Must(t, "chown", "-R", "nagios:", mastersDir)
	log, _ := rig.StartServer(t, exec.Command(args[0], args[1:]...))
	t.Cleanup(func() { rig.WantText(t, log.String(), "!critical/", "!Exception") })
	rig.AwaitText(t, log.String, "Activated all objects")
	return log
}

// newCertificate writes path.crt and path.key. They last for years, so that Icinga doesn't try to renew them.
func newCertificate(t *testing.T, path, name string, more ...string) {
	args := []string{"req", "-x509", "-newkey", "rsa:2048", "-noenc", "-days", "3000", "-subj", "/CN=" + name,
		"-out", path + ".crt", "-keyout", path + ".key"}
	rig.Must(t, "openssl", append(args, more...)...)
}

func (s *existingSite) routeAll(verb string, servers []int) {
	for _, n := range servers {
		s.route(verb, n)
	}
}

// mailsOf returns the same mails for several servers.
func mailsOf(servers []int, ours, twin string) (all []mails) {
	for _, n := range servers {
		all = append(all, mails{server: n, ours: ours, twin: twin})
	}
	return all
}

// wantNoLaterThanTwins fails if a server's DOWN mail came later than its twin's. Their checks can be an interval apart.
func wantNoLaterThanTwins(t *testing.T, text string, servers []int) {
	t.Helper()
	sent := func(host string) time.Time {
		match := regexp.MustCompile(`(?m)^` + host + ` DOWN: master\d (\d+)$`).FindStringSubmatch(text)
		if match == nil {
			t.Fatalf("no mail about %s has a time:\n%s", host, text)
		}
		seconds, err := strconv.ParseInt(match[1], 10, 64)
		testaid.NoError(t, err)
		return time.Unix(seconds, 0)
	}
	most := minute*time.Second + testaid.Stretch(2*time.Second)
	for _, n := range servers {
		if late := sent(hostName(n)).Sub(sent("twin-" + hostName(n))); late > most {
			t.Errorf("%s was mailed %v after its twin, want at most %v", hostName(n), late, most)
		}
	}
}
