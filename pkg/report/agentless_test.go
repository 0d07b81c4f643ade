package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
)

// agentless returns a status with three agents, and a node without an agent for each situation.
func agentless() status {
	st := cluster(10)
	for i, name := range strings.Fields("web1 web2 db3 ups1 nas bmc7 bmc8 printer switch pdu") {
		st.Nodes[i].Node.Name = name
		if i >= 3 {
			st.Nodes[i].Skew, st.Nodes[i].SkewError = 0, 0
		}
	}
	st.Agent, st.Leader, st.Voters = "web1", "web1", []string{"web1", "web2", "db3"}
	st.Nodes[2].Node.Labels = map[string]string{"site": "b"}
	pinged := func(n *node) { n.Node = n.Node.WithPing() }
	probed := func(ports ...awa.Port) func(*node) {
		return func(n *node) {
			n.Node.Port, n.Age = ports[0], 12*time.Second
			n.Node = n.Node.WithTCP(ports)
		}
	}
	watchedFrom := func(site string) func(*node) {
		return func(n *node) { n.Node = n.Node.WithFrom(map[string]string{"site": site}) }
	}
	symptom := func(cause awa.Cause) func(*node) { return func(n *node) { n.Symptom = cause } }
	st = st.with(registered, 1, 2, 3).with(pinged, 4, 7, 10).with(probed(22, 443), 5, 9).with(probed(443), 6, 8)
	st = st.with(watchedFrom("b"), 6, 7).with(func(n *node) { n.ReportedBy = []string{"db3"} }, 6, 7)
	st.Nodes[5].SeenBy = []string{"db3"}
	st = st.with(both(silent, asked(1)), 7).with(offline(awa.StageConnect, awa.PortClosed), 8)
	st = st.with(both(silent, symptom(awa.CauseOnlyPing)), 9)
	st = st.with(offline(awa.StageNone, "no agent with its labels answers"), 10).with(verdict(awa.Unjudged), 10)
	return st.with(both(watchedFrom("c"), symptom(awa.CauseNoWatcher)), 10)
}

func TestText_nodeWithoutAnAgent(t *testing.T) {
	for name, want := range map[string]string{
		"ups1":    "AWA OK - ups1 online, 0.203 ms",
		"nas":     "AWA OK - nas online, 0.204 ms, one of its ports is open, probed 12 s ago",
		"bmc7":    "AWA OK - bmc7 online, 0.205 ms, port 443 is open, seen by db3, watched from site=b, probed 12 s ago",
		"bmc8":    "AWA CRITICAL - " + say.NoAnswer.Plugin("bmc8") + ", reported by db3",
		"printer": "AWA CRITICAL - " + say.PortClosed.Plugin("printer") + " (probed 12 s ago, " + diagnosis.ClosedPortRetry + ")",
		"switch":  "AWA CRITICAL - " + say.Of(diagnosis.OnlyPing).Port(22, 443).Plugin("switch") + " (probed 12 s ago)",
		"pdu":     "AWA UNKNOWN - " + say.Of(diagnosis.NoWatcher).WatchFrom("site=c").Plugin("pdu"),
	} {
		assertMatch(t, judge(t, agentless(), "node="+name).Headline(), want)
	}
}

func TestText_sshClaimsMoreThanAnOpenPort(t *testing.T) {
	st := agentless().with(func(n *node) { n.Node = n.Node.WithTCP([]awa.Port{awa.SSHPort}) }, 5)
	assertMatch(t, judge(t, st, "node=nas").Headline(), "AWA OK - nas online, 0.204 ms, probed 12 s ago")
}

func TestFormats_pingNodeHasNoPort(t *testing.T) {
	r := judge(t, agentless(), "node=ups1 node=bmc8 node=pdu")
	for _, format := range []string{"nagios", "table", "influx"} {
		text := render(t, format, r, report.Options{Verbose: 2})
		if strings.Contains(text, awa.DefaultPort.String()) || strings.Contains(text, " port") {
			t.Errorf("%s names a port:\n%s", format, text)
		}
	}
}

func TestRows_cachedAge(t *testing.T) {
	st := agentless()
	st.SweptAt = now.Add(-4 * time.Second)
	r := judge(t, st, "node=nas")
	assertMatch(t, r.Rows(report.DefaultOrder(), false)[0].Probed, "12 s ago")
	r.Cached = true
	assertMatch(t, r.Rows(report.DefaultOrder(), false)[0].Probed, "16 s ago")
}

func TestTable_agesOnATerminal(t *testing.T) {
	st := agentless().with(func(n *node) { n.Age = 0 }, 5)
	r := judge(t, st, "node=ups1 node=nas node=bmc7 node=printer")
	assertMatch(t, render(t, "table", r, report.Options{Width: 80}), "AWA CRITICAL - "+say.Offline("printer")+`: …
A closed port is `+diagnosis.ClosedPortRetry+`.
Name     Status   Since  RTT     Probed    Why
printer  Offline  1 min  -       12 s ago  `+say.PortClosed.Why()+`
bmc7     Online   1 h    0.2 ms  12 s ago  seen by db3, watched from site=b
nas      Online   1 h    0.2 ms  just now
ups1     Online   1 h    0.2 ms  just now
4 of … nodes selected · asked …
not shown: Host:Port (-vv shows all)
`)
}
