package health

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestLastMajority(t *testing.T) {
	t.Parallel()
	const while = "the node list can be changed only while "
	for want, test := range map[string]struct{ alive, missing []string }{
		while + "n1 runs: keep it running until there are three voters":         {[]string{"n1"}, nil},
		while + "n1 and n2 run: keep them running until there are three voters": {[]string{"n1", "n2"}, nil},
		while + "n1 and n2 run: bring n3 back before you stop another agent":    {[]string{"n1", "n2"}, []string{"n3"}},
		while + "n1, n2 and n3 run: bring n4 or n5 back before you stop another agent": {[]string{"n1", "n2", "n3"},
			[]string{"n4", "n5"}},
	} {
		if got := lastMajority(test.alive, test.missing); got != want {
			t.Errorf("of %v it says %q, want %q", test, got, want)
		}
	}
}

// missed is a node whose agent does not answer this one.
func missed(name string, verdict awa.Verdict, stage awa.Stage, why string) awa.NodeStatus {
	return awa.NodeStatus{Node: awa.Node{Name: name, UID: name}, Verdict: verdict, Stage: stage, Error: why}
}

// An agent that reaches no other one knows whether the fault is its own, and who is left to notify people.
func TestOwnFault(t *testing.T) {
	t.Parallel()
	const silent, unanswered = "no answer within 1s", "name server 10.0.0.53: no answer in time"
	own := awa.NodeStatus{Node: awa.Node{Name: "db1", UID: "db1"}, Verdict: awa.Online}
	stopped := missed("n1", awa.Offline, awa.StageConnect, silent)
	stopped.Goodbye = &awa.Goodbye{Reason: awa.StopShutdown}
	for name, test := range map[string]struct {
		others []awa.NodeStatus
		want   string
		last   bool // it may be the last one alive
	}{
		"names": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageResolve, "no such host"),
			missed("n2", awa.Unreachable, awa.StageResolve, "no such host"),
			missed("n3", awa.Unreachable, awa.StageConnect, silent)},
			"db1 can't resolve n1, n2: fix its DNS or /etc/hosts", false},
		"name servers": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageResolve, unanswered),
			missed("n2", awa.Unreachable, awa.StageResolve, unanswered)},
			"db1 can't resolve n1, n2: fix its DNS or /etc/hosts", false},
		"name servers, and a host answers": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageResolve, unanswered),
			missed("n2", awa.Offline, awa.StageConnect, awa.Refused)},
			"db1 can't resolve n1: fix its DNS or /etc/hosts", false},
		"a name server that was stopped": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageResolve,
			"name server 127.0.0.1: connection refused")}, "db1 can't resolve n1: fix its DNS or /etc/hosts", false},
		"silence of name servers too": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageResolve, unanswered),
			missed("n2", awa.Offline, awa.StageConnect, silent)}, "", false},
		"ports": {[]awa.NodeStatus{missed("n1", awa.Unreachable, awa.StageConnect, silent),
			missed("n2", awa.Offline, awa.StageConnect, silent)},
			"db1 can't reach n1, whose agent calls it: check the firewall and the routes of db1", false},
		"silence": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageConnect, silent),
			missed("n2", awa.Offline, awa.StageConnect, silent)}, "", false},
		"the only other one": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageConnect, silent)}, "", true},
		"a host answers": {[]awa.NodeStatus{missed("n1", awa.Offline, awa.StageConnect, silent),
			missed("n2", awa.Offline, awa.StageConnect, awa.Refused)}, "", true},
		"one said goodbye": {[]awa.NodeStatus{stopped, missed("n2", awa.Offline, awa.StageConnect, silent)}, "", true},
		"no other agent": {[]awa.NodeStatus{{Node: awa.Node{Name: "x"}, Verdict: awa.Offline, Stage: awa.StageResolve}},
			"", true},
	} {
		all := append(test.others, own)
		if got := ownFault("db1", all); got != test.want {
			t.Errorf("%s: it says %q", name, got)
		}
		if got := LastAlive("db1", all); got != test.last {
			t.Errorf("%s: that it may be the last one is %t", name, got)
		}
	}
}

// Only what has answered is said to be there.
func TestReachAdvice(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		found NotReached
		lost  bool
		want  string
	}{
		"another program": {NotReached{Addr: "192.0.2.1:1", Verdict: awa.Mismatch, Stage: awa.StageTLS}, false,
			"something else answers there"},
		"silence after connecting": {NotReached{Addr: "192.0.2.1:1", Verdict: awa.Offline, Stage: awa.StageReply}, false,
			"check the firewalls and the network between them and n1"},
		"a name": {NotReached{Addr: "n1.test:1", Verdict: awa.Offline, Stage: awa.StageResolve}, false,
			"set my_host to a name that their name servers know"},
		"an address of before": {NotReached{Addr: "192.0.2.1:1", Verdict: awa.Offline, Stage: awa.StageConnect}, false,
			"n1 has no such address: set my_host"},
		"a port": {NotReached{Addr: "n1.test:1", Verdict: awa.Offline, Stage: awa.StageConnect}, false,
			"open that port in the firewall"},
		"a name of before": {NotReached{Addr: "n1.test:1", Verdict: awa.Offline, Stage: awa.StageConnect}, true,
			"n1 can't either, so it probably has another address now: correct n1.test in DNS, or set my_host"},
	} {
		if got := reachAdvice("n1", test.found, test.lost); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: it says %q", name, got)
		}
	}
}

// An agent that calls, and that nobody reaches, may have another address than its name.
func TestBlocked(t *testing.T) {
	t.Parallel()
	const calls = "the agent of db1 runs, but others can't reach it at "
	for host, want := range map[string]string{
		"db1.test": calls + "db1.test:7: if db1.test has another address than 10.34.0.3, from which it calls, " +
			"correct that name. If not, open that port in its firewall, or correct its my_host ",
		"10.34.0.3": calls + "10.34.0.3:7: open that port in its firewall, or correct its my_host ",
	} {
		a := Agent{Peers: callsFrom{ip: "::ffff:10.34.0.3"}}
		if got := a.blockedText(awa.Node{Name: "db1", UID: "u", Host: host, Port: 7}); !strings.HasPrefix(got, want) {
			t.Errorf("at %s it says %q", host, got)
		}
	}
}

func TestMoved(t *testing.T) {
	t.Parallel()
	const says = "db1 calls from 10.34.0.33, the list has 10.34.0.3: set my_host on db1, or run awa-agent node set db1 " +
		"--host 10.34.0.33"
	for _, test := range []struct{ listed, from, want string }{
		{"10.34.0.3", "10.34.0.33", says},
		{"10.34.0.3", "::ffff:10.34.0.33", says},
		{"10.34.0.3", "10.34.0.3", ""},
		{"10.34.0.3", "fd00::3", ""}, // it has both
		{"10.34.0.3", "127.0.0.1", ""},
		{"10.34.0.3", "", ""},
		{"db1.test", "10.34.0.33", ""},
		{"fe80::3%eth0", "fe80::3%eth1", ""},
	} {
		a := Agent{Peers: callsFrom{ip: test.from}}
		if got := a.moved(awa.Node{Name: "db1", UID: "u", Host: test.listed}); got != test.want {
			t.Errorf("%+v: it says %q", test, got)
		}
	}
}

// callsFrom are peers that all call from one address.
type callsFrom struct {
	Peers
	ip string
}

func (c callsFrom) CallerIP(string) string { return c.ip }

func TestNoVoter(t *testing.T) {
	const vote = "no agent that answers has a vote. First check whether the network to "
	for want, missing := range map[string][]string{
		"no agent has a vote":                                          nil,
		vote + "n1 is cut. If not, bring it back":                      {"n1"},
		vote + "n1, n2, n3 and 2 more is cut. If not, bring them back": {"n1", "n2", "n3", "n4", "n5"},
	} {
		var nodes []awa.NodeStatus
		for _, name := range missing {
			nodes = append(nodes, awa.NodeStatus{Node: awa.Node{Name: name, UID: name}})
		}
		if got := noVoter(nodes); got != want {
			t.Errorf("it says %q, not %q", got, want)
		}
	}
}

// Voters that run again with empty data directories answer, so the network is not to blame.
func TestVotersCondition_lostData(t *testing.T) {
	emptied := func(name string) awa.NodeStatus {
		n := missed(name, awa.Mismatch, "", "")
		n.Self = &awa.Self{Name: name, UID: "new", Cluster: "c"}
		return n
	}
	for want, n3 := range map[string]awa.NodeStatus{
		"2 of 3 voters are needed, but the data of n2 and n3 is lost": emptied("n3"),
		"If not, bring one of them back":                              missed("n3", awa.Offline, awa.StageConnect, "no answer"),
	} {
		a := Agent{UID: "n1", Name: "n1", Swept: true, Voters: []string{"n1", "n2", "n3"},
			Nodes: []awa.NodeStatus{emptied("n2"), n3}, NameOf: func(uid string) string { return uid }}
		if got := a.votersCondition(); got.Code != awa.NoMajority || !strings.HasSuffix(got.Text, want) {
			t.Errorf("it says %v, want %q", got, want)
		}
	}
}

func TestLostMajority(t *testing.T) {
	for name, test := range map[string]struct {
		all     int
		missing []string
		here    string
		want    string
	}{
		"the only one": {1, []string{"n1"}, "n0",
			"the only voter is needed, but no answer from n1. First check whether the network between n0 and it is cut. " +
				"If not, bring it back"},
		"both": {2, []string{"n1", "n2"}, "", "2 of 2 voters are needed, but no answer from n1, n2. Bring them back"},
		"two of three": {3, []string{"n1", "n2"}, "n0", "2 of 3 voters are needed, but no answer from n1, n2. First check " +
			"whether the network between n0 and them is cut. If not, bring one of them back"},
		"four of five": {5, []string{"n1", "n2", "n3", "n4"}, "", "3 of 5 voters are needed, but no answer from n1, n2, n3, n4. " +
			"Bring 2 of them back"},
	} {
		if got := lostMajority(test.all, test.missing, test.here); got != test.want {
			t.Errorf("%s: it says %q", name, got)
		}
	}
}

// A refused edit blames the network only if it may be at fault.
func TestWhyNoLeader(t *testing.T) {
	for want, other := range map[string]awa.NodeStatus{
		"no leader yet; try again":              {Verdict: awa.Online},
		"no leader yet, and a does not reach b": {Verdict: awa.Unreachable},
		"First check whether the network":       {Verdict: awa.Offline},
		"but the data of b is lost":             {Verdict: awa.Mismatch, Self: &awa.Self{UID: "new", Name: "b"}},
	} {
		other.Node = awa.Node{Name: "b", UID: "b"}
		a := Agent{UID: "a", Name: "a", Swept: true, Voters: []string{"a", "b"}, Nodes: []awa.NodeStatus{other},
			NameOf: func(uid string) string { return uid }}
		if why, lost := a.WhyNoLeader(); !strings.Contains(why, want) || lost == strings.Contains(want, "no leader") {
			t.Errorf("want %q: %s, %v", want, why, lost)
		}
	}
}
