//go:build system && !only

package faults

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// falseAlarmWithin is how long a false alarm has to show up: a report lasts 20 s, an outage is confirmed after 20 s,
// and each step can wait for a sweep.
const falseAlarmWithin = 50 * time.Second

// noReportCause is the cause of an outbound-only server's death.
const noReportCause = "no_report"

func TestOutbound_editsAndLocalChecks(t *testing.T) {
	t.Parallel()
	b := newBranch(t, 3, 2)
	first, second := b.outbound[0], b.outbound[1]
	b.startAgents()

	b.inside.edit(first, "node", "add", "printer", b.receiver.addr, "--tcp", "80")
	b.inside.awaitVerdict("printer", "online", b.agents...)

	testaid.NoError(t, os.WriteFile(first.brokenFile(), nil, 0o600))
	for _, a := range b.agents {
		testaid.Await(t, noticeWithin, func() error {
			got := b.inside.ask(a)
			namesCheck := strings.Contains(got.Text, first.name) && strings.Contains(got.Text, "disk")
			if got.State != stateCritical || !namesCheck {
				return fmt.Errorf("asked %s: %d, %s", a.name, got.State, got.Text)
			}
			return nil
		})
	}
	if got := b.inside.ask(second).verdictOf(first.name); got != "online" {
		t.Errorf("%s is %s because its check fails", first.name, got)
	}
	b.receiver.awaitTitle(say.Check("disk", awa.CheckCritical).Headline(first.name))
	testaid.NoError(t, os.Remove(first.brokenFile()))
	b.inside.awaitOK()

	b.wantOnlyNamed(first)
	b.wantLeftAlone()
}

func TestOutbound_routerRestartAndRebootAreNoAlarm(t *testing.T) {
	t.Parallel()
	b := newBranch(t, 3, 2)
	rebooted := b.outbound[0]
	b.startAgents()

	outside := b.startPollingOnly(b.ordinary)
	inside := b.inside.startPollingOnly(b.outbound)
	b.restartRouter()
	<-time.After(falseAlarmWithin)
	wantAllOK(t, slices.Concat(outside.soFar(), inside.soFar()))
	if b.dropped("FORWARD") == 0 {
		t.Error("the router has forgotten no connection")
	}

	rebooted.beginReboot()
	over := time.After(falseAlarmWithin)
	b.awaitCause(rebooted, "rebooting", b.except(rebooted))
	<-over
	b.endReboot(rebooted)
	b.inside.awaitOK()

	b.wantOnlyNamed()
	b.wantLeftAlone()
}

func TestOutbound_deaths(t *testing.T) {
	t.Parallel()
	b := newBranch(t, 3, 2)
	silent, killed := b.outbound[0], b.outbound[1]
	b.startAgents()

	silent.powerOff()
	b.awaitCause(silent, noReportCause, b.except(silent))
	b.wantNoReportAlarm(silent)
	killed.kill()
	b.awaitCause(killed, noReportCause, b.ordinary)
	b.wantNoReportAlarm(killed)

	b.boot(killed)
	b.inside.awaitVerdict(killed.name, "online", b.except(silent)...)
	b.wantOnlyNamed(silent, killed)
	b.wantLeftAlone()
}

func TestOutbound_leaderDies(t *testing.T) {
	t.Parallel()
	b := newBranch(t, 3, 2)
	b.startAgents()
	leader := b.named(b.ask(b.n(1)).Leader)
	checks := b.inside.startPollingOnly(b.except(leader))

	leader.powerOff()
	over := time.After(falseAlarmWithin)
	b.receiver.awaitAlarm(leader)
	b.inside.edit(b.outbound[0], "node", "set", b.outbound[1].name, "--label", "site=branch")
	<-over

	for _, a := range b.outbound {
		wantNeverOffline(t, a.name, checks.soFar())
		b.inside.wantVerdict(a.name, "online", b.except(leader)...)
	}
	b.wantOnlyNamed(leader)
	b.wantLeftAlone()
}

// The only agent that gets reports is restarted and rebooted. A real death after that is still told.
func TestOutbound_oneOrdinaryAgent(t *testing.T) {
	t.Parallel()
	b := newBranch(t, 1, 5)
	hub, dead := b.ordinary[0], b.outbound[4]
	for _, a := range b.outbound[:2] {
		a.at = b.router.addr
	}
	b.startAgents()
	checks := b.inside.startPollingOnly(b.agents[:3])

	hub.stopFor("awa-agent.service restart")
	b.boot(hub)
	b.inside.awaitOK()

	hub.beginReboot()
	<-time.After(falseAlarmWithin)
	b.endReboot(hub)
	b.inside.awaitOK()
	b.wantOnlyNamed()

	dead.powerOff()
	b.wantNoReportAlarm(dead)
	for _, a := range b.outbound[:4] {
		wantNeverOffline(t, a.name, checks.soFar())
	}
	b.wantOnlyNamed(dead)
	b.wantLeftAlone()
}

// branchSubnet is the network behind the router, a third one for documentation (RFC 5737).
const branchSubnet = "192.0.2."

// branch is a cluster whose last agents are outbound-only, behind a router that masquerades. All agents notify.
type branch struct {
	*cluster
	inside   *cluster // the same agents, with a monitor behind the router, which reaches all of them
	ordinary []*agent
	outbound []*agent
	router   *host
	receiver *receiver
}

// newBranch prepares the agents, without starting them. The last one is listed by a name, and no name server runs.
func newBranch(t *testing.T, ordinary, outbound int) *branch {
	t.Helper()
	c := newSmallCluster(t, ordinary)
	b := &branch{cluster: c, ordinary: slices.Clone(c.agents)}
	b.addRouter()
	for number := ordinary + 1; number <= ordinary+outbound; number++ {
		h := b.addInnerHost(fmt.Sprintf("h%d", number), number)
		b.outbound = append(b.outbound, c.newAgent(fmt.Sprintf("n%d", number), h, h.addr))
	}
	b.outbound[outbound-1].at = "branch.awa.test"
	c.net.bridge.iptables("-A", "INPUT", "-p", "udp", "--dport", "53", "-j", "REJECT")
	c.agents = append(c.agents, b.outbound...)
	b.inside = new(*c)
	b.inside.monitor = b.addInnerHost("desk", 100)
	for _, a := range b.outbound {
		a.host.iptables("-A", "INPUT", "!", "-i", "lo", "!", "-s", b.inside.monitor.addr,
			"-m", "conntrack", "--ctstate", "NEW", "-j", "DROP")
	}
	for _, a := range c.agents {
		a.setBootID()
	}
	b.receiver = newReceiver(c)
	b.receiver.subscribe(c.agents...)
	return b
}

// addRouter adds the router. It drops in three chains, each with its own counter: PREROUTING has the packets for the
// addresses behind it, INPUT the new connections to its own address, and FORWARD the connections that it has forgotten.
func (b *branch) addRouter() {
	r := b.net.addHost("router", 254)
	r.ip("link", "add", "br0", "address", "02:00:00:00:00:fe", "type", "bridge", "forward_delay", "0")
	r.ip("addr", "add", branchSubnet+"254/24", "dev", "br0")
	r.ip("link", "set", "br0", "up")
	r.sysctl("net/ipv4/ip_forward", "1")
	r.iptables("-t", "nat", "-A", "POSTROUTING", "-o", "eth0", "-j", "MASQUERADE")
	r.iptables("-t", "mangle", "-A", "PREROUTING", "-i", "eth0", "-d", branchSubnet+"0/24", "-j", "DROP")
	r.iptables("-t", "mangle", "-A", "INPUT", "-m", "conntrack", "--ctstate", "NEW", "-j", "DROP")
	r.iptables("-t", "mangle", "-A", "FORWARD", "-m", "conntrack", "--ctstate", "INVALID", "-j", "DROP")
	r.iptables("-P", "INPUT", "DROP")
	r.sysctl("net/netfilter/nf_conntrack_tcp_loose", "0") // otherwise it would pick up forgotten connections
	b.router = r
}

// addInnerHost adds a host behind the router.
func (b *branch) addInnerHost(name string, number int) *host {
	inner := *b.net
	inner.bridge = b.router
	h := inner.addHost(name, number)
	h.addr = branchSubnet + strconv.Itoa(number)
	h.readdress(h.addr)
	b.setRoute(h)
	return h
}

// setRoute sends a host's packets for the other side to the router. A host loses its routes when its link goes down.
func (b *branch) setRoute(h *host) {
	via := b.router.addr
	if h.bridge == b.router {
		via = branchSubnet + "254"
	}
	h.ip("route", "replace", "default", "via", via)
}

// restartRouter takes the router's uplink down and up again, which makes Linux forget the masqueraded connections.
func (b *branch) restartRouter() {
	b.router.linkDown()
	b.router.powerOn()
}

// startAgents starts all agents, and waits until each says OK and the ordinary ones vote.
func (b *branch) startAgents() {
	b.t.Helper()
	b.boot(b.n(1), "--first")
	for _, a := range b.agents[1:] {
		b.boot(a, "--join", b.n(1).host.addr)
	}
	b.inside.awaitVoters(len(b.ordinary), voterMost)
	b.inside.awaitOK()
}

// boot turns a server on if it is off, and starts its agent. An outbound-only one gets the local check "disk".
func (b *branch) boot(a *agent, args ...string) {
	b.t.Helper()
	a.host.powerOn()
	b.setRoute(a.host)
	if slices.Contains(b.outbound, a) {
		const checks = `{"disk": {"args": ["sh", "-c", "test ! -e %s || exit 2"], "interval": "5s", "attempts": 1}}`
		args = append(args, "--outbound-only", "--checks", fmt.Sprintf(checks, a.brokenFile()))
	}
	a.spawn(args...)
}

// brokenFile makes the agent's local check fail while it exists.
func (a *agent) brokenFile() string { return filepath.Join(a.dir, "broken") }

// jobsFile is where the agent looks for systemd's jobs when it is stopped.
func (a *agent) jobsFile() string { return filepath.Join(a.dir, "jobs") }

// setBootID sets the environment of the systemd unit for the agent's next process, with a new boot id.
func (a *agent) setBootID() {
	a.env = []string{"AWA_JOBS_FILE=" + a.jobsFile(), "AWA_BOOT_ID=" + rand.Text()}
}

// stopFor stops the agent as systemd does for a job, which is a unit and an action.
func (a *agent) stopFor(job string) {
	a.c.t.Helper()
	testaid.NoError(a.c.t, os.WriteFile(a.jobsFile(), []byte("1 "+job+" waiting\n"), 0o600))
	a.stop()
}

// beginReboot shuts the server down for a reboot.
func (a *agent) beginReboot() {
	a.c.t.Helper()
	a.stopFor("reboot.target start")
	a.powerOff()
	a.setBootID()
}

// endReboot starts the server again, and waits until the script has been told of a clean reboot.
func (b *branch) endReboot(a *agent) {
	b.t.Helper()
	b.boot(a)
	testaid.Await(b.t, alarmWithin, func() error {
		if e := b.receiver.eventsAbout(a); !slices.ContainsFunc(e, isCleanReboot) {
			return fmt.Errorf("the script got %+v about %s, want a clean reboot", e, a.name)
		}
		return nil
	})
}

// eventsAbout returns the script's events about an agent.
func (r *receiver) eventsAbout(a *agent) (all []messageEvent) {
	for _, m := range r.all() {
		all = append(all, m.events...)
	}
	return slices.DeleteFunc(all, func(e messageEvent) bool { return e.Node != a.name })
}

// isCleanReboot reports whether an event is the note about a reboot that only scripts get.
func isCleanReboot(e messageEvent) bool { return e.Event == "rebooted" && e.Severity == "ok" }

// awaitCause waits until check_awa gives a cause for a node's outage at each of some agents.
func (b *branch) awaitCause(node *agent, cause string, agents []*agent) {
	b.t.Helper()
	hasCause := func(n nodeAnswer) bool { return n.Name == node.name && n.Cause == cause }
	for _, a := range agents {
		testaid.Await(b.t, alarmWithin, func() error {
			if got := b.inside.ask(a); !slices.ContainsFunc(got.Nodes, hasCause) {
				return fmt.Errorf("asked %s: %s, want the cause %s for %s", a.name, got.Text, cause, node.name)
			}
			return nil
		})
	}
}

// wantNoReportAlarm waits for the alarm about a dead outbound-only server, and checks its cause and its delay.
func (b *branch) wantNoReportAlarm(dead *agent) {
	b.t.Helper()
	b.receiver.awaitAlarm(dead)
	died := b.net.truth.down(dead.host)[0].from
	isAbout := func(e messageEvent) bool { return e.Node == dead.name }
	messages := b.receiver.all()
	first := slices.IndexFunc(messages, func(m message) bool { return slices.ContainsFunc(m.events, isAbout) })
	delay := messages[first].arrived.Sub(died)
	cause := b.receiver.eventsAbout(dead)[0].Cause
	b.t.Logf("the death of %s was told after %.1f s", dead.name, delay.Seconds())
	if cause != noReportCause || delay < 0 || delay > testaid.Stretch(alarmWithin) {
		b.t.Errorf("the death of %s was told after %v with the cause %q", dead.name, delay, cause)
	}
}

// wantOnlyNamed checks that all alarms so far are about these agents, and that none came twice.
func (b *branch) wantOnlyNamed(agents ...*agent) {
	b.t.Helper()
	isNamedIn := func(text string) bool {
		return slices.ContainsFunc(agents, func(a *agent) bool { return strings.Contains(text, a.name) })
	}
	told := map[[2]string]bool{}
	for _, m := range b.receiver.all() {
		if m.title != "" && !isNamedIn(m.title) {
			b.t.Errorf("a false alarm: %v", m)
		}
		for _, e := range m.events {
			what := [2]string{e.Node, e.Event}
			if !isCleanReboot(e) && (!isNamedIn(e.Node) || told[what]) {
				b.t.Errorf("a false or repeated alarm: %v", m)
			}
			told[what] = true
		}
	}
}

// wantLeftAlone checks that no agent has looked up or connected to an outbound-only one, and that none of those votes.
func (b *branch) wantLeftAlone() {
	b.t.Helper()
	if n := b.dropped("PREROUTING"); n > 0 {
		b.t.Errorf("%d packets were sent to the addresses behind the router", n)
	}
	if n := b.dropped("INPUT"); n > 0 {
		b.t.Errorf("%d packets tried to open a connection to the router", n)
	}
	if n := b.net.bridge.droppedIn("filter", "INPUT"); n > 0 {
		b.t.Errorf("the name server got %d queries", n)
	}
	voters := b.ask(b.ordinary...).Voters
	for _, a := range b.outbound {
		if n := a.host.droppedIn("filter", "INPUT"); n > 0 {
			b.t.Errorf("%d packets tried to open a connection to %s from behind the router", n, a.name)
		}
		if len(voters) == 0 || slices.Contains(voters, a.name) {
			b.t.Errorf("the voters are %v", voters)
		}
	}
}

// dropped returns how many packets the router has dropped in a chain; see addRouter.
func (b *branch) dropped(chain string) int { return b.router.droppedIn("mangle", chain) }

// droppedIn returns the packet counter of a chain's first rule.
func (h *host) droppedIn(table, chain string) (packets int) {
	h.t.Helper()
	_, err := fmt.Sscan(h.iptables("-t", table, "-L", chain, "1", "-nvx"), &packets)
	testaid.NoError(h.t, err)
	return packets
}
