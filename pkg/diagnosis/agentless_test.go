package diagnosis

import (
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/testaid"
)

var siteB = map[string]string{"site": "b"}

func pinged(n awa.NodeStatus) awa.NodeStatus {
	n.Node.UID = ""
	n.Node = n.Node.WithPing()
	return n
}

func withPorts(n awa.NodeStatus, ports ...awa.Port) awa.NodeStatus {
	n.Node.UID, n.Node.Port = "", ports[0]
	n.Node = n.Node.WithTCP(ports)
	return n
}

func onlyPing(name string) awa.NodeStatus {
	return failed(name, awa.Offline, awa.StageConnect, awa.CauseOnlyPing)
}

func aged(n awa.NodeStatus) awa.NodeStatus {
	n.Age = 20 * time.Second
	return n
}

func reportedBy(n awa.NodeStatus, agents ...string) awa.NodeStatus {
	n.ReportedBy, n.Asked = agents, len(agents)
	return n
}

func inSiteB(n awa.NodeStatus) awa.NodeStatus {
	n.Node.Labels = map[string]string{"role": "db", "site": "b"}
	return n
}

func unwatched(name string, from map[string]string) awa.NodeStatus {
	n := pinged(failed(name, awa.Unjudged, awa.StageNone, awa.CauseNoWatcher))
	n.Node = n.Node.WithFrom(from)
	return n
}

func TestDiagnose_nodesWithoutAnAgent(t *testing.T) {
	seenByDB3 := func(name string, symptom awa.Cause) awa.NodeStatus {
		n := withPorts(failed(name, awa.Unreachable, awa.StageConnect, symptom), 443)
		n.Asked, n.SeenBy = 1, []string{"db3"}
		n.Node.Labels = siteB
		return n
	}
	limited := seenByDB3("bmc7", awa.CauseOnlyPing)
	limited.Node = limited.Node.WithFrom(siteB)
	cantPing := pinged(failed("ups1", awa.Unjudged, awa.StageConnect, awa.CauseCantPing))
	cantPing.Error = "can't send ping: operation not permitted"
	leadsHere := pinged(failed("dns1", awa.Unjudged, awa.StageReply, awa.CauseCantPing))
	leadsHere.Error = "would check itself: dns1 resolves to 127.0.1.1"
	noRoute := func(name string) awa.NodeStatus {
		return pinged(failed(name, awa.Offline, awa.StageConnect, awa.CauseNoNetwork))
	}
	distant := onlyPing("db1")
	distant.MaybeDistant, distant.Asked = true, 3
	db3 := online("db3")
	wantSentences(t, "agentless", map[string]awa.ClusterStatus{
		"no ping":                         statusOf(db3, pinged(silent("ups1"))),
		"no ping and no port":             statusOf(db3, pinged(silent("ups1")), withPorts(silent("nas"), awa.DefaultPort)),
		"a distant agent answers ping":    statusOf(distant),
		"a node with ports answers ping":  statusOf(withPorts(onlyPing("nas"), 22, 443)),
		"two answer ping":                 statusOf(onlyPing("db1"), withPorts(onlyPing("nas"), 22)),
		"reported by others":              statusOf(db3, reportedBy(pinged(silent("ups1")), "db3", "db4")),
		"no route":                        statusOf(db3, reportedBy(noRoute("ups1"), "db3"), noRoute("ups2")),
		"seen from another site":          statusOf(inSiteB(db3), seenByDB3("bmc7", awa.CauseNoAnswer)),
		"seen by an agent without labels": statusOf(db3, seenByDB3("bmc7", awa.CauseNoAnswer)),
		"seen by its watchers":            statusOf(db3, limited),
		"ping is not permitted":           statusOf(cantPing),
		"its name leads to the observer":  statusOf(leadsHere),
		"no agent has the label":          statusOf(db3, unwatched("ups1", siteB)),
		"its watcher is down":             statusOf(inSiteB(refusing("db3")), unwatched("ups1", siteB)),
		"its watcher is silent":           statusOf(inSiteB(silent("db3")), unwatched("ups1", siteB)),
	})
}

// A status with only some nodes can't show that no agent has a label.
func TestDiagnosePart(t *testing.T) {
	f := DiagnosePart(statusOf(unwatched("ups1", siteB)), now)[0]
	testaid.Golden(t, "testdata/part.golden", f.Line()+" | "+f.Advice().String()+"\n", *update)
}

func TestDiagnose_watcherReboots(t *testing.T) {
	db3 := inSiteB(silent("db3"))
	db3.Goodbye = &awa.Goodbye{At: now, Reason: awa.StopReboot}
	st := statusOf(unwatched("ups1", siteB), db3)
	if got := Diagnose(st, now)[0].Grace; !got.Equal(now.Add(awa.RebootGrace)) {
		t.Errorf("the grace ends at %v, want the end of the reboot's grace", got)
	}
	st.SweptAt = now.Add(awa.RebootGrace)
	if got := Diagnose(st, st.SweptAt)[0].Grace; !got.IsZero() {
		t.Errorf("after an overdue reboot, the grace ends at %v", got)
	}
}

func TestNetworkOf_nodesWithoutAnAgent(t *testing.T) {
	cutOff := network{side: "n1"}
	closed := withPorts(failed("nas", awa.Offline, awa.StageConnect, awa.CausePortClosed), 22)
	for name, test := range map[string]struct {
		others []awa.NodeStatus
		want   network
	}{
		"an old answer":        {[]awa.NodeStatus{silent("n2"), aged(withPorts(online("nas"), 22))}, cutOff},
		"an old report":        {[]awa.NodeStatus{silent("n2"), aged(reportedBy(closed, "n2"))}, cutOff},
		"only an old refusal":  {[]awa.NodeStatus{aged(closed)}, network{}},
		"only an old silence":  {[]awa.NodeStatus{aged(withPorts(silent("nas"), 22))}, cutOff},
		"only ping answers":    {[]awa.NodeStatus{silent("n2"), onlyPing("n3")}, network{}},
		"a node isn't checked": {[]awa.NodeStatus{unwatched("ups1", siteB)}, network{}},
	} {
		if got := networkOf(statusOf(test.others...)); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

// Only the default port may never have been meant. To ping a database in place of its port would hide its death.
func TestAdvice_offersPingForTheDefaultPort(t *testing.T) {
	device := func(name string, ports ...awa.Port) awa.Node { return withPorts(onlyPing(name), ports...).Node }
	printer := device("printer", 22)
	agent := awa.Node{Name: "db1", Port: 22, UID: "1"}
	for name, c := range map[string]struct {
		cause Cause
		nodes []awa.Node
		want  string
	}{
		"a closed port":  {PortClosed, []awa.Node{printer}, "awa-agent node set --ping printer"},
		"a dropped port": {OnlyPing, []awa.Node{printer}, "awa-agent node set --ping printer"},
		"several":        {PortClosed, []awa.Node{printer, device("ups", 22)}, "awa-agent node set --ping printer ups"},
		"too many":       {PortClosed, slices.Repeat([]awa.Node{printer}, 100), ""},
		"a chosen port":  {PortClosed, []awa.Node{device("db1", 5432)}, ""},
		"two ports":      {PortClosed, []awa.Node{device("db1", 22, 443)}, ""},
		"a mixed group":  {PortClosed, []awa.Node{printer, device("db1", 5432)}, ""},
		"an agent":       {OnlyPing, []awa.Node{agent}, ""},
		"no answer":      {NoAnswer, []awa.Node{printer}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			advice := Finding{Cause: c.cause, Verdict: awa.Offline, Nodes: c.nodes, Observer: "web1"}.Advice()
			var want []words.Step
			if c.want != "" {
				want = []words.Step{{Purpose: "Only if it has no SSH", On: "web1", Command: c.want, Edits: true}}
			}
			if got := advice.Steps(); !slices.Equal(got, want) {
				t.Errorf("%q has the steps %v, want %v", advice, got, want)
			}
		})
	}
}

func TestFinding_eventDetailNamesNoReporter(t *testing.T) {
	st := statusOf(online("db3"), reportedBy(pinged(silent("ups1")), "db3", "db4"))
	if got := Diagnose(st, now)[0].EventDetail(); got != "no answer, confirmed by 2 other agents" {
		t.Errorf("the detail is %q", got)
	}
}
