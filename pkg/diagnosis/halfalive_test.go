package diagnosis

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// crashed returns a node that went down some minutes ago, and came back some minutes ago.
func crashed(name string, down, back time.Duration) awa.NodeStatus {
	n := online(name)
	n.Crash = &awa.Crash{At: now.Add(-down * time.Minute).Unix(), Back: now.Add(-back * time.Minute).Unix()}
	return n
}

func lossy(name string, percent float64, seenBy, of int) awa.NodeStatus {
	n := online(name)
	n.Loss = &awa.Loss{Percent: percent, Link: &awa.LossyLink{SeenBy: seenBy, Of: of}}
	return n
}

func lossyFrom(name, from string, percent float64) awa.NodeStatus {
	n := online(name)
	n.Loss = &awa.Loss{Percent: percent / 4, Paths: []awa.LossyPath{{From: from, Percent: percent}}}
	return n
}

func with(n awa.NodeStatus, change func(*awa.NodeStatus)) awa.NodeStatus {
	change(&n)
	return n
}

func inRack(node func(name string) awa.NodeStatus) (all []awa.NodeStatus) {
	for i := 2; i <= 6; i++ {
		n := node(fmt.Sprint("n", i))
		n.Node.Labels = map[string]string{"rack": "r7"}
		all = append(all, n)
	}
	return all
}

func TestDiagnose_unexpectedReboot(t *testing.T) {
	const (
		one      = "db1 rebooted unexpectedly: crash or power loss"
		advice   = " | On db1, run journalctl -b -1 -e"
		two      = "db1 and db2 rebooted unexpectedly: crash or power loss"
		together = ", run journalctl -b -1 -e. If they went down together, check what they share: power, hypervisor."
	)
	recent := crashed("db1", 10, 6)
	timeless := with(crashed("db1", 10, 6), func(n *awa.NodeStatus) { n.Crash.At = 0 })
	dismissed := with(crashed("db1", 10, 6), func(n *awa.NodeStatus) { n.Crash.Dismissed = true })
	for name, test := range map[string]struct {
		others []awa.NodeStatus
		want   string
	}{
		"recent":              {[]awa.NodeStatus{recent}, one + " at 22:00, back after 4 min" + advice},
		"at an unknown time":  {[]awa.NodeStatus{timeless}, one + advice},
		"back before it fell": {[]awa.NodeStatus{crashed("db1", 10, 20)}, one + " at 22:00" + advice},
		"an hour ago":         {[]awa.NodeStatus{crashed("db1", 64, 60)}, ""},
		"dismissed":           {[]awa.NodeStatus{dismissed}, ""},
		"at two times": {[]awa.NodeStatus{recent, crashed("db2", 30, 29)},
			two + " between 21:40 and 22:00 | On db1 and db2" + together},
		"one of two at an unknown time": {[]awa.NodeStatus{timeless, crashed("db2", 30, 29)},
			two + " | On db1 and db2" + together},
		"a rack": {inRack(func(name string) awa.NodeStatus { return crashed(name, 10, 6) }),
			"All 5 nodes of rack=r7 rebooted unexpectedly: crash or power loss at 22:00, back within 4 min" +
				" | On all 5 nodes of rack=r7" + together},
	} {
		if got := diagnosisText(statusOf(test.others...)); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, test.want)
		}
	}
}

func TestDiagnose_packetLoss(t *testing.T) {
	const path = "Packets are being lost between web1 and db1"
	const advice = " | Check the route between web1 and db1, then the cable and switch port at both ends."
	dead := with(silent("db1"), func(n *awa.NodeStatus) { n.Loss = lossy("db1", 16, 3, 3).Loss })
	for name, test := range map[string]struct {
		others []awa.NodeStatus
		want   string
	}{
		"a link": {[]awa.NodeStatus{lossy("db1", 16.2, 3, 3)},
			"db1 is losing packets: about 16%, seen by 3 of 3 agents | Check the cable and switch port of db1."},
		"one witness": {[]awa.NodeStatus{lossy("db1", 4.52, 1, 1)}, "db1 is losing packets: about 4.5%, " +
			"seen by 1 of 1 agent | Check the cable and switch port of db1, then the network between it and the agents."},
		"two links": {[]awa.NodeStatus{lossy("db1", 16, 3, 3), lossy("db2", 12, 3, 4)},
			"db1 and db2 are losing packets: about 12% to 16% | Check the cable and switch port of db1 and db2."},
		"a rack": {inRack(func(name string) awa.NodeStatus { return lossy(name, 20, 4, 5) }),
			"All 5 nodes of rack=r7 are losing packets: about 20%, seen by 4 of 5 agents" +
				" | Check what they share: switch, uplink."},
		"not blamed": {[]awa.NodeStatus{with(online("db1"), func(n *awa.NodeStatus) { n.Loss = &awa.Loss{Percent: 9} })}, ""},
		"dead since": {[]awa.NodeStatus{online("web1"), dead},
			"db1 is offline: no answer | Check the power and network of db1."},
		"a path":        {[]awa.NodeStatus{online("web1"), lossyFrom("db1", "web1", 20)}, path + ": about 20%" + advice},
		"its way back":  {[]awa.NodeStatus{lossyFrom("web1", "db1", 20), online("db1")}, path + ": about 20%" + advice},
		"a missing end": {[]awa.NodeStatus{lossyFrom("db1", "web1", 20)}, path + ": about 20%" + advice},
		"both directions": {[]awa.NodeStatus{lossyFrom("web1", "DB1", 12), lossyFrom("db1", "web1", 20)},
			path + ": about 20%" + advice},
		"two paths": {[]awa.NodeStatus{lossyFrom("web1", "n1", 12), lossyFrom("db1", "web1", 20)},
			path + ", and on 1 more path: about 12% to 20% | Check what the paths share, starting with the route between " +
				"web1 and db1."},
	} {
		if got := diagnosisText(statusOf(test.others...)); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, test.want)
		}
	}
}

func TestDiagnose_aCrashHidesNothing(t *testing.T) {
	n := crashed("db1", 10, 6)
	n.Flapping = 4
	n.Checks = []awa.CheckResult{{Name: "raid", State: awa.CheckCritical}}
	n.Loss = lossy("db1", 16, 3, 3).Loss
	again := with(refusing("db2"), func(again *awa.NodeStatus) { again.Crash = n.Crash })
	var got []Cause
	for _, f := range Diagnose(statusOf(n, again), now) {
		got = append(got, f.Cause)
	}
	if want := []Cause{Flapping, CheckFails, Crashed, LosesPackets, AgentDown, Crashed}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDiagnose_maintenanceOfEitherEndCoversAPath(t *testing.T) {
	for end := range 2 {
		ends := []awa.NodeStatus{online("web1"), lossyFrom("db1", "web1", 20)}
		ends[end].Node.Maintenance = now.Add(time.Hour).Format(time.RFC3339)
		if all := Diagnose(statusOf(ends...), now); len(all) != 1 || !all[0].Maintained || !all[0].IsHealthCode() {
			t.Errorf("end %d: %+v", end, all)
		}
	}
}

func TestAgent_Facts_haveNoDerivedCodes(t *testing.T) {
	n := online("db1")
	n.Ails = []awa.HealthCode{awa.UnexpectedReboot, awa.PacketLoss}
	if all := (Agent{Status: statusOf(n), HasKey: true}).Facts(); len(all) > 0 {
		t.Errorf("released programs would warn of %v", all)
	}
}

func TestWithPathsAtBothEnds(t *testing.T) {
	sender := with(online("web1"), func(n *awa.NodeStatus) { n.Loss = &awa.Loss{Percent: 5} })
	for maintained := -1; maintained < 2; maintained++ {
		ends := []awa.NodeStatus{sender, lossyFrom("db1", "web1", 20)}
		if maintained >= 0 {
			ends[maintained].Node.Maintenance = now.Add(time.Hour).Format(time.RFC3339)
		}
		for _, n := range WithPathsAtBothEnds(statusOf(ends...), now)[1:] {
			all := DiagnosePart(awa.ClusterStatus{Nodes: []awa.NodeStatus{n}}, now)
			warns := len(all) == 1 && !all[0].Maintained && all[0].Loss.Most == 20 && len(all[0].Concerned()) == 2
			if warns != (maintained < 0) {
				t.Errorf("%s alone, with end %d under maintenance: %+v", n.Node.Name, maintained, all)
			}
		}
		if len(ends[0].Loss.Paths) != 0 || len(ends[1].Loss.Paths) != 1 {
			t.Fatal("the status was modified")
		}
	}
}

func TestUndecided_packetLoss(t *testing.T) {
	runsFor := func(d time.Duration, loss *awa.Loss) awa.NodeStatus {
		n := online("db1")
		n.Self = &awa.Self{Time: now.Unix(), Started: now.Add(-d).Unix()}
		n.Loss = loss
		return n
	}
	for name, test := range map[string]struct {
		node awa.NodeStatus
		want bool
	}{
		"measured":                {runsFor(time.Minute, &awa.Loss{}), false},
		"not measured yet":        {runsFor(time.Minute, nil), true},
		"not measured any more":   {runsFor(time.Hour, nil), false},
		"not reported as a fault": {online("db1"), false},
		"offline":                 {silent("db1"), true},
	} {
		if got := Undecided(&test.node, awa.PacketLoss); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
