package diagnosis_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// racks returns a status of 20 racks with five nodes each.
func racks(isDead func(node int) bool) (st awa.ClusterStatus) {
	for i := range 100 {
		node := awa.Node{ID: uint64(i + 1), Name: fmt.Sprint("n", i), Labels: map[string]string{"rack": fmt.Sprint("r", i/5)}}
		st.Nodes = append(st.Nodes, awa.NodeStatus{Node: node, Verdict: awa.Online})
		if isDead(i) {
			st.Nodes[i].Verdict = awa.Offline
			st.Nodes[i].Symptom = awa.CauseNoAnswer
		}
	}
	return st
}

func TestGroup_keepsItsName(t *testing.T) {
	for want, isDead := range map[string]func(int) bool{
		"--label rack=r0; n77":                  func(i int) bool { return i < 5 || i == 77 },
		"--label rack=r0; --label rack=r1; n77": func(i int) bool { return i < 10 || i == 77 },
		"n0 n1 n2":                              func(i int) bool { return i < 3 },
		"":                                      func(i int) bool { return i < 45 }, // nine racks are one outage
	} {
		st := racks(isDead)
		var got []string
		for _, f := range diagnosis.Group(diagnosis.Diagnose(st, time.Now()), st.Nodes) {
			command := strings.TrimPrefix(f.MaintainCommand(3), "awa-agent node maintain ")
			got = append(got, command)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("the groups are silenced with %q, want %q", got, want)
		}
	}
}

func TestSilence_ofManyNodesIsACommand(t *testing.T) {
	st := racks(func(i int) bool { return i%2 == 1 && i < 40 })
	advice := diagnosis.Group(diagnosis.Diagnose(st, time.Now()), st.Nodes)[0].Silence(false)
	if want := "`awa-agent node maintain --offline --until-online`"; !strings.HasSuffix(advice.Do, want) {
		t.Errorf("the advice is %q, want it to end with %s", advice.Do, want)
	}
}

// Only the observer knows why it can't send, and one revoked webhook stops all agents alike.
func TestGroup_keepsWhyNotificationsFail(t *testing.T) {
	const known = "n1 can't send notifications: chat.example answers 404"
	st := racks(func(int) bool { return false })
	st.Health = []awa.Condition{
		awa.NotNotified.Condition("n0"),
		awa.NewCondition(awa.NotNotified, "n1", known, awa.NotNotified.Condition("n1").Do),
		awa.NotNotified.Condition("n2"),
	}
	groups := diagnosis.Group(diagnosis.Diagnose(st, time.Now()), st.Nodes)
	if len(groups) != 1 || len(groups[0].Nodes) != 3 || groups[0].Why() != known {
		t.Errorf("the groups are %+v, want one of three nodes that says %q", groups, known)
	}
}

func TestFinding_Advice_forFlappingFollowsItsCause(t *testing.T) {
	for cause, want := range map[diagnosis.Cause]string{
		"": "power and cable", diagnosis.AgentDown: "journalctl", diagnosis.Unreachable: "routes and firewalls",
	} {
		st := racks(func(int) bool { return false })
		st.Nodes[0].Flapping = 6
		st.Nodes[0].FlapCause = string(cause)
		if got := diagnosis.Diagnose(st, time.Now())[0].Advice().String(); !strings.Contains(got, want) {
			t.Errorf("the advice after outages with the cause %q is %q, want %q in it", cause, got, want)
		}
	}
}
