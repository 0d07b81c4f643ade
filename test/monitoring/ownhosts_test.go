//go:build system

package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// newIcingaScript prepares awa-hosts for an Icinga that validates, but doesn't run. Its own server is web2.
func newIcingaScript(t *testing.T, file string) hostsScript {
	t.Helper()
	s := rig.NewSite(t, "10.0.0", "web1 web2")
	installIcinga(t, s)
	rig.Must(t, "rm", icingaConf+"/conf.d/are-we-alive-example.conf")
	edit(t, icingaConf+"/constants.conf", `(?m)^.*const NodeName.*$`, `const NodeName = "web2"`)
	return newHostsScript(t, s, "icinga2", file, "")
}

// validateIcinga returns the report of a validation, which must succeed.
func validateIcinga(t *testing.T) string {
	t.Helper()
	return rig.Must(t, "icinga2", "daemon", "--validate")
}

// TestIcinga_missingHosts keeps the generated file valid while the site's own hosts come and go.
func TestIcinga_missingHosts(t *testing.T) {
	if !rig.OwnHost(t, "icinga2") {
		return
	}
	h := newIcingaScript(t, icingaConf+"/conf.d/awa-hosts.conf")
	setHosts := func(names ...string) {
		text := ""
		for _, name := range names {
			text += fmt.Sprintf("object Host %q { import \"generic-host\" }\n", name)
		}
		rig.Write(t, icingaConf+"/conf.d/hosts.conf", text)
	}
	services := func() string {
		validateIcinga(t)
		return rig.Must(t, "icinga2", "object", "list", "--type", "Service", "--name", "*!awa-node")
	}

	rig.WantText(t, h.run(), "installed", "!no service", "exit 0$")
	rig.WantText(t, services(), "'web1!awa-node'", "'web2!awa-node'")
	setHosts() // also deletes the host of Icinga's own server
	rig.WantText(t, services(), "'web1!awa-node'", "!'web2!awa-node'")

	setHosts("web1", "len") // also the name of a method in Icinga
	rig.WantText(t, h.run("--existing=*"), "installed", "no service: 1, such as web2", "exit 0$")
	rig.WantText(t, services(), "'web1!awa-node'", "!'web2!awa-node'")
	setHosts("web2")
	rig.WantText(t, services(), "!'web1!awa-node'", "'web2!awa-node'")

	rig.Write(t, icingaConf+"/conf.d/hosts.conf", hostWithOurCheck)
	rig.WantText(t, services(), "'web2!awa-node'")

	setHosts("web2")
	h.wantRefused("can't validate", "--existing=*", "--service-template=misspelled")
}

// hostWithOurCheck is a host that already gets the service awa-node, as from are-we-alive-host.conf.
const hostWithOurCheck = `
object Host "web2" { check_command = "awa-host" }
if (!path_exists("/etc/icinga2/conf.d/are-we-alive-host.conf")) {
	object CheckCommand "awa-host" { import "dummy" }
	apply Service "awa-node" { check_command = "awa-host"; assign where host.check_command == "awa-host" }
}
`

// twoMasters is the zones.conf of both masters of a zone.
const twoMasters = `
object Endpoint "web1" {}
object Endpoint "web2" {}
object Zone "master" { endpoints = [ "web1", "web2" ] }
`

// TestIcinga_secondMaster checks that awa-hosts never hides the hosts that a master receives from the other one.
func TestIcinga_secondMaster(t *testing.T) {
	if !rig.OwnHost(t, "icinga2") {
		return
	}
	const (
		local    = icingaConf + "/zones.d/master"
		received = icingaState + "/api/zones/master"
		api      = icingaConf + "/features-available/api.conf"
	)
	h := newIcingaScript(t, local+"/awa-hosts.conf")
	rig.Must(t, "icinga2", "api", "setup", "--cn", "web2")
	rig.Must(t, "sh", "-c", "mv "+icingaConf+"/conf.d/are-we-alive-* "+icingaConf)
	edit(t, icingaConf+"/icinga2.conf", `include_recursive "conf.d"`, `include "are-we-alive-*.conf"`)
	rig.Write(t, icingaConf+"/zones.conf", twoMasters)
	wantNothingLeft := func(why string, args ...string) {
		t.Helper()
		rig.WantText(t, h.run(args...), "was not created", why, "exit 1$")
		rig.WantText(t, rig.Must(t, "ls", icingaConf+"/zones.d"), "!master")
	}

	wantNothingLeft("can't validate", "--host-template=misspelled")

	rig.Write(t, api, `object ApiListener "api" { accept_config = true }`)
	wantNothingLeft("config master") // before the first sync

	rig.Write(t, api, `object ApiListener "api" {}`)
	rig.Must(t, "mkdir", "-p", received+"/_etc")
	synced := `object Host "synced" { check_command = "dummy" }`
	testaid.NoError(t, os.WriteFile(received+"/_etc/hosts.conf", []byte(synced), 0o644))
	wantNothingLeft("config master")
	rig.WantText(t, validateIcinga(t), "Instantiated 1 Host")

	// Both masters often accept configuration. Icinga marks the zones whose configuration is its own.
	rig.Write(t, api, `object ApiListener "api" { accept_config = true }`)
	testaid.NoError(t, os.WriteFile(received+"/.authoritative", nil, 0o644))
	rig.WantText(t, h.run(), "installed", "exit 0$")
	rig.WantText(t, validateIcinga(t), "Instantiated 2 Hosts")
}

// TestIcinga_hostInSatelliteZone checks that a service stays with the Icinga that has the generated file.
func TestIcinga_hostInSatelliteZone(t *testing.T) {
	if !rig.OwnHost(t, "icinga2") {
		return
	}
	h := newIcingaScript(t, icingaConf+"/conf.d/awa-hosts.conf")
	rig.Write(t, icingaConf+"/conf.d/hosts.conf", `
object Endpoint "far" {}
object Zone "far" { endpoints = [ "far" ]; parent = ZoneName }
object Host "web1" { import "generic-host"; zone = "far" }
`)
	rig.WantText(t, h.run("--existing=*"), "installed", "exit 0$")
	validateIcinga(t)
	list := exec.Command("icinga2", "object", "list", "--type", "Service", "--name", "web1!awa-node")
	rig.WantText(t, rig.OutputOf(t, list), `\* zone = ""`)
}
