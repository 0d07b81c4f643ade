package report_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/report"
)

// clusterOf is a cluster with these names.
func clusterOf(names ...string) awa.ClusterStatus {
	st := cluster(len(names))
	for i, name := range names {
		st.Nodes[i].Node.Name = name
	}
	return st
}

func namesOf(rows []report.Row) (names []string) {
	for _, row := range rows {
		names = append(names, row.Name)
	}
	return names
}

func TestRows_order(t *testing.T) {
	st := clusterOf("web10", "Web2", "db", "a1b2", "a1b10", "web02", "web1")
	kill(st, 0, awa.StageConnect, "connection refused")
	kill(st, 2, awa.StageConnect, "connection refused")
	maintain(st, 2)
	st.Nodes[2].Since = now.Add(-time.Second)
	kill(st, 5, awa.StageConnect, "no answer within 1s")
	st.Nodes[5].Verdict, st.Nodes[5].SeenBy = awa.Unreachable, []string{"db"}
	st.Nodes[1].Skew = time.Minute
	st.Nodes[1].RTT = time.Second
	r := report.Evaluate(st, all, rules(t, "", "0"), now)
	for name, want := range map[string]string{
		"problems": "web10 Web2 web02 db a1b2 a1b10 web1",
		"name":     "a1b2 a1b10 db web1 Web2 web02 web10",
		"rtt":      "Web2 web1 a1b10 a1b2 db web02 web10",
		"since":    "db web02 web10 a1b2 a1b10 web1 Web2",
	} {
		order, err := report.ParseOrder(name)
		testaid.NoError(t, err)
		rows := r.Rows(order, false)
		if name == "problems" { // web02 and Web2 are the same to a WARNING
			slices.SortStableFunc(rows[1:3], func(a, b report.Row) int { return strings.Compare(a.Name, b.Name) })
		}
		if got := strings.Join(namesOf(rows), " "); got != want {
			t.Errorf("by %s: %s, want %s", name, got, want)
		}
	}
	if got := strings.Join(namesOf(r.Rows(report.DefaultOrder(), true)), " "); got != "web10 web02 Web2" {
		t.Errorf("the problems are %s", got)
	}
	var b bytes.Buffer
	if err := report.Names(&b, r, report.Options{Problems: true}); err != nil || b.String() != "web10\nweb02\nWeb2\n" {
		t.Errorf("%v: %s", err, &b)
	}
}

func TestRows_rtt(t *testing.T) {
	for rtt, want := range map[time.Duration]string{
		234 * time.Microsecond:     "0.2 ms",
		9949 * time.Microsecond:    "9.9 ms",
		9950 * time.Microsecond:    "10 ms",
		999499 * time.Microsecond:  "999 ms",
		999500 * time.Microsecond:  "1.0 s",
		1234567 * time.Microsecond: "1.2 s",
	} {
		st := cluster(1)
		st.Nodes[0].RTT = rtt
		if got := report.Evaluate(st, all, report.Rules{}, now).Rows(report.DefaultOrder(), false)[0].RTT; got != want {
			t.Errorf("%v is %q, want %q", rtt, got, want)
		}
	}
}

// What a row says of a node that is online.
func TestRows_why(t *testing.T) {
	alarm := report.DefaultHealth()
	alarm[awa.ClockSkew] = report.Critical
	for name, test := range map[string]struct {
		skew   time.Duration
		code   awa.HealthCode
		health map[awa.HealthCode]report.State
		want   string
	}{
		"a clock that is a second off at least": {1010 * time.Millisecond, "", nil, "clock 1.01 s ahead of n1"},
		"a clock that may be less off":          {1009 * time.Millisecond, "", nil, ""},
		"a code":                                {0, awa.SetAside, report.DefaultHealth(), "SET_ASIDE"},
		"a code that repeats what is shown":     {0, awa.ClockSkew, report.DefaultHealth(), ""},
		"the same where it alarms":              {0, awa.ClockSkew, alarm, "CLOCK_SKEW"},
	} {
		t.Run(name, func(t *testing.T) {
			st := cluster(2)
			st.Nodes[1].Skew, st.Nodes[1].SkewError = test.skew, 10*time.Millisecond
			if test.code != "" {
				st.Health = []awa.Condition{{Code: test.code, Agent: "n2"}}
			}
			rows := report.Evaluate(st, all, report.Rules{Health: test.health}, now).Rows(report.Order{}, false)
			for _, row := range rows {
				if want := map[string]string{"n2": test.want}[row.Name]; row.Why != want {
					t.Errorf("%s: %q, want %q", row.Name, row.Why, want)
				}
			}
		})
	}
}

// Who reaches a node that the agent asked does not.
func TestRows_unreachable(t *testing.T) {
	for want, seenBy := range map[string][]string{
		"its own calls arrive": nil,
		"n3 reaches it":        {"n3"},
		"2 others reach it":    {"n3", "n4"},
	} {
		st := cluster(2)
		kill(st, 1, awa.StageConnect, "no answer within 1s")
		st.Nodes[1].Verdict, st.Nodes[1].SeenBy = awa.Unreachable, seenBy
		if row := report.Evaluate(st, all, report.Rules{}, now).Rows(report.Order{}, true)[0]; row.Why != want {
			t.Errorf("%q, want %q", row.Why, want)
		}
	}
}

// Without a problem a table of the problems has no rows, and no head.
func TestTable_noProblems(t *testing.T) {
	var b bytes.Buffer
	r := report.Evaluate(cluster(3), all, rules(t, "", "0"), now)
	if err := report.Table(&b, r, report.Options{Problems: true}); err != nil ||
		b.String() != "AWA OK - 3 nodes online\nleader n2 · 3 voters · list 3 · asked n1\n" {
		t.Errorf("%v: %s", err, &b)
	}
}

// A summary is there also when there are no nodes to sum up.
func TestResult_Summary(t *testing.T) {
	for want, r := range map[string]report.Result{
		"3 nodes online · leader n2 · 3 voters · list 3": report.Evaluate(cluster(3), all, report.Rules{}, now),
		"the node list of n1 is empty, so there is nothing to judge: add nodes with awa-agent node add": report.Evaluate(
			cluster(0), all, report.Rules{}, now),
		"no agent was asked": report.NoAnswer(nil, report.Critical, now),
	} {
		if got := r.Summary(r.Rows(report.Order{}, false)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestAdvice(t *testing.T) {
	at := func(stage awa.Stage, why string, change func(*awa.NodeStatus)) awa.ClusterStatus {
		st := clusterOf("n1", "n2")
		kill(st, 1, stage, why)
		if change != nil {
			change(&st.Nodes[1])
		}
		return st
	}
	goodbye := func(why awa.StopReason, ago time.Duration) func(*awa.NodeStatus) {
		return func(n *awa.NodeStatus) { n.Goodbye = &awa.Goodbye{At: now.Add(-ago), Reason: why} }
	}
	mismatch := func(uid string) func(*awa.NodeStatus) {
		return func(n *awa.NodeStatus) { n.Verdict, n.Node.UID = awa.Mismatch, uid }
	}
	const uid = "5355ec58b25d8115cc952b5c9c2e6306"
	for name, test := range map[string]struct {
		status awa.ClusterStatus
		want   string // in the advice; "" is none
	}{
		"all is well":  {cluster(2), ""},
		"refused":      {at(awa.StageConnect, "connection refused", nil), "n2: run journalctl -u awa-agent"},
		"silent":       {at(awa.StageConnect, "no answer within 1s", nil), "whether a firewall blocks port 25483"},
		"no route":     {at(awa.StageConnect, "no route to host", nil), "its power and network"},
		"unknown name": {at(awa.StageResolve, "no such host", nil), "the name servers of n1, or correct the address with"},
		"unknown name of an agent": {at(awa.StageResolve, "no such host", func(n *awa.NodeStatus) { n.Node.UID = uid }),
			"the name servers of n1, or correct my_host in its configuration"},
		"hangs":            {at(awa.StageTLS, "no answer within 1s", nil), "hangs"},
		"hangs, answering": {at(awa.StageReply, "no answer within 1s", nil), "hangs"},
		"another key": {at(awa.StageTLS, awa.OtherKey+"c2cb3afd) than its caller", mismatch(uid)),
			"n2: its key differs from the key of n1: copy the file that most servers have"},
		"another key, as n2 says it": {at(awa.StageTLS, awa.KeyNotAccepted+"81bf508d)", mismatch(uid)),
			"differs from the key of n1"},
		"n1 has no key": {at(awa.StageTLS, awa.CallerKeyless+": give", mismatch(uid)),
			"n1 has no key: copy the key file of another server to n1"},
		"n2 has no key": {at(awa.StageTLS, awa.CalledKeyless+": if", mismatch(uid)), "copy the key file from n1"},
		"a wrong clock": {at(awa.StageTLS, "its clock says that the certificate of its caller has expired", mismatch(uid)),
			"compare its clock with the clock of n1"},
		"no agent": {at(awa.StageTLS, "what answers there speaks no TLS", mismatch("")),
			"correct the address with awa-agent node set --host, or stop what answers there"},
		"stopped": {at(awa.StageConnect, "connection refused", goodbye(awa.StopService, time.Hour)),
			"n2: the agent was stopped: to start it, run systemctl start awa-agent"},
		"killed": {at(awa.StageConnect, "connection refused", goodbye(awa.StopSignal, time.Hour)), "the agent was stopped"},
		"shut down": {at(awa.StageConnect, "no answer within 1s", goodbye(awa.StopShutdown, time.Hour)),
			"the server went down and has not come back"},
		"rebooted": {at(awa.StageConnect, "no route to host", goodbye(awa.StopReboot, time.Hour)), "has not come back"},
		"rebooted, without its agent": {at(awa.StageConnect, "connection refused", goodbye(awa.StopReboot, time.Hour)),
			"the server is up, but its agent is not"},
		"restarting": {at(awa.StageConnect, "connection refused", goodbye(awa.StopRestart, time.Second)), "wait: "},
		"restarted in vain": {at(awa.StageConnect, "connection refused", goodbye(awa.StopRestart, time.Hour)),
			"it did not come back: journalctl -u awa-agent says why"},
		"cut off": {at(awa.StageConnect, "no answer within 1s", func(n *awa.NodeStatus) { n.Verdict = awa.Unreachable }),
			"routes and firewalls between n1 and this node"},
		"an agent of another cluster": {at(awa.StageReply, awa.FromOtherCluster+" (n2)", mismatch(uid)),
			"n2: if the server belongs here, stop its agent, move its data directory away"},
		"another agent": {at(awa.StageReply, "another agent answers there", mismatch(uid)), "n2: correct my_host in"},
		"another agent at a planned node": {at(awa.StageReply, "another agent answers there", mismatch("")),
			"n2: correct the address with awa-agent node set --host"},
		"maintenance": {at(awa.StageConnect, "connection refused", func(n *awa.NodeStatus) {
			n.Node.Maintenance = now.Add(time.Hour).Format(time.RFC3339)
		}), ""},
	} {
		t.Run(name, func(t *testing.T) {
			advice := report.Evaluate(test.status, all, rules(t, "", "0"), now).Advice()
			switch {
			case len(advice) == 0 && test.want == "":
			case len(advice) != 1 || !strings.Contains(advice[0].Nodes+": "+advice[0].Text, test.want):
				t.Errorf("it says %q", advice)
			}
			test.status.Isolated = true
			n := test.status.Nodes[1]
			works := n.Verdict == awa.Mismatch || n.Error == "connection refused" // the network of n1, since something answers
			alone := report.Evaluate(test.status, all, rules(t, "", "0"), now).Advice()
			if works && !slices.Equal(alone, advice) || !works && len(alone) > 0 {
				t.Errorf("from an agent that reaches nobody it says %q", alone)
			}
		})
	}
	for others, want := range map[int]string{
		1: "n3: the key there is wrong: copy /etc/are-we-alive/cluster.key from n1, and run systemctl reload awa-agent there",
		2: "n2, n3: n1 has the wrong key: copy /etc/are-we-alive/cluster.key from one of these to n1, and run systemctl reload " +
			"awa-agent there",
	} {
		st := cluster(3)
		for i := range others {
			st.Nodes[2-i].Verdict, st.Nodes[2-i].Stage, st.Nodes[2-i].Error = awa.Mismatch, awa.StageTLS, awa.OtherKey+"c2cb3afd)"
		}
		advice := report.Evaluate(st, all, rules(t, "", "0"), now).Advice()
		if len(advice) != 1 || advice[0].Nodes+": "+advice[0].Text != want {
			t.Errorf("with another key than %d of 2 others it says %q", others, advice)
		}
	}
	st := cluster(20)
	for i := range 12 {
		kill(st, i+1, awa.StageConnect, []string{"connection refused", "no answer within 1s"}[i/10])
	}
	advice := report.Evaluate(st, all, rules(t, "", "0"), now).Advice()
	if len(advice) != 2 || advice[0].Nodes != "n2-n11" || advice[1].Nodes != "n12, n13" {
		t.Errorf("of two groups it says %q", advice)
	}
}
