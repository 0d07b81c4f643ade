package diagnosis

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

var now = time.Date(2026, 3, 1, 22, 10, 0, 0, time.UTC)

func online(name string) awa.NodeStatus {
	return awa.NodeStatus{Node: awa.Node{Name: name, UID: name, Host: name + ".test", Port: awa.DefaultPort},
		Verdict: awa.Online}
}

func failed(name string, verdict awa.Verdict, stage awa.Stage, symptom awa.Cause) awa.NodeStatus {
	n := online(name)
	n.Verdict, n.Stage, n.Symptom = verdict, stage, symptom
	return n
}

func silent(name string) awa.NodeStatus {
	return failed(name, awa.Offline, awa.StageConnect, awa.CauseNoAnswer)
}

func refusing(name string) awa.NodeStatus {
	return failed(name, awa.Offline, awa.StageConnect, awa.CauseRefused)
}

// statusOf returns the status of n1, given the other nodes.
func statusOf(others ...awa.NodeStatus) awa.ClusterStatus {
	isOnlineAgent := func(n awa.NodeStatus) bool { return n.Verdict == awa.Online && n.Node.UID != "" }
	return awa.ClusterStatus{Agent: "n1", SweptAt: now, Nodes: append([]awa.NodeStatus{online("n1")}, others...),
		Isolated: !slices.ContainsFunc(others, isOnlineAgent)}
}

var update = flag.Bool("update", false, "write the golden files again")

// wantSentences compares the cause, the line and the advice of each group of findings with a golden file.
func wantSentences(t *testing.T, file string, cases map[string]awa.ClusterStatus) {
	t.Helper()
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		fmt.Fprintln(&text, "==", name)
		for _, f := range Group(Diagnose(cases[name], now), cases[name].Nodes) {
			fmt.Fprintln(&text, strings.TrimSpace(fmt.Sprintf("%s | %s | %s", f.Cause, f.Line(), f.Advice())))
		}
	}
	testaid.Golden(t, "testdata/"+file+".golden", text.String(), *update)
}

// network is all that a status shows about its agent's network.
type network struct {
	Network
	side string // of the Partition
}

func networkOf(st awa.ClusterStatus) network {
	return network{NetworkOf(st), PartitionOf(st, now).Side}
}

func TestNetworkOf(t *testing.T) {
	unresolved := func(symptom awa.Cause) awa.NodeStatus { return failed("n2", awa.Offline, awa.StageResolve, symptom) }
	router := online("router")
	router.Node.UID = ""
	local := online("db")
	local.Node.UID = ""
	local.Node.Host = "127.0.0.1"
	stopped := silent("n2")
	stopped.Goodbye = &awa.Goodbye{Reason: awa.StopShutdown}
	maintained := silent("n2")
	maintained.Node.Maintenance = now.Add(time.Hour).Format(time.RFC3339)
	cutOff := network{side: "n1"}
	for name, test := range map[string]struct {
		others []awa.NodeStatus
		want   network
	}{
		"silence":                     {[]awa.NodeStatus{silent("n2"), silent("n3")}, cutOff},
		"the only other agent":        {[]awa.NodeStatus{silent("n2")}, cutOff},
		"only its own server answers": {[]awa.NodeStatus{silent("n2"), local}, cutOff},
		"silent name servers":         {[]awa.NodeStatus{unresolved(awa.CauseNameServer), silent("n3")}, cutOff},
		"a router answers":            {[]awa.NodeStatus{silent("n2"), router}, network{}},
		"a server refuses":            {[]awa.NodeStatus{silent("n2"), refusing("n3")}, network{}},
		"an agent hangs":              {[]awa.NodeStatus{failed("n2", awa.Offline, awa.StageTLS, awa.CauseTimeout)}, network{}},
		"it said goodbye":             {[]awa.NodeStatus{stopped}, network{}},
		"maintenance":                 {[]awa.NodeStatus{maintained}, network{}},
		"an unknown name": {[]awa.NodeStatus{unresolved(awa.CauseNoSuchHost)},
			network{CantResolve: true}},
		"silent name servers, and a server refuses": {[]awa.NodeStatus{unresolved(awa.CauseNameServer), refusing("n3")},
			network{CantResolve: true}},
		"an agent calls": {[]awa.NodeStatus{failed("n2", awa.Unreachable, awa.StageConnect, awa.CauseNoAnswer), silent("n3")},
			network{CantCall: true}},
	} {
		if got := networkOf(statusOf(test.others...)); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

// An announced stop explains a failure only while the ping result is consistent with it.
func TestDiagnose_goodbye(t *testing.T) {
	hung := failed("n2", awa.Offline, awa.StageReply, awa.CauseTimeout)
	for _, test := range []struct {
		node   awa.NodeStatus
		reason awa.StopReason
		ago    time.Duration
		want   Cause
	}{
		{refusing("n2"), awa.StopRestart, 29 * time.Second, Restarting},
		{refusing("n2"), awa.StopRestart, 30 * time.Second, RestartFailed},
		{silent("n2"), awa.StopRestart, time.Minute, NoAnswer},
		{refusing("n2"), awa.StopReboot, 14 * time.Minute, Rebooting},
		{silent("n2"), awa.StopReboot, 15 * time.Minute, RebootOverdue},
		{refusing("n2"), awa.StopReboot, 15 * time.Minute, AgentDown},
		{refusing("n2"), awa.StopShutdown, time.Second, ShutDown},
		{silent("n2"), awa.StopShutdown, time.Hour, ShutDown},
		{refusing("n2"), awa.StopShutdown, time.Hour, AgentDown},
		{refusing("n2"), awa.StopService, time.Hour, Stopped},
		{silent("n2"), awa.StopService, time.Hour, StoppedSilent},
		{onlyPing("n2"), awa.StopRestart, time.Minute, OnlyPing},
		{onlyPing("n2"), awa.StopReboot, time.Minute, Rebooting},
		{onlyPing("n2"), awa.StopReboot, 15 * time.Minute, OnlyPing},
		{onlyPing("n2"), awa.StopShutdown, time.Minute, ShutDown},
		{onlyPing("n2"), awa.StopShutdown, time.Hour, OnlyPing},
		{onlyPing("n2"), awa.StopService, time.Hour, Stopped},
		{hung, awa.StopService, time.Hour, Hung},
	} {
		test.node.Goodbye = &awa.Goodbye{At: now.Add(-test.ago), Reason: test.reason}
		if got := Diagnose(statusOf(test.node, online("n3")), now)[0].Cause; got != test.want {
			t.Errorf("%s after a %s %v ago: got %s, want %s", test.node.Symptom.Name(), test.reason, test.ago, got, test.want)
		}
	}
}

func TestHasMoved(t *testing.T) {
	for addresses, want := range map[string]bool{
		"10.0.0.3 10.0.0.33": true, "10.0.0.3 10.0.0.3": false, "10.0.0.3 fd00::3": false, "10.0.0.3 127.0.0.1": false,
		"10.0.0.3 ": false, "db1.test 10.0.0.33": false, "fe80::3%eth0 fe80::3": false,
	} {
		n := silent("n2")
		n.Node.Host, n.CallsFrom, _ = strings.Cut(addresses, " ")
		if hasMoved(&n) != want {
			t.Errorf("listed and calling at %q: want %v", addresses, want)
		}
	}
}

func TestGroup(t *testing.T) {
	servers := func(first, last int, rack string, state func(string) awa.NodeStatus) (all []awa.NodeStatus) {
		for i := first; i <= last; i++ {
			n := state(fmt.Sprint("n", i))
			n.Node.Labels = map[string]string{"rack": rack}
			all = append(all, n)
		}
		return all
	}
	island := statusOf(append(servers(2, 3, "a", online), servers(4, 9, "b", silent)...)...)
	island.Nodes[0].Node.Labels = map[string]string{"rack": "a"}
	checked := online("n2")
	checked.Checks = []awa.CheckResult{{Name: "apt", State: awa.CheckWarning, Text: "curl: (7) no"},
		{Name: "raid", State: awa.CheckCritical, Text: "md0 degraded"}}
	skewed := func(name string) awa.NodeStatus {
		n := online(name)
		n.Skew, n.SkewError = time.Minute, time.Millisecond
		return n
	}
	wantSentences(t, "groups", map[string]awa.ClusterStatus{
		"a rack":                    statusOf(append(servers(2, 41, "r7", silent), servers(42, 81, "r8", online)...)...),
		"half a rack":               statusOf(append(servers(2, 40, "r7", silent), servers(41, 80, "r7", online)...)...),
		"both other agents":         statusOf(silent("n2"), silent("n3")),
		"all other agents":          statusOf(servers(2, 31, "r7", silent)...),
		"an island with a label":    island,
		"an island without a label": statusOf(append(servers(2, 2, "r7", online), servers(3, 7, "r7", silent)...)...),
		"two local checks":          statusOf(checked),
		"both other clocks":         statusOf(skewed("n2"), skewed("n3")),
	})
}

// Every template expands, for one subject and for several, and an advice with a command names its server.
func TestWordings(t *testing.T) {
	for _, cause := range Causes() {
		for _, nodes := range [][]awa.Node{{online("n2").Node}, {online("n2").Node, online("n3").Node}} {
			f := Finding{Cause: cause, Nodes: nodes, Observer: "n1", At: now}
			all := []string{f.Headline(), f.StillHeadline(), f.EndHeadline(time.Minute), f.PastHeadline(0), f.Why(),
				f.Advice().String()}
			if text := strings.Join(all, "\n"); strings.ContainsAny(text, "{}[]|`") || slices.Contains(all[:4], "") {
				t.Errorf("the wordings of %s have markup or are empty, want plain sentences:\n%s", cause, text)
			}
			if advice := f.Advice(); advice.HasCommand() && advice.On == "" {
				t.Errorf("%s: no server for %q", cause, advice)
			}
		}
	}
	for _, code := range awa.HealthCodes() {
		if !slices.Contains(Causes(), Cause(code)) {
			t.Errorf("%s has no words", code)
		}
	}
}

// Only the code of n2 reaches the other agents, without its advice.
func TestNotReached_advisesToAcceptOnEveryAgent(t *testing.T) {
	st := statusOf(online("n2"), online("n3"), online("n4"))
	for i := range st.Nodes {
		st.Nodes[i].Node.ID = uint64(i + 1)
	}
	st.Nodes[2].Self = &awa.Self{Sees: []uint64{2}}
	st.Nodes[3].Self = &awa.Self{Sees: []uint64{2}}
	st.Health = []awa.Condition{awa.NotReached.Condition("n2")}
	const want = "run `awa-agent path accept n2 n3 n4`"
	if found := Diagnose(st, now); len(found) != 1 || !strings.HasSuffix(found[0].Advice().Do, want) {
		t.Errorf("the findings are %+v, want one whose advice ends with %s", found, want)
	}
}
