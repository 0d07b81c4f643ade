//go:build system

package monitoring

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

const (
	// minute is how many seconds a minute of the monitoring system takes.
	minute = 6

	mailFile  = "/run/existing/mails" // a line for each mail: HOST [SERVICE] STATE, a colon, the check's output
	clockFile = "/run/existing/clock" // a byte for each minute
	jobsFile  = "/run/existing/jobs"  // systemd's jobs, from which an agent learns of a reboot
)

// existingHost is a host of the monitoring system.
type existingHost struct {
	name, address, parent string
	isOurs                bool // it has our line
	hasServices           bool // ssh and http
	isNotHeld             bool // the hold is turned off
}

// existingHosts returns a host with our line for each server, and a twin that keeps its ping.
func existingHosts() (all []existingHost) {
	for n := 1; n <= lastServer; n++ {
		for _, prefix := range []string{"", "twin-"} {
			h := existingHost{name: prefix + fullName(n), address: hostAddress(n), isOurs: prefix == "", hasServices: true}
			if parent, ok := parents[n]; ok {
				h.parent = prefix + fullName(parent)
			}
			switch n {
			case public:
				h.name = prefix + hostName(n)
				h.address = hostAddress(publicAddress)
			case shop:
				h.address = hostAddress(router)
				h.hasServices = false
			case till:
				h.hasServices = false
			case notHeld:
				h.isNotHeld = true
			}
			all = append(all, h)
		}
	}
	return all
}

// existingSite is a cluster, and a monitoring system that had its hosts first.
type existingSite struct {
	t        *testing.T
	agents   rig.Site
	nagios   *syscall.Credential // the monitoring system's user
	mailRead int                 // bytes of mailFile
	asked    []string            // the addresses of the agents that check_awa asks

	file       string // our file in the monitoring system
	checksIPv6 bool   // the hosts of dualStack are pinged at dualStackIPv6
	reload     func()
	removeLine func() // from all hosts
}

func hostName(n int) string    { return fmt.Sprint("web", n) }
func fullName(n int) string    { return hostName(n) + ".site.test" }
func hostAddress(n int) string { return fmt.Sprint("10.0.0.", n) }

// newExistingSite starts the cluster of the story.
func newExistingSite(t *testing.T) *existingSite {
	t.Helper()
	s := newSmallSite(t, lastAgent)
	rig.Must(t, "nft", "add table ip site; add chain ip site in { type filter hook input priority 0; }")
	s.addDevices(switchedOff, notHeld)
	for _, n := range []int{shop, till} {
		a := rig.NewAgent(t, hostName(n), "--join=10.0.0.1", "--key-file", s.agents["web1"].Key, "--outbound-only",
			"--my-host", hostAddress(n), "--watch", "1s")
		a.Start()
		s.agents[a.Name] = a
	}
	s.serve(":22")
	s.serve(":80")
	rebooter := s.agents[hostName(rebooting)]
	rebooter.MustTerminate()
	rebooter.Env = append(rebooter.Env, "AWA_JOBS_FILE="+jobsFile)
	rebooter.Start()
	s.runAsNagios(s.agents["web1"])
	return s
}

// newSmallSite starts agents on the first servers, and installs check_awa, which asks the local agent.
func newSmallSite(t *testing.T, agents int) *existingSite {
	t.Helper()
	for n := 1; n <= router; n++ {
		rig.Must(t, "ip", "addr", "replace", hostAddress(n)+"/32", "dev", "lo")
	}
	// Rules for single addresses must come before the rule that delivers to lo.
	rig.Must(t, "ip", "rule", "add", "pref", "100", "lookup", "local")
	rig.Must(t, "ip", "rule", "del", "pref", "0")
	rig.Must(t, "ip", "route", "add", "unreachable", "default", "table", "9")
	var names string
	for n := 1; n <= agents; n++ {
		names += " " + hostName(n)
	}
	s := &existingSite{t: t, agents: rig.NewSite(t, "10.0.0", names, "--watch", "1s"), asked: []string{hostAddress(monitor)}}
	s.nagios = rig.AsUser(t, "nagios", "true").SysProcAttr.Credential
	rig.OwnFolder(t, nagiosPlugins)
	rig.Install(t, program.Path("check_awa"), nagiosPlugins+"/check_awa", "755")
	rig.Install(t, s.agents["web1"].Key, awa.ClusterKeyFile, "600")
	testaid.NoError(t, os.WriteFile(awa.ConfigFile, []byte(`{"listen": "10.0.0.1"}`), 0o644))
	rig.Must(t, "mount", "-t", "tmpfs", "tmpfs", "/run")
	rig.Must(t, "install", "-D", "-m", "666", "/dev/null", mailFile)
	rig.Must(t, "install", "-m", "666", "/dev/null", clockFile)
	rig.Must(t, "chown", "nagios", filepath.Dir(mailFile))
	return s
}

// addDevices adds servers as nodes without an agent.
func (s *existingSite) addDevices(servers ...int) {
	for _, n := range servers {
		s.agents["web1"].MustRun("node add " + hostName(n) + " " + hostAddress(n) + " --ping")
	}
}

// askRemoteAgents names three agents of other servers in check.json, as the guide advises. The story stops the first.
func (s *existingSite) askRemoteAgents() {
	s.asked = []string{hostAddress(stopped), hostAddress(public), hostAddress(dropsPing)}
	text := `{"agents": ["` + strings.Join(s.asked, `", "`) + `"]}`
	testaid.NoError(s.t, os.WriteFile("/etc/are-we-alive/check.json", []byte(text), 0o644))
}

// serve accepts connections on a port of all hosts.
func (s *existingSite) serve(port string) {
	listener, err := net.Listen("tcp", port)
	testaid.NoError(s.t, err)
	s.t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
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
	a.AwaitOutput("check_awa", fmt.Sprintf("^AWA OK - %d nodes online", lastNode))
}

// followGuide runs the commands of a section, with the files of the source tree. The caller starts the system.
func (s *existingSite) followGuide(section string) {
	s.t.Helper()
	commands := rig.Documents(s.t)["docs/icinga-and-nagios.md"].CodeOf(section)[0]
	if count := len(strings.Split(strings.TrimSpace(commands), "\n")); count > 3 {
		s.t.Errorf("the set-up takes %d commands, want at most 3", count)
	}
	runGuide(s.t, commands)
}

// runGuide runs commands of the guide, except for systemctl, with a hardened server's umask.
func runGuide(t *testing.T, commands string) {
	t.Helper()
	commands = strings.ReplaceAll(commands, "/usr/share/are-we-alive", "../../packaging")
	bin := filepath.Dir(program.Path("awa-agent"))
	rig.Must(t, "sh", "-ec", "umask 077\nPATH="+bin+":$PATH\nsystemctl() { :; }\n"+commands)
}

// route adds or deletes a rule that makes a host unreachable.
func (s *existingSite) route(verb string, n int, selector ...string) {
	rule := []string{"rule", verb, "pref", "10", "to", hostAddress(n), "lookup", "9"}
	rig.Must(s.t, "ip", append(rule, selector...)...)
}

// filter adds a firewall rule to a host.
func (s *existingSite) filter(n int, rule string) {
	rig.Must(s.t, "nft", "add rule ip site in ip daddr "+hostAddress(n)+" "+rule)
}

// reboot stops the agent as systemd does before a reboot, and takes the server off the network.
func (s *existingSite) reboot() {
	rig.Write(s.t, jobsFile, "1 awa-agent.service stop running\n2 reboot.target start waiting\n")
	s.agents[hostName(rebooting)].MustTerminate()
	s.route("add", rebooting)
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

// mails are the subjects that an event causes with our line and for the twin, such as "DOWN" or "http CRITICAL".
type mails struct {
	server     int
	ours, twin string
	// isChance is set for a service's problem that need not be mailed. If it is, its recovery must follow.
	isChance bool
}

// subjects returns the subjects with their hosts.
func (m mails) subjects() (all []string) {
	if m.ours != "" {
		all = append(all, hostName(m.server)+" "+m.ours)
	}
	if m.twin != "" {
		all = append(all, "twin-"+hostName(m.server)+" "+m.twin)
	}
	return all
}

// both returns the mail of an event for which our line makes no difference.
func both(server int, subject string) mails {
	return mails{server: server, ours: subject, twin: subject}
}

// wantMails waits for the wanted mails and for some more minutes, and fails if any other mail arrives. It returns the
// mails, with short host names.
func (s *existingSite) wantMails(minutes int, events ...mails) (text string) {
	s.t.Helper()
	var want, byChance []string
	for _, m := range events {
		if m.isChance {
			byChance = append(byChance, m.subjects()...)
		} else {
			want = append(want, m.subjects()...)
		}
	}
	// In Nagios, awa-cluster has a host of its own.
	shorten := strings.NewReplacer(".site.test", "", "awa-cluster awa-cluster", "web1 awa-cluster")
	begin := s.mailRead
	subjects := func() (all []string) {
		text = rig.FileText(s.t, mailFile)
		s.mailRead = len(text)
		text = shorten.Replace(text[begin:])
		for line := range strings.Lines(text) {
			subject, _, _ := strings.Cut(line, ":")
			all = append(all, subject)
		}
		return slices.Sorted(slices.Values(all))
	}
	hasAll := func() error {
		got := subjects()
		for _, subject := range want {
			if !slices.Contains(got, subject) {
				return fmt.Errorf("the mails are\n%swant also %q", text, subject)
			}
		}
		return nil
	}
	testaid.Await(s.t, 15*minute*time.Second, hasAll)
	s.pass(minutes)
	for _, problem := range byChance {
		if slices.Contains(subjects(), problem) {
			service := problem[:strings.LastIndex(problem, " ")]
			want = append(want, problem, service+" OK")
			testaid.Await(s.t, 15*minute*time.Second, hasAll)
		}
	}
	if !slices.Equal(subjects(), slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("the mails are\n%swant %q", text, want)
	}
	s.t.Logf("mails:\n%s", text)
	return text
}
