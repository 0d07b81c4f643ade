//go:build system

package monitoring

import (
	"regexp"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
)

// followOneService starts the guide's servers, and follows a section about the one service. The section's objects
// go to write.
func followOneService(t *testing.T, section string, write func(objects string)) rig.Site {
	t.Helper()
	s := rig.NewSite(t, "10.0.0", "web1 web2 db1")
	rig.Write(t, "/etc/hosts", "127.0.0.1 localhost\n10.0.0.1 web1\n10.0.0.2 web2\n10.0.0.3 db1\n")
	rig.OwnFolder(t, nagiosPlugins)
	rig.Install(t, program.Path("check_awa"), nagiosPlugins+"/check_awa", "755")
	rig.Install(t, s["web1"].Key, awa.ClusterKeyFile, "600")
	blocks := rig.Documents(t)["docs/icinga-and-nagios.md"].CodeOf(section)
	write(blocks[0])
	runGuide(t, blocks[1])
	return s
}

// The first of the three agents dies, so the service must ask another.
func TestIcinga_oneService(t *testing.T) {
	if !rig.OwnHost(t, "icinga2") {
		return
	}
	rig.OwnFolder(t, icingaState, icingaCache, "/var/log/icinga2", "/var/spool/icinga2")
	rig.Must(t, "mount", "-t", "tmpfs", "tmpfs", "/run")
	rig.Must(t, "/usr/lib/icinga2/prepare-dirs")
	s := followOneService(t, "The service in Icinga", func(lines string) {
		rig.Write(t, icingaConfD+"hosts.conf", "object Host \"monitor\" {\ncheck_command = \"dummy\"\n"+lines+"}")
	})
	rig.Must(t, "rm", "-f", icingaConfD+"apt.conf", icingaConfD+"services.conf")
	rig.Must(t, "icinga2", "api", "setup", "--cn", icingaName)
	i := runIcinga(t, icingaName)
	i.await([]icingaWant{{kind: "services", name: "monitor!awa", output: "AWA OK - 3 nodes online"}})
	s["web1"].Kill()
	dead := "AWA CRITICAL - " + say.AgentDown.Plugin("web1") + ".*"
	i.await([]icingaWant{{kind: "services", name: "monitor!awa", state: 2, output: dead,
		table: "\n" + rig.StartAdvice("web1") + "(?s:.*)"}})
}

func TestNagios_oneService(t *testing.T) {
	if !rig.OwnHost(t, "nagios4") {
		return
	}
	rig.OwnFolder(t, nagiosState, "/var/log/nagios4")
	s := followOneService(t, "The service in Nagios", func(service string) { writeNagiosObjects(t, service) })
	// runNagios leaves out Debian's file for this host, which has services too.
	writeNagiosObjects(t, "define host {\nuse linux-server\nhost_name localhost\n}\n"+
		rig.FileText(t, nagiosConf+"/conf.d/own.cfg"))
	runNagios(t)
	awaitNagios(t, "localhost", "awa", "0", "AWA OK - 3 nodes online")
	s["web1"].Kill()
	awaitNagios(t, "localhost", "awa", "2", "AWA CRITICAL - "+say.AgentDown.Plugin("web1")+".*", nagiosAdvice("web1"))
}

// The guide says how to keep the host awa-cluster out of a group of all hosts.
func TestNagios_groupOfAllHosts(t *testing.T) {
	if !rig.OwnHost(t, "nagios4") {
		return
	}
	const members = "members *,!awa-cluster"
	rig.WantText(t, rig.FileText(t, "../../docs/icinga-and-nagios.md"), regexp.QuoteMeta(members))
	rig.OwnFolder(t, nagiosState, "/var/log/nagios4")
	rig.Install(t, "../../packaging/nagios/awa-existing-hosts.cfg", nagiosConf+"/conf.d/awa.cfg", "644")
	writeNagiosObjects(t, "define hostgroup {\nhostgroup_name everything\n"+members+"\n}\n")
	rig.Must(t, "nagios4", "-vp", nagiosMain)
	rig.WantText(t, rig.FileText(t, nagiosState+"/objects.precache"), `hostgroup_name\teverything\n.*\n\tmembers\tlocalhost\n`)
}
