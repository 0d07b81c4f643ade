package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// registered is like cluster for agents that have registered. The first agents are the voters.
func registered(n, voters int, dead ...int) awa.ClusterStatus {
	st := cluster(n, dead...)
	st.Voters = nil
	for i := range st.Nodes {
		node := &st.Nodes[i]
		node.Node.UID = fmt.Sprintf("%032x", i+1)
		if node.Verdict == awa.Online {
			node.Self = &awa.Self{Name: node.Node.Name, UID: node.Node.UID, Sees: []uint64{}}
		}
		if i < voters {
			st.Voters = append(st.Voters, node.Node.Name)
		}
	}
	return st
}

// change modifies a status.
type change func(*awa.ClusterStatus)

func withCode(code awa.HealthCode, agent string) change {
	return func(st *awa.ClusterStatus) { st.Health = append(st.Health, code.Condition(agent)) }
}

func withCheck(id int, state awa.CheckState) change {
	return func(st *awa.ClusterStatus) { st.Nodes[id-1].Checks = []awa.CheckResult{{Name: "db", State: state}} }
}

func withMaintenance(id int) change {
	return func(st *awa.ClusterStatus) { st.Nodes[id-1].Node.Maintenance = "2099-01-01T00:00:00Z" }
}

func withGoodbye(id int, reason awa.StopReason, ago time.Duration) change {
	return func(st *awa.ClusterStatus) {
		st.Nodes[id-1].Goodbye = &awa.Goodbye{At: st.SweptAt.Add(-ago), Reason: reason}
	}
}

func withoutAgent(id int, age time.Duration) change {
	return func(st *awa.ClusterStatus) {
		n := &st.Nodes[id-1]
		n.Node = n.Node.WithTCP([]awa.Port{22})
		n.Node.UID = ""
		n.Self = nil
		n.Age = age
	}
}

func withLabel(ids ...int) change {
	return func(st *awa.ClusterStatus) {
		for _, id := range ids {
			st.Nodes[id-1].Node.Labels = map[string]string{"role": "db"}
		}
	}
}

func temporary(id int) change {
	return func(st *awa.ClusterStatus) { st.Nodes[id-1].Node.Ephemeral = "1h" }
}

func changed(st awa.ClusterStatus, changes ...change) awa.ClusterStatus {
	for _, apply := range changes {
		apply(&st)
	}
	return st
}

// answerTest is a command line, the status that the agent always returns, and the expected result.
type answerTest struct {
	args   string
	status awa.ClusterStatus
	code   int
	text   string // part of the output
}

// runAnswerTests runs each test with the flags in common before its own.
func runAnswerTests(t *testing.T, common string, tests map[string]answerTest) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fake{agents: agents{"127.0.0.1:25483": answerAfter(0, test.status)}}
				code, out, _ := checkWith(t, t.Context(), f, strings.Fields(common+" "+test.args)...)
				if code != test.code || !strings.Contains(out, test.text) {
					t.Errorf("exit code %d, want %d and %q: %s", code, test.code, test.text, out)
				}
			})
		})
	}
}

func TestReady_passes(t *testing.T) {
	const ready = "Ready for the next server"
	oldWarnings := func(st *awa.ClusterStatus) {
		n := &st.Nodes[0]
		n.Crash = &awa.Crash{Back: st.SweptAt.Unix()}
		n.Flapping = 4
		n.Skew = time.Hour
		n.SkewError = time.Millisecond
	}
	runAnswerTests(t, "--wait 5 --ready", map[string]answerTest{
		"one server":              {"", registered(1, 1), 0, "AWA OK - n1 online, 0.2 ms. " + ready},
		"two servers":             {"", registered(2, 1), 0, ready},
		"three servers":           {"", registered(3, 3), 0, ready},
		"thirty servers":          {"", registered(30, 5, 2, 17, 18), 0, ready},
		"a dead non-voter":        {"", registered(4, 3, 4), 0, ready},
		"one voter, a dead peer":  {"", registered(3, 1, 3), 0, ready},
		"a temporary third":       {"", changed(registered(3, 1), temporary(3)), 0, ready},
		"a third that can't vote": {"", changed(registered(3, 1), withCode(awa.DiskFull, "n3")), 0, ready},
		"a printer is off":        {"", changed(registered(3, 1, 3), withoutAgent(3, 0)), 0, ready},
		"old warnings": {"",
			changed(registered(3, 3), oldWarnings, withCode(awa.NotNotified, "n1")), 0, ready},
		"problems elsewhere": {"",
			changed(registered(4, 3), withCheck(2, awa.CheckCritical), withCode(awa.DiskFull, "n4")), 0, ready},
		"a check warns":      {"", changed(registered(3, 3), withCheck(1, awa.CheckWarning)), 0, ready},
		"checks are ignored": {"--checks ok", changed(registered(3, 3), withCheck(1, awa.CheckCritical)), 0, ready},
		"under maintenance":  {"", changed(registered(3, 3), withMaintenance(1)), 0, ready},
		"another node":       {"--node n2", registered(3, 3), 0, "n2 online"},
		"without an agent":   {"--node n4", changed(registered(4, 3), withoutAgent(4, 3*time.Second)), 0, ready},
	})
}

func TestReady_waits(t *testing.T) {
	missed := func(st *awa.ClusterStatus) {
		st.Nodes[1].Self.Sees = []uint64{1}
		st.Nodes[2].Self.Sees = []uint64{1}
	}
	unregistered := func(st *awa.ClusterStatus) { st.Nodes[3].Node.UID = "" }
	unlisted := func(st *awa.ClusterStatus) { st.Agent = "n9" }
	leaderless := func(st *awa.ClusterStatus) { st.Leader = "" }
	runAnswerTests(t, "--wait 5 --ready", map[string]answerTest{
		"a missing voter":    {"", registered(3, 3, 3), 1, "could cost the voters their majority: bring n3 back"},
		"a maintained voter": {"", changed(registered(3, 3, 3), withMaintenance(3)), 1, "bring n3 back"},
		"two of five voters": {"", registered(30, 5, 2, 3), 1, "bring n2 and n3 back"},
		"no majority":        {"", registered(3, 3, 2, 3), 1, "no majority"},
		"no third voter yet": {"", registered(3, 1), 1, "third voter"},
		"no leader":          {"", changed(registered(3, 3), leaderless), 1, "no leader"},
		"not reached yet":    {"", changed(registered(3, 3), missed), 1, "do not reach n1"},
		"not reached": {"", changed(registered(3, 3), withCode(awa.NotReached, "n1")), 1,
			say.Plain(say.Of(awa.NotReached).Headline("n1"))},
		"an old list":     {"", changed(registered(3, 3), withCode(awa.OldList, "n1")), 1, "n1"},
		"behind":          {"--node n2", changed(registered(3, 3), withCode(awa.Behind, "n2")), 1, "n2"},
		"a full disk":     {"", changed(registered(3, 3), withCode(awa.DiskFull, "n1")), 2, say.DiskFull.Headline("n1")},
		"not registered":  {"--node n4", changed(registered(4, 3), unregistered), 1, "not registered"},
		"not on the list": {"", changed(registered(3, 3), unlisted), 3, "n9 is not on the node list"},
		"a pending check": {"", changed(registered(3, 3), withCheck(1, awa.CheckPending)), 3, "pending on n1"},
		"a critical check": {"",
			changed(registered(3, 3), withCheck(1, awa.CheckCritical), withMaintenance(1)), 2, "db"},
		"dead and maintained": {"--node n4", changed(registered(4, 3, 4), withMaintenance(4)), 2, say.Offline("n4")},
		"dead, with a label": {"--label role=db",
			changed(registered(4, 3, 4), withMaintenance(4), withLabel(3, 4)), 2, "n4"},
		"dead, with no agent": {"--node n4", changed(registered(4, 3, 4), withoutAgent(4, 0)), 2, say.Offline("n4")},
		"an answer from before": {"--node n4",
			changed(registered(4, 3), withoutAgent(4, time.Minute)), 1, "not been probed"},
		"a code that was asked for": {"--health NOT_NOTIFIED=warning",
			changed(registered(3, 3), withCode(awa.NotNotified, "n1")), 1, "n1"},
	})
}

func TestReady_noOtherAgentAnswersInItsPlace(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir)
	testaid.NoError(t, os.Mkdir(filepath.Join(dir, "are-we-alive"), 0o700))
	file := filepath.Join(dir, "are-we-alive", "check.json")
	testaid.NoError(t, os.WriteFile(file, []byte(`{"agents": "10.0.0.1"}`), 0o600))
	synctest.Test(t, func(t *testing.T) {
		for args, want := range map[string]int{"": 2, "--node n2": 0, "-H 10.0.0.1": 0, "-H 10.0.0.2,10.0.0.1": 3} {
			f := &fake{agents: agents{"10.0.0.1:25483": answerAfter(0, registered(3, 3))}}
			if code, out, _ := checkWith(t, t.Context(), f, strings.Fields("--wait 5 --ready "+args)...); code != want {
				t.Errorf("%q: exit code %d, want %d: %s", args, code, want, out)
			}
		}
	})
}

func TestWait_namedNode(t *testing.T) {
	maintained := changed(registered(4, 3, 4), withMaintenance(4), withLabel(3, 4))
	stopped := changed(registered(4, 3, 4), withGoodbye(4, awa.StopService, time.Minute))
	left := changed(registered(4, 3, 4), temporary(4), withGoodbye(4, awa.StopShutdown, time.Minute))
	runAnswerTests(t, "", map[string]answerTest{
		"under maintenance":   {"--wait 5 --node n4", maintained, 2, say.Offline("n4")},
		"one of several":      {"--wait 5 --node n3,n4", maintained, 2, say.Offline("n4")},
		"back":                {"--wait 5 --node n3", changed(registered(3, 3), withMaintenance(3)), 0, "n3 online"},
		"stopped":             {"--wait 5 --node n4", stopped, 2, "n4"},
		"stopped, as allowed": {"--wait 5 --node n4 --stopped-state ok", stopped, 0, "n4"},
		"temporary":           {"--wait 5 --node n4", left, 2, "n4"},
		"the whole cluster":   {"--wait 5", maintained, 0, "Not waiting for n4 (under maintenance)"},
		"a label":             {"--wait 5 --label role=db", maintained, 0, "Not waiting for n4 (under maintenance)"},
		"a plain check":       {"--node n4", maintained, 0, "n4 offline, maintenance"},
		"a plain, temporary":  {"--node n4", left, 0, "n4"},
	})
}

func TestWait_namedNodeNeedsANewProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		diesUnseen := func(context.Context) (awa.ClusterStatus, error) {
			if time.Since(began) < 20*time.Second {
				return changed(registered(4, 3), withoutAgent(4, 10*time.Second+time.Since(began))), nil
			}
			return changed(registered(4, 3, 4), withoutAgent(4, 0)), nil
		}
		f := &fake{agents: agents{"127.0.0.1:25483": diesUnseen}}
		for _, step := range []struct {
			args string
			code int
		}{{"--wait 5 --node n4", 0}, {"--wait 60 --node n4", 2}} { // a short wait has only the old probe
			if code, out, _ := checkWith(t, t.Context(), f, strings.Fields(step.args)...); code != step.code {
				t.Errorf("%s: exit code %d, want %d: %s", step.args, code, step.code, out)
			}
		}
	})
}
