package report_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/report"
)

func TestRows_order(t *testing.T) {
	st := cluster(7).with(refusing, 1, 3).with(maintained, 3).with(unreachable(1), 6).with(skewed(9000, 1), 2)
	for i, name := range strings.Fields("web10 Web2 db a1b2 a1b10 web02 web1") {
		st.Nodes[i].Node.Name = name
	}
	st.Nodes[1].RTT, st.Nodes[2].Since = time.Second, now
	names := func(o report.Options) string {
		return strings.ReplaceAll(written(t, "names", judge(t, st, ""), o), "\n", " ")
	}
	for name, want := range map[string]string{
		"problems": "web10 web02 Web2 db a1b2 a1b10 web1 ",
		"name":     "a1b2 a1b10 db web1 Web2 web02 web10 ",
		"rtt":      "Web2 web1 a1b10 a1b2 db web02 web10 ",
		"since":    "db web02 web10 a1b2 a1b10 web1 Web2 ",
	} {
		order, err := report.ParseOrder(name)
		testaid.NoError(t, err)
		matches(t, names(report.Options{Order: order}), want)
	}
	matches(t, names(report.Options{Problems: true}), "web10 web02 Web2 ")
}

func TestRows_rtt(t *testing.T) {
	for micros, want := range map[time.Duration]string{9949: "9.9 ms", 9950: "10 ms", 999499: "999 ms", 999500: "1.0 s"} {
		matches(t, judge(t, web(1).with(rtt(micros*time.Microsecond), 1), "").Rows(report.Order{}, false)[0].RTT, want)
	}
}

func TestRows_why(t *testing.T) {
	load := both(checked("disk", "ok", "fine"), checked("load", "warning", "9"))
	for _, c := range []struct {
		st             status
		settings, want string
	}{
		{web(1).with(skewed(1010, 10), 1), "", "OK Online: clock 1.01 s ahead of web1"},
		{web(1).with(skewed(1009, 10), 1), "", "OK Online: "},
		{web(1).ailing("web1", awa.SetAside), "", "OK Online: SET_ASIDE"},
		{web(2).ailing("web1", awa.ClockSkew).ailing("web2", awa.SetAside), "", "OK Online: "},
		{web(1).ailing("web1", awa.ClockSkew), "health=CLOCK_SKEW=critical", "CRITICAL Online: CLOCK_SKEW"},
		{web(3).from(1, 3, load), "", "WARNING Online: load 9"},
		{web(4).from(1, 4, load), "", "WARNING Online: load warning"},
		{web(1).with(unreachable(0, "n3"), 1), "", "WARNING Unreachable: n3 reaches it"},
		{web(1).with(is(awa.Unjudged), 1), "", "UNKNOWN Not asked: "},
		{web(1).with(stopped(awa.StopShutdown, 0), 1), "stopped-state=ok", "OK Stopped: agent stopped for a shutdown"},
	} {
		row := judge(t, c.st, c.settings).Rows(report.Order{}, false)[0]
		matches(t, fmt.Sprintf("%s %s: %s", row.State, row.Status, row.Why), c.want)
	}
}

func TestAdvice(t *testing.T) {
	for _, c := range []struct {
		happens func(*node)
		want    string
	}{
		{refusing, "run journalctl -u awa-agent"},
		{silent, "check its power and network, and whether a firewall blocks port 25483"},
		{noRoute, "check its power"},
		{both(is(awa.Offline), func(n *node) { n.Told = 2 }), "check its power"},
		{is(awa.Unjudged), "n1 cannot ask all nodes in time"},
		{unknown, "check the name servers of n1, or correct the address with"},
		{both(unknown, registered), "check the name servers of n1, or correct my_host in its configuration"},
		{both(unknown, is(awa.Unreachable)), "n1 cannot resolve the name"},
		{unreachable(1), "check routes and firewalls between n1 and this node"},
		{offline(awa.StageTLS, "no answer within 1s"), "the server or the agent hangs"},
		{offline(awa.StageReply, "no answer within 1s"), "the server or the agent hangs"},
		{otherKey, "its key differs from the key of n1: copy the file that most servers have"},
		{mismatch(awa.StageTLS, awa.KeyNotAccepted), "its key differs from the key of n1"},
		{mismatch(awa.StageTLS, awa.CallerKeyless), "n1 has no key: copy the key file of another server to n1"},
		{mismatch(awa.StageTLS, awa.CalledKeyless), "if that is an agent, it has no key: copy the key file from n1"},
		{mismatch(awa.StageTLS, "its clock says that the certificate has expired"), "compare its clock with the clock of n1"},
		{mismatch(awa.StageTLS, "no TLS"), "correct the address with awa-agent node set --host, or stop what answers there"},
		{mismatch(awa.StageReply, awa.FromOtherCluster), "if the server belongs here, stop its agent, move its data directory"},
		{replacedBy("n3"), "correct the address with awa-agent node set --host"},
		{both(replacedBy("n3"), registered), "correct my_host in"},
		{reinstalled, "its agent lost its data, and takes over its node once"},
		{stopped(awa.StopService, time.Hour), "the agent was stopped: to start it, run systemctl start awa-agent"},
		{stopped(awa.StopSignal, time.Hour), "the agent was stopped"},
		{both(stopped(awa.StopShutdown, time.Hour), silent), "the server went down and has not come back"},
		{both(stopped(awa.StopReboot, time.Hour), noRoute), "the server went down"},
		{stopped(awa.StopReboot, time.Hour), "the server is up, but its agent is not"},
		{stopped(awa.StopRestart, awa.RestartGrace), "wait: "}, // by the clock of n1 there are 10 ms left
		{stopped(awa.StopRestart, time.Hour), "systemd restarted the agent, and it did not come back"},
	} {
		st, want := cluster(2).with(c.happens, 2), "[{n2 "+c.want+"…}]"
		matches(t, fmt.Sprint(judge(t, st, "").Advice()), want)
		if n := st.Nodes[1]; n.Verdict != awa.Mismatch && n.Error != awa.Refused {
			want = "[]" // nothing answers, so the network of n1 may be at fault
		}
		matches(t, fmt.Sprint(judge(t, st.isolated(), "").Advice()), want)
	}
}

func TestAdvice_severalNodes(t *testing.T) {
	const copyKey = ": copy /etc/are-we-alive/cluster.key from "
	for _, c := range []struct {
		st   status
		want string
	}{
		{cluster(3).with(otherKey, 3), "[{n3 the key there is wrong" + copyKey + "n1, and run systemctl reload …}]"},
		{cluster(3).with(otherKey, 2, 3), "[{n2, n3 n1 has the wrong key" + copyKey + "one of these to n1, and run …}]"},
		{cluster(20).from(2, 3, silent).from(4, 13, refusing), "[{n4-n13 run …} {n2, n3 check …}]"},
		{cluster(5).with(silent, 2, 3).ailing("n2", awa.NotReached), "[{n3 check …}]"},
		{cluster(2).with(both(refusing, maintained), 2), "[]"},
		{noDNS(3), "[]"},
	} {
		matches(t, fmt.Sprint(judge(t, c.st, "").Advice()), c.want)
	}
}
