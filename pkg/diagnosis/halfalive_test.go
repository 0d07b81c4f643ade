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
	recent := crashed("db1", 10, 6)
	timeless := with(crashed("db1", 10, 6), func(n *awa.NodeStatus) { n.Crash.At = 0 })
	dismissed := with(crashed("db1", 10, 6), func(n *awa.NodeStatus) { n.Crash.Dismissed = true })
	wantSentences(t, "crashes", map[string]awa.ClusterStatus{
		"recent":                        statusOf(recent),
		"at an unknown time":            statusOf(timeless),
		"back before it fell":           statusOf(crashed("db1", 10, 20)),
		"an hour ago":                   statusOf(crashed("db1", 64, 60)),
		"dismissed":                     statusOf(dismissed),
		"at two times":                  statusOf(recent, crashed("db2", 30, 29)),
		"one of two at an unknown time": statusOf(timeless, crashed("db2", 30, 29)),
		"a rack":                        statusOf(inRack(func(name string) awa.NodeStatus { return crashed(name, 10, 6) })...),
	})
}

func TestDiagnose_packetLoss(t *testing.T) {
	dead := with(silent("db1"), func(n *awa.NodeStatus) { n.Loss = lossy("db1", 16, 3, 3).Loss })
	wantSentences(t, "loss", map[string]awa.ClusterStatus{
		"a link":          statusOf(lossy("db1", 16.2, 3, 3)),
		"one witness":     statusOf(lossy("db1", 4.52, 1, 1)),
		"two links":       statusOf(lossy("db1", 16, 3, 3), lossy("db2", 12, 3, 4)),
		"a rack":          statusOf(inRack(func(name string) awa.NodeStatus { return lossy(name, 20, 4, 5) })...),
		"not blamed":      statusOf(with(online("db1"), func(n *awa.NodeStatus) { n.Loss = &awa.Loss{Percent: 9} })),
		"dead since":      statusOf(online("web1"), dead),
		"a path":          statusOf(online("web1"), lossyFrom("db1", "web1", 20)),
		"its way back":    statusOf(lossyFrom("web1", "db1", 20), online("db1")),
		"a missing end":   statusOf(lossyFrom("db1", "web1", 20)),
		"both directions": statusOf(lossyFrom("web1", "DB1", 12), lossyFrom("db1", "web1", 20)),
		"two paths":       statusOf(lossyFrom("web1", "n1", 12), lossyFrom("db1", "web1", 20)),
	})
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
