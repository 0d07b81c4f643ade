package diagnosis

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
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
	noRoute := func(name string) awa.NodeStatus {
		return pinged(failed(name, awa.Offline, awa.StageConnect, awa.CauseNoNetwork))
	}
	distant := onlyPing("db1")
	distant.MaybeDistant, distant.Asked = true, 3
	db3 := online("db3")
	for want, st := range map[string]awa.ClusterStatus{
		"ups1 is offline: no answer | Check the power and network of ups1, and whether a firewall blocks ping.": statusOf(
			db3, pinged(silent("ups1"))),
		"nas and ups1 are offline: no answer | Check the power and network of nas and ups1, and whether a firewall " +
			"blocks the probes.": statusOf(db3, pinged(silent("ups1")), withPorts(silent("nas"), awa.DefaultPort)),
		"db1 is offline: answers ping, but not on port 25483 | Check the firewall of db1, then its console: it may be " +
			"hung.": statusOf(distant),
		"nas is offline: answers ping, but not on port 22 or 443 | Check the firewall of nas, then its console: it may be " +
			"hung.": statusOf(withPorts(onlyPing("nas"), 22, 443)),
		"db1 and nas are offline: answer ping, but not on their ports | Check the firewall of db1 and nas, then their " +
			"consoles: they may be hung.": statusOf(onlyPing("db1"), withPorts(onlyPing("nas"), 22)),
		"ups1 is offline: no answer, reported by db3 and db4 | Check the power and network of ups1, and whether a " +
			"firewall blocks ping. Test it from db3.": statusOf(db3, reportedBy(pinged(silent("ups1")), "db3", "db4")),
		"ups1 is offline: no route to its network, reported by db3 | Check the routes from db3 to ups1.\n" +
			"ups2 is offline: no route to its network | Check the routes from n1 to ups2.": statusOf(
			db3, reportedBy(noRoute("ups1"), "db3"), noRoute("ups2")),
		"n1 can't reach bmc7: db3 reaches it | On n1, check routes and firewalls from n1 to bmc7. If only some agents " +
			"are meant to reach it, run awa-agent node set bmc7 --from site=b": statusOf(
			inSiteB(db3), seenByDB3("bmc7", awa.CauseNoAnswer)),
		"n1 can't reach bmc7: db3 reaches it | Check routes and firewalls from n1 to bmc7. If only some agents are " +
			"meant to reach it, label them and use awa-agent node set bmc7 --from KEY=VALUE.": statusOf(
			db3, seenByDB3("bmc7", awa.CauseNoAnswer)),
		"n1 can't reach bmc7: answers ping, but not on port 443, though db3 reaches it | Check the firewalls from n1 " +
			"to bmc7.": statusOf(db3, limited),
		"ups1 is not checked: n1 can't send ping: operation not permitted | On n1, run awa-agent doctor": statusOf(cantPing),
		"ups1 is not checked: no agent has site=b | Give an agent the label site=b, or change --from of ups1.": statusOf(
			db3, unwatched("ups1", siteB)),
		"db3 is offline: server up, agent not running | On db3, run journalctl -u awa-agent -e, then systemctl start " +
			"awa-agent\nups1 is not checked: no agent with site=b answers | Bring back db3, or give another agent the " +
			"label site=b.": statusOf(inSiteB(refusing("db3")), unwatched("ups1", siteB)),
		"db3 is offline: no answer, though n1 itself may be cut off | Check the network of n1, then the power of db3.\n" +
			"ups1 is not checked: no agent with site=b answers, though n1 itself may be cut off | Check the network of n1 " +
			"first.": statusOf(inSiteB(silent("db3")), unwatched("ups1", siteB)),
	} {
		if got := diagnosisText(st); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// A status with only some nodes can't show that no agent has a label.
func TestDiagnosePart(t *testing.T) {
	f := DiagnosePart(statusOf(unwatched("ups1", siteB)), now)[0]
	got := f.Line() + " | " + f.Advice().String()
	const want = "ups1 is not checked: no agent with site=b answers | Check that an agent with site=b is running."
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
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
