//go:build system

package monitoring

import (
	"testing"

	"are-we-alive/test/support/rig"
)

// masterHosts is the file for the hosts of a master from the node wizard.
const masterHosts = icingaConf + "/zones.d/master/hosts.conf"

// newWizardMaster sets Icinga up as its node wizard does by default, without conf.d. Then it follows the guide for the
// one service and for existing hosts. The caller starts Icinga.
func newWizardMaster(t *testing.T, agents int) *existingSite {
	t.Helper()
	s := newSmallSite(t, agents)
	rig.OwnFolder(t, icingaState, icingaCache, "/var/log/icinga2", "/var/spool/icinga2")
	rig.Must(t, "/usr/lib/icinga2/prepare-dirs")
	rig.Must(t, "icinga2", "node", "setup", "--master", "--disable-confd", "--cn", icingaName)
	rig.Install(t, "/dev/null", masterHosts, "644")
	s.followGuide("Your hosts in Icinga")
	runGuide(t, rig.Documents(t)["docs/icinga-and-nagios.md"].CodeOf("The service in Icinga")[1])
	return s
}

// The host has only a check command, as Director would give it. Director's kickstart reads the commands from the API.
func TestIcinga_masterFromNodeWizard(t *testing.T) {
	if !rig.OwnHost(t, "icinga2", "ping") {
		return
	}
	newWizardMaster(t, 1)
	rig.Write(t, masterHosts, `object Host "web1" {
		check_command = "awa-host"
		address = "10.0.0.1"
		vars = { ping_packets = 1, awa_cluster = true }
	}`)
	rig.WantText(t, validateIcinga(t), "Instantiated 1 Host", "Instantiated 4 Services")
	runIcinga(t, icingaName).await([]icingaWant{
		{kind: "hosts", name: "web1", output: "AWA OK - PING OK(?s:.*)"},
		{kind: "services", name: "web1!awa-node", output: "AWA OK - web1 online(?s:.*)"},
		{kind: "services", name: "web1!awa-cluster", output: "AWA OK - .*"},
		{kind: "services", name: "web1!awa", output: "AWA OK - 1 node online"},
	})
}
