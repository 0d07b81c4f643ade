package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// agentOf returns the Agent n1, given the other nodes and the space-separated names of the voters.
func agentOf(voters string, others ...awa.NodeStatus) Agent {
	st := statusOf(others...)
	st.Voters = strings.Fields(voters)
	return Agent{Status: st, UID: "n1", HasKey: true, Compare: func(awa.Self) awa.HealthCode { return "" }}
}

func TestAgent_votersCondition(t *testing.T) {
	const readOnly, while = "the node list can't be changed: ", "the node list can be changed only while "
	lostData := func(name string) awa.NodeStatus {
		n := failed(name, awa.Mismatch, awa.StageReply, awa.CauseOtherAgent)
		n.Self = &awa.Self{Name: name, UID: "new", Cluster: "c"}
		return n
	}
	otherKey := func(name string) awa.NodeStatus { return failed(name, awa.Mismatch, awa.StageTLS, awa.CauseOtherKey) }
	for want, a := range map[string]Agent{
		"": agentOf("n1 n2 n3", online("n2"), online("n3")),
		while + "n1 runs: keep it running until there are three voters":         agentOf("n1", online("n2"), online("n3")),
		while + "n1 and n2 run: keep them running until there are three voters": agentOf("n1 n2", online("n2"), online("n3")),
		while + "n1 and n2 run: bring n3 back before you stop another agent":    agentOf("n1 n2 n3", online("n2"), silent("n3")),
		readOnly + "the only voter is needed, but no answer from n2. First check whether the network between n1 and it is " +
			"cut. If not, bring it back": agentOf("n2", silent("n2")),
		readOnly + "2 of 2 voters are needed, but no answer from n2, n3. Bring them back": agentOf("n2 n3", refusing("n2"),
			refusing("n3")),
		readOnly + "3 of 5 voters are needed, but no answer from n2, n3, n4, n5. Bring 2 of them back": agentOf(
			"n1 n2 n3 n4 n5", refusing("n2"), refusing("n3"), refusing("n4"), refusing("n5")),
		readOnly + "2 of 3 voters are needed, but no answer from n2, n3. First check whether the network between n1 and " +
			"them is cut. If not, bring one of them back": agentOf("n1 n2 n3", lostData("n2"), silent("n3")),
		readOnly + "2 of 3 voters are needed, but the data of n2 and n3 is lost": agentOf("n1 n2 n3", lostData("n2"),
			lostData("n3")),
		readOnly + "2 of 3 voters are needed, and these have a different key: n2, n3. Give all servers the same key file, and " +
			"reload their agents": agentOf("n1 n2 n3", otherKey("n2"), otherKey("n3")),
	} {
		if got := a.votersCondition().Text; got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}

// A refused edit blames the network only if it may be at fault.
func TestAgent_WhyNoLeader(t *testing.T) {
	seenElsewhere := failed("n2", awa.Unreachable, awa.StageConnect, awa.CauseNoAnswer)
	seenElsewhere.SeenBy = []string{"n3"}
	unresolved := failed("n2", awa.Offline, awa.StageResolve, awa.CauseNoSuchHost)
	for want, a := range map[string]Agent{
		"no leader yet; try again":                agentOf("n1 n2", online("n2")),
		"no leader yet, and n1 does not reach n2": agentOf("n1 n2", seenElsewhere, online("n3")),
		"the leader, n2. Run the command on n2":   agentOf("n2", seenElsewhere, online("n3")),
		"First check whether the network":         agentOf("n1 n2", silent("n2")),
		"n1 can't resolve n2: fix DNS":            agentOf("n1 n2", unresolved),
		"no agent has a vote":                     agentOf("", online("n2")),
		"no agent that answers has a vote. First check whether the network to n2 is cut": agentOf("", silent("n2")),
	} {
		if why, lost := a.WhyNoLeader(); !strings.Contains(why, want) || lost == strings.Contains(want, " leader") {
			t.Errorf("want %q: %s, %v", want, why, lost)
		}
	}
}

// The note on recovery appears in the status but not in events, because it may be out of date when an event is read.
func TestAgent_Conditions_lostVoters(t *testing.T) {
	a := agentOf("n1 n2 n3", silent("n2"), silent("n3"))
	if text := a.Conditions()[0].Text; !strings.HasSuffix(text, lostVotersNote) {
		t.Errorf("the status says %q", text)
	}
	if text := a.Facts()[0].Text; strings.Contains(text, lostVotersNote) {
		t.Errorf("an event says %q", text)
	}
}

func TestAgent_Facts_allOfThem(t *testing.T) {
	const many = 10_000
	var others []awa.NodeStatus
	for i := range many {
		n := online(fmt.Sprint("n", i+2))
		n.Self = &awa.Self{UID: n.Node.UID, Health: []awa.HealthCode{awa.DiskFull}}
		others = append(others, n)
	}
	a := agentOf("n1 n2 n3", others...)
	a.Status.Health = a.Facts()
	groups := Group(Diagnose(a.Status, time.Now()), a.Status.Nodes)
	if len(groups) != 1 || len(groups[0].Nodes) != many {
		t.Errorf("%d groups, the first is %q", len(groups), groups[0].Headline())
	}
	testaid.Golden(t, "testdata/full_disks.golden", groups[0].Headline()+"\n", *update)
}

func TestAgent_Facts_notReached(t *testing.T) {
	calling := silent("n2")
	calling.Calls, calling.Asked = true, 1
	all := agentOf("n1", calling, online("n3")).Facts()
	i := slices.IndexFunc(all, func(c awa.Condition) bool { return c.Code == awa.NotReached })
	if i < 0 || !strings.Contains(all[i].Text, "others can't reach it at n2.test:25483: on n2, run awa-agent doctor") {
		t.Errorf("the conditions are %+v", all)
	}
}

// The advice blames only what the evidence shows.
func TestReachAdvice(t *testing.T) {
	connect := NotReached{Addr: "n1.test:1", Verdict: awa.Offline, Stage: awa.StageConnect, By: []string{"n2"}, Of: 2}
	with := func(change func(*NotReached)) NotReached {
		n := connect
		change(&n)
		return n
	}
	for want, n := range map[string]NotReached{
		"and open the port in the firewall":                  connect,
		"its new DHCP address":                               with(func(n *NotReached) { n.FollowsLease = true }),
		"If it is open, check the outbound rules of n2":      with(func(n *NotReached) { n.Of = 1 }),
		"something else answers there":                       with(func(n *NotReached) { n.Verdict = awa.Mismatch }),
		"the network between them and n1":                    with(func(n *NotReached) { n.Stage = awa.StageReply }),
		"set my_host to a name that their name servers know": with(func(n *NotReached) { n.Stage = awa.StageResolve }),
		"because n1 doesn't have that address":               with(func(n *NotReached) { n.Foreign = true }),
		"that is a loopback address":                         with(func(n *NotReached) { n.Addr = "127.0.0.1:1" }),
	} {
		if got := reachAdvice("n1", n, false).Do; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := reachAdvice("n1", connect, true).Do; !strings.Contains(got, "so its address has probably changed") {
		t.Errorf("an agent that misses itself gets %q", got)
	}
}

func TestGroup_unresolvedIsOneFault(t *testing.T) {
	st := statusOf(failed("n2", awa.Unreachable, awa.StageResolve, awa.CauseNoSuchHost),
		failed("n3", awa.Offline, awa.StageResolve, awa.CauseNoSuchHost))
	st.Isolated = true
	groups := Group(Diagnose(st, time.Now()), st.Nodes)
	if len(groups) != 1 || groups[0].Cause != Unresolved || groups[0].Severity != awa.SeverityCritical {
		t.Errorf("the groups are %+v", groups)
	}
}
