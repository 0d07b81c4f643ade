//go:build system

package monitoring

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// A site has 20 hosts with full names. The first 8 have agents, and the next 7 are nodes without one. The monitoring
// system runs on web1. Each host to which something happens has a twin that keeps its ping.
const (
	existingHosts  = 20
	existingNodes  = 15
	existingAgents = "web1 web2 web3 web4 web5 web6 web7 web8"

	ourDomain  = ".ours.test"
	pingDomain = ".ping.test"

	// minute is how many seconds a minute of the monitoring system takes.
	minute = 6

	mailFile  = "/run/existing/mails" // a line for each mail: HOST[/SERVICE] STATE, a colon, the check's output
	clockFile = "/run/existing/clock" // a byte for each minute
	jobsFile  = "/run/existing/jobs"  // systemd's jobs, from which an agent learns of a reboot
)

// The hosts to which something happens.
const (
	dying      = 6
	cutOff     = 7
	rebooting  = 8
	maintained = 9
	stranger   = 16 // not a node
)

func hasTwin(n int) bool {
	return slices.Contains([]int{dying, cutOff, rebooting, maintained, stranger}, n)
}

// existingSite is a cluster, and a monitoring system that had its hosts first.
type existingSite struct {
	t        *testing.T
	agents   rig.Site
	nagios   *syscall.Credential // the monitoring system's user
	mailRead int                 // bytes of mailFile
}

func hostName(n int) string    { return fmt.Sprint("web", n) }
func hostAddress(n int) string { return fmt.Sprint("10.0.0.", n) }

func newExistingSite(t *testing.T) *existingSite {
	t.Helper()
	for n := 1; n <= existingHosts; n++ {
		rig.Must(t, "ip", "addr", "replace", hostAddress(n)+"/32", "dev", "lo")
	}
	// Rules for single addresses must come before the rule that delivers to lo.
	rig.Must(t, "ip", "rule", "add", "pref", "100", "lookup", "local")
	rig.Must(t, "ip", "rule", "del", "pref", "0")
	rig.Must(t, "ip", "route", "add", "unreachable", "default", "table", "9")
	s := &existingSite{t: t, agents: rig.NewSite(t, "10.0.0", existingAgents)}
	s.nagios = rig.AsUser(t, "nagios", "true").SysProcAttr.Credential
	for n := len(s.agents) + 1; n <= existingNodes; n++ {
		s.agents["web1"].MustRun("node add " + hostName(n) + " " + hostAddress(n) + " --ping")
	}
	rig.OwnFolder(t, nagiosPlugins)
	rig.Install(t, program.Path("check_awa"), nagiosPlugins+"/check_awa", "755")
	rig.Install(t, s.agents["web1"].Key, awa.ClusterKeyFile, "600")
	testaid.NoError(t, os.WriteFile(awa.ConfigFile, []byte(`{"listen": "10.0.0.1"}`), 0o644))
	rig.Must(t, "mount", "-t", "tmpfs", "tmpfs", "/run")
	rig.Must(t, "install", "-D", "-m", "666", "/dev/null", mailFile)
	rig.Must(t, "install", "-m", "666", "/dev/null", clockFile)
	s.serveSSH()
	rebooter := s.agents[hostName(rebooting)]
	rebooter.MustTerminate()
	rebooter.Env = append(rebooter.Env, "AWA_JOBS_FILE="+jobsFile)
	rebooter.Start()
	s.runAsNagios(s.agents["web1"])
	return s
}

// serveSSH accepts connections on port 22 of all hosts.
func (s *existingSite) serveSSH() {
	listener, err := net.Listen("tcp", ":22")
	testaid.NoError(s.t, err)
	s.t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(conn, "SSH-2.0-test\r\n")
			conn.Read(make([]byte, 100)) // the client's greeting
			conn.Close()
		}
	}()
}

// runAsNagios restarts an agent as the monitoring system's user, so that one routing rule cuts off both.
func (s *existingSite) runAsNagios(a *rig.Agent) {
	a.MustTerminate()
	rig.Must(s.t, "chown", "-R", "nagios:", a.Dir)
	const readableCopy = "/run/existing/awa-agent"
	rig.Install(s.t, program.Path("awa-agent"), readableCopy, "755")
	testaid.NoError(s.t, os.Chmod(filepath.Dir(a.Dir), 0o755))
	a.Change = func(cmd *exec.Cmd) {
		cmd.Path = readableCopy
		cmd.SysProcAttr.Credential = s.nagios
		cmd.SysProcAttr.AmbientCaps = []uintptr{unix.CAP_DAC_OVERRIDE, unix.CAP_NET_RAW}
	}
	a.Start()
	a.AwaitOutput("check_awa", fmt.Sprintf("^AWA OK - %d nodes online", existingNodes))
}

// followGuide runs the commands of a section, with the files of the source tree. The caller starts the system.
func (s *existingSite) followGuide(section string) {
	s.t.Helper()
	commands := rig.Documents(s.t)["docs/icinga-and-nagios.md"].CodeOf(section)[0]
	if count := len(strings.Split(strings.TrimSpace(commands), "\n")); count > 3 {
		s.t.Errorf("the set-up takes %d commands, want at most 3", count)
	}
	commands = strings.ReplaceAll(commands, "/usr/share/are-we-alive", "../../packaging")
	bin := filepath.Dir(program.Path("awa-agent"))
	rig.Must(s.t, "sh", "-ec", "PATH="+bin+":$PATH\nsystemctl() { :; }\n"+commands)
}

// route adds or deletes a rule that makes a host unreachable.
func (s *existingSite) route(verb string, n int, selector ...string) {
	rule := []string{"rule", verb, "pref", "10", "to", hostAddress(n), "lookup", "9"}
	rig.Must(s.t, "ip", append(rule, selector...)...)
}

// routeAll adds or deletes the rules for all five events.
func (s *existingSite) routeAll(verb string) {
	for _, n := range []int{dying, rebooting, maintained, stranger} {
		s.route(verb, n)
	}
	s.route(verb, cutOff, "uidrange", fmt.Sprintf("%d-%[1]d", s.nagios.Uid))
}

// pass waits until the monitoring system has run for some of its minutes.
func (s *existingSite) pass(minutes int) {
	end := len(rig.FileText(s.t, clockFile)) + minutes
	testaid.Await(s.t, time.Duration(3*minutes*minute)*time.Second, func() error {
		if now := len(rig.FileText(s.t, clockFile)); now < end {
			return fmt.Errorf("the monitoring system is at minute %d of %d", now, end)
		}
		return nil
	})
}

// racesPing matches the site's own services on hosts that are checked by ping. With Debian's defaults, such a service
// can reach its hard state just before its host does.
var racesPing = regexp.MustCompile(fmt.Sprintf(`(%s|^%s%s)/(ping4|ssh) `, pingDomain, hostName(stranger), ourDomain))

// wantMails waits for the wanted mails and for some more minutes, and fails if any other mail arrives. It returns the
// mails.
func (s *existingSite) wantMails(minutes int, want ...string) (mails string) {
	s.t.Helper()
	subjects := func() (all []string) {
		mails = rig.FileText(s.t, mailFile)[s.mailRead:]
		for line := range strings.Lines(mails) {
			subject, _, _ := strings.Cut(line, ":")
			if !racesPing.MatchString(subject) {
				all = append(all, subject)
			}
		}
		return slices.Sorted(slices.Values(all))
	}
	testaid.Await(s.t, time.Minute, func() error {
		if len(subjects()) < len(want) {
			return fmt.Errorf("the mails are\n%swant %q", mails, want)
		}
		return nil
	})
	s.pass(minutes)
	if !slices.Equal(subjects(), slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("the mails are\n%swant %q", mails, want)
	}
	s.mailRead += len(mails)
	s.t.Logf("mails:\n%s", mails)
	return mails
}

// play checks the guide's table. clusterService is HOST/SERVICE. Except for a release, it ends after the first mails.
func (s *existingSite) play(clusterService string) {
	t := s.t
	web1 := s.agents["web1"]
	rebooter := s.agents[hostName(rebooting)]
	s.wantMails(1)

	web1.MustRun("node maintain " + hostName(maintained) + " --for 1h")
	rig.Write(t, jobsFile, "1 awa-agent.service stop running\n2 reboot.target start waiting\n")
	rebooter.MustTerminate()
	s.routeAll("add")
	s.agents[hostName(dying)].Kill()
	mails := s.wantMails(3,
		"web6.ping.test DOWN", "web6.ours.test DOWN",
		"web7.ping.test DOWN", "web7.ours.test/awa-node WARNING",
		"web8.ping.test DOWN",
		"web9.ping.test DOWN",
		"web16.ping.test DOWN", "web16.ours.test DOWN")
	rig.WantText(t, mails, `web6.ours.test DOWN: AWA CRITICAL - web6 is offline: \w+`,
		`web16.ours.test DOWN: .*ping only, because web16.ours.test is not a node`)
	if !testaid.Release() {
		return
	}

	s.routeAll("del")
	s.agents[hostName(dying)].Start()
	rebooter.Start()
	s.wantMails(2,
		"web6.ping.test UP", "web6.ours.test UP",
		"web7.ping.test UP", "web7.ours.test/awa-node OK",
		"web8.ping.test UP",
		"web9.ping.test UP",
		"web16.ping.test UP", "web16.ours.test UP")

	web1.MustRun("node maintain " + hostName(maintained) + " --off")
	nagiosKey := conf.UserKeyFile(int(s.nagios.Uid))
	key := rig.FileText(t, nagiosKey)
	rig.Write(t, nagiosKey, rig.FileText(t, program.NewKey(t)))
	rig.WantText(t, s.wantMails(1, clusterService+" UNKNOWN"), "no agent accepts the key")
	s.route("add", dying)
	rig.WantText(t, s.wantMails(2, "web6.ping.test DOWN", "web6.ours.test DOWN"), "ping only, because the agents cannot")
	s.route("del", dying)
	rig.Write(t, nagiosKey, key)
	s.wantMails(1, clusterService+" OK", "web6.ping.test UP", "web6.ours.test UP")
}

// icingaExisting has Debian's rules for ping4 and ssh, a shorter minute, and mails that go to a file.
const icingaExisting = `
const MaxConcurrentChecks = 16
template Host "site-host" {
	import "generic-host"
	vars.os = "Linux"
	vars.ping_packets = 1
	vars.notification.mail = { groups = [ "icingaadmins" ] }
}
template Host "our-host" {
	import "site-host"
	import "awa-host"
}
object NotificationCommand "mail-host-notification" {
	command = [ "sh", "-c", "echo \"$$0\" >>` + mailFile + `", "$host.name$ $host.state$: $line$" ]
	vars.line = {{ host.last_check_result.output.split("\n")[0] }}
}
object NotificationCommand "mail-service-notification" {
	command = [ "sh", "-c", "echo \"$$0\" >>` + mailFile + `", "$host.name$/$service.name$ $service.state$: $line$" ]
	vars.line = {{ service.last_check_result.output.split("\n")[0] }}
}
object CheckCommand "clock" { command = [ "sh", "-c", "echo >>` + clockFile + `" ] }
object Host "clock" {
	import "generic-host"
	check_command = "clock"
}
object Host "only-v6" {
	import "our-host"
	address6 = "::1"
}
`

// TestIcinga_existingHosts puts the guide's line into a template of Debian's default configuration.
func TestIcinga_existingHosts(t *testing.T) {
	if !rig.OwnHost(t, "icinga2", "ping") {
		return
	}
	const confD = icingaConf + "/conf.d/"
	s := newExistingSite(t)
	rig.OwnFolder(t, icingaState, icingaCache, "/var/log/icinga2", "/var/spool/icinga2")
	rig.Must(t, "/usr/lib/icinga2/prepare-dirs")
	rig.Must(t, "rm", "-f", confD+"apt.conf", confD+"commands.conf", icingaState+"/icinga2.state")
	hosts := icingaExisting
	for n := 1; n <= existingHosts; n++ {
		const host = "object Host %q {\n\timport %q\n\taddress = %q\n}\n"
		hosts += fmt.Sprintf(host, hostName(n)+ourDomain, "our-host", hostAddress(n))
		if hasTwin(n) {
			hosts += fmt.Sprintf(host, hostName(n)+pingDomain, "site-host", hostAddress(n))
		}
	}
	rig.Write(t, confD+"hosts.conf", hosts)
	edit(t, icingaConf+"/constants.conf", `(?m)^.*const NodeName.*$`, `const NodeName = "web1`+ourDomain+`"`)
	edit(t, confD+"services.conf", `host.name == NodeName`, "false") // they would check the machine of the test
	s.followGuide("Your hosts in Icinga")
	for _, file := range []string{"templates.conf", "awa-existing-hosts.conf"} {
		edit(t, confD+file, `= 1m`, fmt.Sprintf("= %ds", minute))
		edit(t, confD+file, `= 30s`, fmt.Sprintf("= %ds", minute/2))
	}
	edit(t, confD+"awa-existing-hosts.conf", `= 15s`, fmt.Sprintf("= %gs", minute/4.0))
	log, _ := rig.StartServer(t, exec.Command("icinga2", "daemon", "-x", "warning"))
	rig.AwaitText(t, func() string { return rig.FileText(t, clockFile) }, "\n")
	s.play("web1" + ourDomain + "/awa-cluster")
	rig.WantText(t, log.String(), "!critical/", "!Exception")
}

// nagiosExisting has a site's template and services with the timing of Icinga's defaults.
const nagiosExisting = `
define host {
    name                 site-host
    use                  linux-server
    hostgroups           site
    check_interval       1
    max_check_attempts   2
    notification_period  24x7
    register             0
}
define hostgroup {
    hostgroup_name  site
}
define service {
    name                site-service
    use                 generic-service
    hostgroup_name      site
    check_interval      1
    retry_interval      1
    max_check_attempts  4
    register            0
}
define service {
    use                  site-service
    service_description  ping4
    check_command        check-host-alive
}
define service {
    use                  site-service
    service_description  ssh
    check_command        check_ssh
}
define host {
    use                  linux-server
    host_name            clock
    check_command        clock
    check_interval       1
}
define command {
    command_name  clock
    command_line  echo | tee -a ` + clockFile + `
}
define command {
    command_name  notify-host-by-email
    command_line  echo "$HOSTNAME$ $HOSTSTATE$: $HOSTOUTPUT$" >>` + mailFile + `
}
define command {
    command_name  notify-service-by-email
    command_line  echo "$HOSTNAME$/$SERVICEDESC$ $SERVICESTATE$: $SERVICEOUTPUT$" >>` + mailFile + `
}
`

// TestNagios_existingHosts puts the guide's template into each host.
func TestNagios_existingHosts(t *testing.T) {
	if !rig.OwnHost(t, "nagios4", "ping") {
		return
	}
	const main = nagiosConf + "/nagios.cfg"
	s := newExistingSite(t)
	rig.OwnFolder(t, nagiosState, "/var/log/nagios4")
	s.followGuide("Your hosts in Nagios")
	rig.WantText(t, rig.Must(t, "nagios4", "-v", main), "Total Warnings: 0\n") // although no host has the line

	hosts := nagiosExisting
	for n := 1; n <= existingHosts; n++ {
		const host = "define host {\n    use %s\n    host_name %s\n    address %s\n}\n"
		hosts += fmt.Sprintf(host, "are-we-alive-host,site-host", hostName(n)+ourDomain, hostAddress(n))
		if hasTwin(n) {
			hosts += fmt.Sprintf(host, "site-host", hostName(n)+pingDomain, hostAddress(n))
		}
	}
	testaid.NoError(t, os.WriteFile(nagiosConf+"/conf.d/hosts.cfg", []byte(hosts), 0o644))
	edit(t, main, `(?m)^cfg_file=.*/(localhost|commands)\.cfg$`, "")
	for key, value := range map[string]string{
		"interval_length": fmt.Sprint(minute), "cached_host_check_horizon": "1", "cached_service_check_horizon": "1",
		"service_inter_check_delay_method": "0.05", "host_inter_check_delay_method": "0.2",
		"check_for_updates": "0", "use_syslog": "0", "temp_path": nagiosState,
	} {
		edit(t, main, "(?m)^"+key+"=.*$", key+"="+value)
	}
	rig.Must(t, "nagios4", "-v", main)
	rig.Must(t, "install", "-d", "-o", "nagios", "/run/nagios4")
	rig.StartServer(t, rig.AsUser(t, "nagios", "nagios4", main))
	s.play("awa-cluster/awa-cluster")
}
