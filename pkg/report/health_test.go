package report_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/report"
)

// sick is a status of three nodes that are online, with health codes.
func sick(conditions ...awa.Condition) awa.ClusterStatus {
	s := awa.ClusterStatus{Cluster: "c", Agent: "n1", Leader: "n1", Voters: []string{"n1"}, SweptAt: time.Unix(1, 0),
		Health: conditions}
	for i, name := range []string{"n1", "n2", "n3"} {
		s.Nodes = append(s.Nodes, awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: name, Host: "h", Port: 1},
			Verdict: awa.Online, RTT: time.Millisecond})
	}
	return s
}

func TestEvaluate_health(t *testing.T) {
	full := awa.Condition{Code: awa.DiskFull, Agent: "n2", Text: "the disk of n2 is full"}
	own := awa.Condition{Code: awa.DiskFull, Agent: "n1", Text: "the disk is full, so this agent can't follow (write n1.db)"}
	last := awa.Condition{Code: awa.LastMajority, Text: "one more lost voter stops edits"}
	aside := awa.Condition{Code: awa.SetAside, Text: "changes were saved to a file"}
	stranger := awa.Condition{Code: awa.OtherCluster, Text: "10.0.0.9:1 belongs to another cluster"}
	old := awa.Condition{Code: awa.OldList, Agent: "n1", Text: "the node list of n1 is 2 changes old"}
	oldMaintained := sick(old)
	oldMaintained.Nodes[0].Node.Maintenance = "2030-01-01T00:00:00Z"
	newer := awa.Condition{Code: "NEW_CODE", Agent: "n3", Text: "n3 reports NEW_CODE: see the manual"}
	maintained := sick(full)
	maintained.Nodes[1].Node.Maintenance = "2030-01-01T00:00:00Z"
	asked := full
	asked.Agent = "n1"
	firstMaintained := sick(asked)
	firstMaintained.Nodes[0].Node.Maintenance = "2030-01-01T00:00:00Z"
	named := func(names ...string) report.Selection { return report.Selection{Names: names} }
	for name, test := range map[string]struct {
		status awa.ClusterStatus
		sel    report.Selection
		change map[awa.HealthCode]report.State
		state  report.State
		text   string
	}{
		"a full disk": {sick(full), report.Selection{}, nil, report.Critical,
			"Disk of n2 full (3 nodes online)"},
		"what is shown only": {sick(aside), report.Selection{}, nil, report.OK,
			"3 nodes online. changes were saved to a file"},
		"what needs nobody's hand": {sick(last), report.Selection{}, nil, report.OK, "3 nodes online"},
		"of a part of the cluster": {sick(aside), report.Selection{Exclude: globs(t, "n3")}, nil, report.OK,
			"2 nodes online"},
		"the worst first": {sick(aside, full), report.Selection{}, nil, report.Critical,
			"Disk of n2 full. changes were saved to a file (3 nodes online)"},
		"as the user wants it": {sick(full), report.Selection{},
			map[awa.HealthCode]report.State{awa.DiskFull: report.OK}, report.OK, "3 nodes online. Disk of n2 full"},
		"of a later version": {sick(newer), report.Selection{}, nil, report.Warning,
			"n3 reports a problem (3 nodes online)"},
		"as the agent asked says it of itself": {sick(own), report.Selection{}, nil, report.Critical,
			"Disk of n1 full (3 nodes online)"},
		"its node alone": {sick(full), named("n2"), nil, report.Critical,
			"Disk of n2 full (n2 online, 1 ms)"},
		"a host check of another": {sick(full, last, stranger), named("n1"), nil, report.OK, "n1 online, 1 ms"},
		"an old list, in a host check of another": {sick(old), named("n3"), nil, report.Warning,
			"Node list of n1 2 changes old (n3 online, 1 ms)"},
		"an old list of an agent under maintenance": {oldMaintained, report.Selection{}, nil, report.Warning,
			"Node list of n1 2 changes old (2 nodes online, 1 in maintenance)"},
		"an agent that is not on the list": {sick(stranger), report.Selection{}, nil, report.Critical,
			"10.0.0.9:1 belongs to another cluster (3 nodes online)"},
		"the first node under maintenance": {firstMaintained, report.Selection{}, nil, report.OK,
			"2 nodes online, 1 in maintenance"},
		"under maintenance": {maintained, report.Selection{}, nil, report.OK,
			"2 nodes online, 1 in maintenance"},
	} {
		t.Run(name, func(t *testing.T) {
			rules := report.Rules{Health: report.DefaultHealth()}
			for code, state := range test.change {
				rules.Health[code] = state
			}
			r := report.Evaluate(test.status, test.sel, rules, time.Unix(2, 0))
			if r.State != test.state || r.Text() != test.text {
				t.Errorf("%v: %s\nwant %v: %s", r.State, r.Text(), test.state, test.text)
			}
		})
	}
}

// A host that answers is not down because its disk is full: a monitoring system would say no more about it.
func TestSettings_hostHealth(t *testing.T) {
	full := sick(awa.Condition{Code: awa.DiskFull, Agent: "n2", Text: "the disk of n2 is full"})
	for settings, want := range map[string]report.State{
		"node n2":                           report.Warning,
		"node n2 health DISK_FULL=critical": report.Critical,
		"node n2 node n3":                   report.Critical,
	} {
		rules, sel, err := settingsOf(t, strings.Fields(settings)...).Parse()
		testaid.NoError(t, err)
		if r := report.Evaluate(full, sel, rules, time.Unix(2, 0)); r.State != want {
			t.Errorf("%s: %s, want %s", settings, r.Headline(), want)
		}
	}
}

// Each code has a severity, a sentence, and a section in the manual.
func TestHealthCodes(t *testing.T) {
	for _, code := range awa.HealthCodes() {
		if text := code.Of("n2"); !strings.Contains(text, "n2") || strings.Contains(text, "%!") {
			t.Errorf("%s says %q", code, text)
		}
		if _, ok := report.DefaultHealth()[code]; !ok {
			t.Errorf("%s has no state", code)
		}
	}
}

// A clock is judged by what is certain of its skew: a slow answer leaves it open by
// half its time.
func TestEvaluate_skew(t *testing.T) {
	warning, err := report.ParseThreshold("0.1")
	testaid.NoError(t, err)
	for _, test := range []struct {
		skew, most time.Duration
		state      report.State
	}{
		{151 * time.Millisecond, 151 * time.Millisecond, report.OK},
		{-151 * time.Millisecond, 60 * time.Millisecond, report.OK},
		{-151 * time.Millisecond, 50 * time.Millisecond, report.Warning},
		{300 * time.Millisecond, 151 * time.Millisecond, report.Warning},
		{10 * time.Second, 0, report.OK}, // it is not known
	} {
		st := awa.ClusterStatus{Agent: "n1", Nodes: []awa.NodeStatus{{Node: awa.Node{ID: 1, Name: "n1"}, Verdict: awa.Online,
			Skew: test.skew, SkewError: test.most}}}
		r := report.Evaluate(st, report.Selection{}, report.Rules{Skew: report.Limits{Warning: warning}}, time.Unix(2, 0))
		if r.State != test.state {
			t.Errorf("%v, give or take %v: %v: %s", test.skew, test.most, r.State, r.Text())
		}
		var b bytes.Buffer
		if err := report.JSON(&b, r); err != nil || strings.Contains(b.String(), `"skew_s"`) != (test.most > 0) {
			t.Errorf("%v, give or take %v: %v: %s", test.skew, test.most, err, &b)
		}
	}
}

// Nodes for which no time was left are never OK, and never hide what is known.
func TestEvaluate_unjudged(t *testing.T) {
	for name, test := range map[string]struct {
		dead, unjudged []int
		state          report.State
		text           string
	}{
		"none known to be dead": {nil, []int{3, 4}, report.Unknown, "n4, n5 not asked in time (3 of 5 online)"},
		"one dead": {[]int{1}, []int{3, 4}, report.Critical, "n2 offline: no answer. n4, n5 not asked in time " +
			"(2 of 5 online)"},
		"one alone": {nil, []int{4}, report.Unknown, "n5 not asked in time (4 of 5 online)"},
		"all":       {nil, []int{0, 1, 2, 3, 4}, report.Unknown, "n1-n5 not asked in time (0 of 5 online)"},
	} {
		t.Run(name, func(t *testing.T) {
			st := cluster(5)
			st.Voters = nil
			for _, i := range test.dead {
				silent(st, i)
			}
			for _, i := range test.unjudged {
				st.Nodes[i] = awa.NodeStatus{Node: st.Nodes[i].Node, Verdict: awa.Unjudged, Error: "no time was left for it"}
			}
			r := report.Evaluate(st, report.Selection{}, rules(t, "", "0"), now)
			if r.State != test.state || r.Text() != test.text {
				t.Errorf("%v: %s\nwant %v: %s", r.State, r.Text(), test.state, test.text)
			}
			if r.Counts.Unjudged != len(test.unjudged) {
				t.Errorf("%+v", r.Counts)
			}
			var b strings.Builder
			if err := report.Table(&b, r, report.Options{}); err != nil || !strings.Contains(b.String(), "Not asked") {
				t.Errorf("%v\n%s", err, &b)
			}
		})
	}
}

// An agent that did not come back from its restart, at an upgrade say, was not stopped by intention, and
// neither was one whose machine did not come back from its reboot.
func TestEvaluate_restartedInVain(t *testing.T) {
	var s report.Settings
	s.Set("stopped-state", "ok")
	rules, all, err := s.Parse()
	testaid.NoError(t, err)
	now := time.Now()
	for _, test := range []struct {
		reason awa.StopReason
		ago    time.Duration
		want   report.State
	}{
		{awa.StopRestart, 5 * time.Second, report.OK}, {awa.StopRestart, awa.RestartGrace, report.Critical},
		{awa.StopReboot, 14 * time.Minute, report.OK}, {awa.StopReboot, awa.RebootGrace, report.Critical},
		{awa.StopShutdown, 24 * time.Hour, report.OK}, {awa.StopService, 24 * time.Hour, report.OK},
	} {
		st := awa.ClusterStatus{Agent: "n1", Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "n1"}, Verdict: awa.Online},
			{Node: awa.Node{ID: 2, Name: "n2"}, Verdict: awa.Offline,
				Goodbye: &awa.Goodbye{At: now.Add(-test.ago), Reason: test.reason}},
		}}
		if r := report.Evaluate(st, all, rules, now); r.State != test.want {
			t.Errorf("%v after its goodbye, %s: %s", test.ago, test.reason, r.Headline())
		}
	}
}

// When a goodbye was heard is there by the clock of the agent asked, from which that of the monitoring host
// may differ.
func TestEvaluate_restartByOtherClock(t *testing.T) {
	rules, all, err := settingsOf(t, "stopped-state", "ok").Parse()
	testaid.NoError(t, err)
	st := cluster(2)
	kill(st, 1, awa.StageConnect, "connection refused")
	st.Nodes[1].Goodbye, st.Voters = &awa.Goodbye{At: st.SweptAt.Add(-5 * time.Second), Reason: awa.StopRestart}, nil
	r := report.Evaluate(st, all, rules, st.SweptAt.Add(time.Minute))
	if r.State != report.OK || len(r.Advice()) != 1 || r.Advice()[0].Text != "wait: the agent is starting again" {
		t.Errorf("%s, %v", r.Headline(), r.Advice())
	}
}
