package report_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

// status builds the status for a test. Its methods return a changed copy, and take node ids, which start at 1.
type status awa.ClusterStatus

type node = awa.NodeStatus

var now = time.Date(2026, 11, 23, 18, 0, 0, 123456789, time.UTC)

// cluster returns the status that n1 has of n healthy nodes.
func cluster(n int) status {
	st := status{
		Cluster: "7d0c1fe2a95b4c6d8e3f00112233aabb", Agent: "n1", Leader: "n2", Voters: []string{"n1", "n2", "n3"},
		State: uint64(n), SweptAt: now.Add(-10 * time.Millisecond), Took: 4200 * time.Microsecond,
	}
	for i := range n {
		st.Nodes = append(st.Nodes, awa.NodeStatus{
			Node: awa.Node{
				ID: uint64(i + 1), Name: fmt.Sprintf("n%d", i+1),
				Host: fmt.Sprintf("10.0.%d.%d", i/250, i%250+1), Port: awa.DefaultPort,
			},
			Verdict: awa.Online, RTT: time.Duration(200+i) * time.Microsecond, Since: now.Add(-time.Hour),
			Skew: time.Duration(i%5-2) * 100 * time.Microsecond, SkewError: time.Duration(100+i) * time.Microsecond,
		})
	}
	return st
}

// site returns a cluster whose node names follow the format name. The first five sixths of the nodes are in racks of
// twelve.
func site(name string, n int) status {
	st := cluster(n)
	for i := range st.Nodes {
		st.Nodes[i].Node.Name = fmt.Sprintf(name, i+1)
		st.Nodes[i].Node.Labels = map[string]string{"env": "prod"}
		if i < n/6*5 {
			st.Nodes[i].Node.Labels["rack"] = fmt.Sprintf("r%d", i/12+1)
		}
	}
	st.Agent, st.Leader, st.Voters = st.Nodes[0].Node.Name, st.Nodes[0].Node.Name, nil
	return st
}

func web(n int) status { return site("web%d", n) }
func app(n int) status { return site("app%03d", n) }

// with applies a change to the nodes with the given ids.
func (st status) with(change func(*node), ids ...uint64) status {
	st.Nodes = slices.Clone(st.Nodes)
	for _, id := range ids {
		change(&st.Nodes[id-1])
	}
	return st
}

// withRange applies a change to the nodes from first through last.
func (st status) withRange(first, last uint64, change func(*node)) status {
	return st.with(change, idRange(1, first, last)...)
}

// idRange returns the ids from first through last, in steps.
func idRange(step, first, last uint64) (ids []uint64) {
	for id := first; id <= last; id += step {
		ids = append(ids, id)
	}
	return ids
}

// withHealth adds a health code. text replaces the default text, and has the advice after a colon.
func (st status) withHealth(agent string, code awa.HealthCode, text ...string) status {
	c := code.Condition(agent)
	if len(text) > 0 {
		detail, do, _ := strings.Cut(text[0], ": ")
		c = awa.Condition{Code: code, Agent: agent, Text: text[0], Detail: detail, Do: do}
	}
	st.Health = append(slices.Clip(st.Health), c)
	return st
}

func (st status) isolated() status {
	st.Isolated = true
	return st
}

func (st status) withVoters(names string) status {
	st.Voters = strings.Fields(names)
	return st
}

// Changes to a node, for status.with and status.withRange.
var (
	silent      = offline(awa.StageConnect, "no answer within 1s")
	refusing    = offline(awa.StageConnect, "connection refused")
	noRoute     = offline(awa.StageConnect, "no route to host")
	nameUnknown = offline(awa.StageResolve, "no such host")
	otherKey    = mismatch(awa.StageTLS, awa.OtherKey+"81bf508d) than its caller (c2cb3afd): use the same key file")
	maintained  = maintainedFor(time.Hour)
)

func registered(n *node)                { n.Node.UID = "u" }
func flapping(n *node)                  { n.Flapping = 7 }
func verdict(v awa.Verdict) func(*node) { return func(n *node) { n.Verdict = v } }
func asked(others int) func(*node)      { return func(n *node) { n.Asked = others } }
func rtt(d time.Duration) func(*node)   { return func(n *node) { n.RTT = d } }

func both(first, second func(*node)) func(*node) {
	return func(n *node) {
		first(n)
		second(n)
	}
}

func offline(stage awa.Stage, why string) func(*node) {
	return func(n *node) {
		n.Verdict = awa.Offline
		n.Stage = stage
		n.Error = why
		n.Symptom = awa.Event{Verdict: awa.Offline, Why: string(stage) + ": " + why}.PingCause()
		n.RTT = 0
		n.Since = now.Add(-time.Minute)
	}
}

func mismatch(stage awa.Stage, why string) func(*node) {
	return both(offline(stage, why), verdict(awa.Mismatch))
}

func replacedBy(agent string) func(*node) {
	return mismatch(awa.StageReply, "another agent answers there: "+agent+" of this cluster")
}

// reinstalled makes an agent answer with the node's name and a new uid.
func reinstalled(n *node) {
	both(registered, replacedBy(n.Node.Name+" with another uid"))(n)
	n.Self = &awa.Self{Name: n.Node.Name, UID: "new"}
}

// foreign makes an agent of another cluster answer.
func foreign(n *node) { mismatch(awa.StageReply, awa.FromOtherCluster+" ("+n.Node.Name+")")(n) }

func unreachable(asked int, seenBy ...string) func(*node) {
	return both(silent, func(n *node) { n.Verdict, n.Asked, n.SeenBy = awa.Unreachable, asked, seenBy })
}

func stopped(why awa.StopReason, ago time.Duration) func(*node) {
	return both(refusing, func(n *node) { n.Goodbye = &awa.Goodbye{At: now.Add(-ago), Reason: why} })
}

func temporary(n *node) { n.Node.Ephemeral = "72h" }

// maintainedFor puts a node under a maintenance that ends after d.
func maintainedFor(d time.Duration) func(*node) {
	return func(n *node) { n.Node.Maintenance = now.Add(d).Format(time.RFC3339) }
}

func skewed(ms, giveOrTake time.Duration) func(*node) {
	return func(n *node) { n.Skew, n.SkewError = ms*time.Millisecond, giveOrTake*time.Millisecond }
}

// notSeeing makes a node's agent report that it doesn't see the nodes with the given ids.
func notSeeing(ids ...uint64) func(*node) {
	return func(n *node) { n.Self = &awa.Self{Sees: append([]uint64{}, ids...)} }
}

func checked(name string, state awa.CheckState, text string) func(*node) {
	return func(n *node) { n.Checks = append(n.Checks, awa.CheckResult{Name: name, State: state, Text: text}) }
}

// parse reads settings such as "node=n1 critical=10%".
func parse(settings string) (report.Rules, report.Selection, error) {
	var s report.Settings
	for pair := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(pair, "=")
		if !s.Set(name, value) {
			return report.Rules{}, report.Selection{}, errors.New("no setting " + name)
		}
	}
	return s.Parse()
}

// judge evaluates a status with the given settings; see parse.
func judge(t *testing.T, st status, settings string) report.Result {
	t.Helper()
	rules, sel, err := parse(settings)
	testaid.NoError(t, err)
	return report.Evaluate(awa.ClusterStatus(st), sel, rules, now)
}

// withFailedAgent adds to r an agent that was asked first and failed with err.
func withFailedAgent(err error, r report.Result) report.Result {
	r.Failures = []report.Failure{{Agent: "10.0.0.9:25483", Err: err}}
	return r
}

// render returns a result in the named format.
func render(t *testing.T, format string, r report.Result, o report.Options) string {
	t.Helper()
	f, err := report.ParseFormat(format)
	testaid.NoError(t, err)
	var b strings.Builder
	testaid.NoError(t, f.Write(&b, r, o))
	return b.String()
}

// assertMatch fails the test unless got matches the pattern, in which … matches any text.
func assertMatch(t *testing.T, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), "…", ".*") + "$").MatchString(got) {
		t.Errorf("\ngot  %s\nwant %s", got, pattern)
	}
}
