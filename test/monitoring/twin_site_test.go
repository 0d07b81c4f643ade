//go:build system

package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

const (
	// twinMonitor is the server that runs Telegraf and Prometheus. It is the test's own host, which also has the bridge.
	twinMonitor = "web1"
	// twinDevice has no agent.
	twinDevice = "ups"
)

// twinHosts are the nodes, in the order of their addresses. The shipped job scrapes the first three.
var twinHosts = []string{twinMonitor, "web2", "db1", "far1", twinDevice}

// twinSite is a network with agents at default settings, which are recorded by our outputs and by what they replace.
type twinSite struct {
	t      *testing.T
	agents rig.Site
	db     influxDB
}

func newTwinSite(t *testing.T, telegraf string) *twinSite {
	s := &twinSite{t: t, agents: rig.Site{}}
	s.addHosts()
	s.startAgents()
	s.startPrometheus()
	s.startTelegraf(telegraf)
	return s
}

// twinAddress returns a host's address in a documentation network (RFC 5737).
func twinAddress(host string) string {
	return fmt.Sprint("198.51.100.", slices.Index(twinHosts, host)+1)
}

// ip runs ip on the monitor.
func (s *twinSite) ip(args string) { rig.Must(s.t, "ip", strings.Fields(args)...) }

// commandOn returns the words that run a command on a host.
func commandOn(host string, command ...string) []string {
	if host == twinMonitor {
		return command
	}
	return append([]string{"ip", "netns", "exec", host}, command...)
}

func (s *twinSite) addHosts() {
	testaid.NoError(s.t, syscall.Mount("tmpfs", "/run", "tmpfs", 0, "")) // for the names of the namespaces
	s.ip("link add br0 address 02:00:00:00:00:01 up type bridge forward_delay 0")
	s.ip("addr add " + twinAddress(twinMonitor) + "/24 dev br0")
	names := "127.0.0.1 localhost\n"
	for _, host := range twinHosts {
		names += twinAddress(host) + " " + host + "\n"
		if host == twinMonitor {
			continue
		}
		s.ip("netns add " + host)
		s.ip("link add " + host + " up master br0 type veth peer name eth0 netns " + host)
		s.ip("-n " + host + " addr add " + twinAddress(host) + "/24 dev eth0")
		s.ip("-n " + host + " link set eth0 up")
		s.ip("-n " + host + " link set lo up")
	}
	rig.Write(s.t, "/etc/hosts", names)
}

func (s *twinSite) startAgents() {
	key, how := program.NewKey(s.t), "--first"
	for _, host := range twinHosts[:len(twinHosts)-1] {
		at := twinAddress(host)
		a := rig.NewAgent(s.t, host, how, "--key-file", key, "--my-host", at, "--listen", at, "--web", at,
			"--watch", awa.DefaultWatch.String(), "--label", "team="+strings.TrimRight(host, "12"))
		a.Change = func(cmd *exec.Cmd) {
			cmd.Args = commandOn(host, cmd.Args...)
			cmd.Path, cmd.Err = exec.LookPath(cmd.Args[0])
		}
		s.agents[host], a.Key, how = a, key, "--join="+twinAddress(twinMonitor)
		a.Start()
		a.AwaitLogLine("registered")
	}
	monitor := s.agents[twinMonitor]
	monitor.MustRun("node add " + twinDevice + " " + twinAddress(twinDevice) + " --ping")
	monitor.AwaitOutput("check_awa -v", fmt.Sprintf("^AWA OK - %d nodes", len(twinHosts)), `leader \S+ · 3 voter`)
}

// startPrometheus starts Prometheus with the shipped job and rules, and a job that has blackbox_exporter ping each host.
func (s *twinSite) startPrometheus() {
	rig.Write(s.t, "/etc/blackbox.yml", "modules: {icmp: {prober: icmp, timeout: 800ms, icmp: {preferred_ip_protocol: ip4}}}")
	rig.StartServer(s.t, exec.Command("prometheus-blackbox-exporter", "--config.file=/etc/blackbox.yml"))
	rig.Install(s.t, filepath.Join(promFiles, "are-we-alive.rules.yml"), "/etc/rules.yml", "644")
	rig.Write(s.t, "/etc/prometheus.yml", "global: {scrape_interval: 2s, evaluation_interval: 2s}\nrule_files: [rules.yml]\n"+
		rig.FileText(s.t, filepath.Join(promFiles, "are-we-alive.yml"))+`
  - job_name: blackbox
    metrics_path: /probe
    params: {module: [icmp]}
    static_configs: [{targets: [`+strings.Join(twinHosts, ", ")+`]}]
    relabel_configs:
      - {source_labels: [__address__], target_label: __param_target}
      - {source_labels: [__address__], target_label: node}
      - {target_label: __address__, replacement: "127.0.0.1:9115"}
`)
	rig.StartServer(s.t, exec.Command("prometheus", "--config.file=/etc/prometheus.yml", "--storage.tsdb.path="+s.t.TempDir()))
}

// startTelegraf starts InfluxDB, and Telegraf with the shipped file and a ping input. It asks only its own server's agent.
func (s *twinSite) startTelegraf(bin string) {
	s.db = startInfluxDB(s.t)
	rig.Write(s.t, "/etc/telegraf.conf", `
[agent]
  flush_interval = "1s"
[[outputs.influxdb]]
  urls = ["`+s.db.address+`"]
[[inputs.ping]]
  urls = ["`+strings.Join(twinHosts, `", "`)+`"]
  method = "native"
  count = 10
  ping_interval = 0.2
  deadline = 3
`)
	monitor := s.agents[twinMonitor]
	key := monitor.Key + ".check"
	rig.Must(s.t, program.Path("awa-agent"), "key", "new-check", "--key-file", monitor.Key, key)
	cmd := exec.Command(bin, "--config", "/etc/telegraf.conf", "--config", "../../packaging/telegraf/check_awa-influx.conf")
	cmd.Env = program.Environment("PATH="+os.Getenv(program.EnvBin), "AWA_AGENTS="+monitor.Addr(), "AWA_CHECK_KEY="+key)
	rig.StartServer(s.t, cmd)
}

// drop has a host silently drop the packets from the network that match an nftables expression, until undo is called.
func (s *twinSite) drop(host, match string) (undo func()) {
	nft := func(script string) {
		command := commandOn(host, "nft", script)
		rig.Must(s.t, command[0], command[1:]...)
	}
	nft("add table ip fault; add chain ip fault in { type filter hook input priority 0; }; " +
		"add rule ip fault in iifname != lo " + match + " drop")
	return func() { nft("delete table ip fault") }
}

// delay delays everything that a host sends until undo is called. It calls by for each frame.
// It relays the frames, because many kernels lack netem.
func (s *twinSite) delay(host string, by func() time.Duration) (undo func()) {
	s.ip("link add slow0 up type veth peer name slow1")
	s.ip("link set slow1 master br0 up")
	near, err := rig.Tap(host)
	testaid.NoError(s.t, err)
	far, err := rig.Tap("slow0")
	testaid.NoError(s.t, err)
	s.ip("link set " + host + " nomaster")
	var relays sync.WaitGroup
	relays.Go(func() { rig.ForwardFrames(far, near, 0) })
	relays.Go(func() { rig.ForwardFramesUnevenly(near, far, by) })
	return func() {
		near.Close()
		far.Close()
		relays.Wait()
		s.ip("link del slow0")
		s.ip("link set " + host + " master br0")
	}
}
