//go:build system

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// The directories of Debian's Nagios Core.
const (
	nagiosConf    = "/etc/nagios4"
	nagiosState   = "/var/lib/nagios4"
	nagiosPlugins = "/usr/lib/nagios/plugins"
	nagiosMail    = nagiosState + "/mail" // the notifications sent to contacts
)

// TestNagios monitors the cluster of example.cfg with Nagios Core and the unmodified files in
// packaging/nagios.
func TestNagios(t *testing.T) {
	if !rig.OwnHost(t, "nagios4") {
		return
	}
	s := rig.NewSite(t, "10.0.0", "web1 web2 db1")
	installPlugin(t, s)
	startNagios(t, "", "templates.cfg", "example.cfg")

	const noTable = `\tlong_plugin_output=\n`
	up := func(hosts ...string) {
		for _, host := range hosts {
			awaitNagios(t, host, "", "0", `AWA OK - .*`+host+`.*`, `\tlong_plugin_output=Name `, nagiosValues(1, 0, ";0", 0, false))
		}
	}
	well := func() {
		awaitNagios(t, "web-cluster", "Nodes", "0", `AWA OK - 3 nodes online`, nagiosValues(3, 0, ";0", 0, true), noTable)
		awaitNagios(t, "web-cluster", "Web servers", "0", `AWA OK - 2 nodes online`, noTable, nagiosValues(2, 0, "0;1", 0, true))
		up("web1", "web2", "db1")
	}
	well()

	s["web2"].Kill()
	why := say.AgentDown.Why()
	offline := say.Offline("web2") + ": " + why
	critical := `AWA CRITICAL - ` + offline + ` \(2 of 3 online\)`
	awaitNagios(t, "web-cluster", "Nodes", "2", critical, nagiosValues(2, 1, ";0", 2, true),
		nagiosLongOutput(problems("web2", "10.0.0.2:25483")))
	awaitNagios(t, "web-cluster", "Web servers", "1", `AWA WARNING - `+offline+` \(1 of 2 online\)`, nagiosAdvice("web2"),
		nagiosValues(1, 1, "0;1", 1, true))
	awaitNagios(t, "web2", "", "1", `AWA CRITICAL - `+offline, nagiosAdvice("web2"), nagiosValues(0, 1, ";0", 2, false))
	up("web1", "db1")
	awaitNagiosMail(t, "PROBLEM", "CRITICAL", critical)

	s["web2"].Start()
	well()
	awaitNagiosMail(t, "RECOVERY", "OK", `AWA OK - 3 nodes online`)
}

// nagiosLongOutput returns the pattern for a long output in status.dat, which has \n for a line break.
func nagiosLongOutput(pattern string) string {
	return `\tlong_plugin_output=` + strings.ReplaceAll(pattern, "\n", `\\n`)
}

// nagiosAdvice returns the pattern for a long output that starts with the advice for a stopped agent.
func nagiosAdvice(name string) string {
	return nagiosLongOutput(rig.StartAdvice(name))
}

// nagiosValues returns the pattern for all perfdata, in the form of the plugin guidelines; limits are warning;critical.
func nagiosValues(online, offline int, limits string, state int, isFixed bool) string {
	measured := ` behind=\d+;;;0 rtt_max=0\.\d+s;;;0 skew_max=0\.\d+s;5;;0`
	if online == 0 { // offline nodes have no measurements
		measured = ""
	}
	rare, loss := "", `(?: loss_max=\S+)?`
	if isFixed {
		rare, loss = `stopped=0;;;0;\d unjudged=0;;;0;\d `, ` loss_max=\S+`
	}
	return fmt.Sprintf(`\tperformance_data=online=%d;;;0;%d offline=%d;%s;0;%[2]d unreachable=0;0;;0;%[2]d %[7]s`+
		`mismatch=0;%[4]s;0;%[2]d maintenance=0;;;0 health=0;;;0%[5]s time=\d\.\d+s;;;0 state=%d;;;0;3%[8]s\n`,
		online, online+offline, offline, limits, measured, state, rare, loss)
}

// awaitNagios waits until status.dat shows a service in a hard state, with the given output and patterns. An empty
// service selects the host, whose states are 0 (UP) and 1 (DOWN).
func awaitNagios(t *testing.T, host, service, state, output string, patterns ...string) {
	t.Helper()
	head := "hoststatus {\n\thost_name=" + host + "\n"
	if service != "" {
		head = "servicestatus {\n\thost_name=" + host + "\n\tservice_description=" + service + "\n"
	}
	rig.AwaitText(t, func() string {
		text, _ := os.ReadFile(nagiosState + "/status.dat") // missing at first
		_, rest, _ := strings.Cut(string(text), head)
		block, _, _ := strings.Cut(rest, "\n\n")
		return block
	}, append(patterns, `\tstate_type=1\n`, `\tcurrent_state=`+state+`\n`, `\tplugin_output=`+output+`\n`)...)
}

// awaitNagiosMail waits for a notification about the Nodes service. Nagios strips shell
// metacharacters from the text, and must find none to strip.
func awaitNagiosMail(t *testing.T, kind, state, output string) {
	t.Helper()
	rig.AwaitText(t, func() string {
		text, _ := os.ReadFile(nagiosMail) // missing at first
		return string(text)
	}, `Notification Type: `+kind+`\n\nService: Nodes\nHost: web-cluster\nAddress: 127\.0\.0\.1\nState: `+state+
		`\n\nDate/Time: .*\n\nAdditional Info:\n\n`+output+`\n`)
}

// startNagios starts Debian's Nagios Core as the nagios user, with the shipped commands, the test's objects and the
// named shipped object files. Unlike Debian's configuration, it counts intervals in seconds, writes mail to a file, and
// omits the example host.
func startNagios(t *testing.T, own string, objects ...string) (pid int) {
	t.Helper()
	rig.OwnFolder(t, nagiosState, "/var/log/nagios4")
	rig.Install(t, "../../packaging/nagios/commands.cfg", "/etc/nagios-plugins/config/are-we-alive.cfg", "644")
	for _, name := range objects {
		rig.Install(t, filepath.Join("../../packaging/nagios", name), filepath.Join(nagiosConf, "conf.d", name), "644")
	}
	writeNagiosObjects(t, own)
	return runNagios(t)
}

func writeNagiosObjects(t *testing.T, objects string) {
	t.Helper()
	testaid.NoError(t, os.WriteFile(filepath.Join(nagiosConf, "conf.d/own.cfg"), []byte(objects), 0o644))
}

// runNagios starts Nagios with the objects in conf.d.
func runNagios(t *testing.T) (pid int) {
	t.Helper()
	edit(t, filepath.Join(nagiosConf, "objects/commands.cfg"), `\| /usr/bin/mail .*`, ">> "+nagiosMail)
	main := filepath.Join(nagiosConf, "nagios.cfg")
	edit(t, main, `(?m)^cfg_file=.*/localhost\.cfg$`, "")
	for key, value := range map[string]string{
		"interval_length": "1", "status_update_interval": "1", "check_result_reaper_frequency": "1",
		"service_inter_check_delay_method": "n", "host_inter_check_delay_method": "n",
		"check_for_updates": "0", "use_syslog": "0", "temp_path": nagiosState,
		"cached_host_check_horizon": "0", // 15 s by default, during which Nagios skips the checks of a host
	} {
		edit(t, main, "(?m)^"+key+"=.*$", key+"="+value)
	}
	rig.WantText(t, rig.Must(t, "nagios4", "-v", main), "Total Warnings: 0\n", "Total Errors:   0\n")
	cmd := rig.AsUser(t, "nagios", "nagios4", main)
	rig.StartServer(t, cmd)
	return cmd.Process.Pid
}

// edit replaces the matches of a regular expression in a file. There must be a match.
func edit(t *testing.T, path, what, with string) {
	t.Helper()
	text := rig.FileText(t, path)
	rig.WantText(t, text, what)
	rig.Write(t, path, regexp.MustCompile(what).ReplaceAllLiteralString(text, with))
}

func matches(whole, text string) bool {
	return regexp.MustCompile(`\A(?:` + whole + `)\z`).MatchString(text)
}

// installPlugin installs check_awa in Debian's plugin directory, and the site's check key for the nagios user.
func installPlugin(t *testing.T, s rig.Site) {
	t.Helper()
	rig.OwnFolder(t, nagiosPlugins)
	rig.Install(t, program.Path("check_awa"), nagiosPlugins+"/check_awa", "755")
	s["web1"].MustRun("key new-check " + awa.CheckKeyFile)
	rig.Must(t, "chown", "nagios:", awa.CheckKeyFile)
}
