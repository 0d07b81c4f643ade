package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
)

const a1 = "10.0.0.1:25483"

type agent = func(context.Context) (awa.ClusterStatus, error)

type agents = map[string]agent

// drainCalls advances synctest's clock until the calls that ignore their context have returned. In production, they end
// when the process exits.
func drainCalls() { time.Sleep(2 * time.Hour) }

func TestCheck_severalAgents(t *testing.T) {
	healthy := cluster(3)
	n3Down := cluster(3, 3)
	n3Down.Agent = "n2"
	isolated := cluster(3, 2, 3)
	isolated.Isolated = true
	isolatedN2 := cluster(3, 1, 3)
	isolatedN2.Isolated = true
	isolatedN2.Agent = "n2"
	founder := cluster(1)
	founder.Cluster = "another"
	otherHistory := cluster(3)
	otherHistory.Health = []awa.Condition{{Code: awa.OtherHistory, Agent: "n1", Text: "n1 is about to follow"}}
	empty := cluster(0)
	unlisted := cluster(3)
	unlisted.Health = []awa.Condition{{Code: awa.Unlisted, Agent: "n1", Text: "this agent was removed"}}
	stranger := cluster(3)
	stranger.Health = []awa.Condition{awa.NewCondition(awa.Unlisted, "", "n9 is not on the list", "")}
	old := cluster(2)
	old.Health = []awa.Condition{awa.NewCondition(awa.OldList, "n1", "the node list of n1 is 2 changes old", "")}
	n3 := "CRITICAL - " + say.AgentDown.Plugin("n3")
	readOnly := "CRITICAL - " + say.AgentDown.Plugin("n2 and n3") + ". " +
		say.ReadOnly() + " (1 of 3 online) |"
	cutOff := cluster(3, 2, 3)
	cutOff.Isolated = true
	cutOff.Nodes[1].Error, cutOff.Nodes[2].Error = "no answer within 1s", "no answer within 1s"
	cutOff.Nodes[1].Symptom, cutOff.Nodes[2].Symptom = awa.CauseNoAnswer, awa.CauseNoAnswer
	silent := "CRITICAL - " + say.NoAnswer.Plugin("n2 and n3")
	at := func(ms time.Duration, st awa.ClusterStatus) agent { return answerAfter(ms*time.Millisecond, st) }
	hung := hang(0)
	stopping := failWith(&awa.Fault{Code: awa.ErrStopping, Text: "it is shutting down"})
	shortage := &awa.Fault{Code: awa.ErrShortage, Text: "too many open files"}
	for _, c := range []struct {
		agents []agent // 10.0.0.1, 10.0.0.2, …; nil refuses connections
		args   string
		times  string // when each is asked, and when the check ends
		line   string
	}{
		// The next agent is asked if an agent fails, and in parallel if an agent is slow.
		{[]agent{at(20, healthy), nil}, "", "[0s] 20ms", "OK - 3 nodes online |"},
		{[]agent{nil, at(20, n3Down)}, "", "[0s 0s] 20ms", n3 + " (2 of 3 online) |"},
		{[]agent{failWith(awa.NotJoined("")), at(0, healthy)}, "", "[0s 0s] 0s", "OK - 3 nodes online |"},
		{[]agent{at(3000, healthy), at(20, n3Down)}, "", "[0s 500ms] 520ms", n3},
		{[]agent{at(600, healthy), at(1000, n3Down)}, "", "[0s 500ms] 600ms", "OK"},
		{[]agent{at(1000, healthy), nil, at(2000, n3Down)}, "", "[0s 500ms 500ms] 1s", "OK"},
		{[]agent{hung, hung, at(0, n3Down)}, "", "[0s 500ms 1s] 1s", n3},
		{[]agent{hung, hung, at(100, healthy)}, "-t 0.6 --timeout-state critical", "[0s 100ms 200ms] 300ms", "OK"},

		// A better view replaces a poor one.
		{[]agent{at(20, isolated), at(20, n3Down)}, "", "[0s 20ms] 40ms", n3 + ". 10.0.0.1:25483 reaches no other agent ("},
		{[]agent{at(0, founder), at(0, n3Down)}, "", "[0s 0s] 0s", n3 + ". 10.0.0.1:25483 is alone on its list, not on it"},
		{[]agent{at(0, otherHistory), at(0, healthy)}, "", "[0s 0s] 0s", "OK - 3 nodes online. 10.0.0.1:25483 is alone"},
		{[]agent{at(0, unlisted), at(0, healthy)}, "", "[0s 0s] 0s", "OK - 3 nodes online. 10.0.0.1:25483 is alone"},
		{[]agent{at(0, old), at(0, n3Down)}, "", "[0s 0s] 0s", n3 + ". 10.0.0.1:25483 has an old node list ("},
		{[]agent{at(0, empty), at(0, healthy)}, "--node n1", "[0s 0s] 0s", "OK - n1 online"},
		{[]agent{at(0, founder), at(0, n3Down)}, "--node n1,n3", "[0s 0s] 0s", n3},

		// These views are not poor.
		{[]agent{at(0, stranger), at(0, healthy)}, "", "[0s] 0s", "WARNING - n9 is not on the list (3 nodes online) |"},
		{[]agent{at(0, founder), at(0, healthy)}, "--node n1", "[0s] 0s", "OK - n1 online"},
		{[]agent{at(0, founder)}, "", "[0s] 0s", "OK - 1 node online |"},

		// Without a good view, the best poor one counts.
		{[]agent{at(0, otherHistory), nil}, "", "[0s 0s] 0s", "CRITICAL - " + say.Of(awa.OtherHistory).Headline("n1") +
			" (3 nodes online) |"},
		{[]agent{at(0, old), nil}, "--node n2", "[0s 0s] 0s", "WARNING - the node list of n1 is 2 changes old (n2 online"},
		{[]agent{at(0, healthy), at(0, n3Down)}, "--node n1,n9", "[0s 0s 0s] 0s", "UNKNOWN - n9 is not on the node list of n1"},
		{[]agent{at(0, isolated), nil}, "", "[0s 0s] 0s", readOnly},
		{[]agent{at(0, isolated), hung}, "-t 4", "[0s 0s] 3.8s", readOnly},
		{[]agent{at(0, isolated), at(0, isolatedN2)}, "", "[0s 0s] 0s", readOnly},
		{[]agent{at(0, founder), at(0, cluster(1))}, "", "[0s 0s] 0s", "CRITICAL - 10.0.0.2:25483 belongs to another cluster"},
		{[]agent{at(0, founder), at(0, isolatedN2)}, "", "[0s 0s] 0s", "CRITICAL - " + say.Offline("n1 and n3") + ": "},
		{[]agent{at(0, isolated), at(0, otherHistory)}, "", "[0s 0s] 0s",
			"CRITICAL - " + say.Of(awa.OtherHistory).Headline("n1") + "."},

		// If the check gets no answer from another agent either, the first agent's network is not in doubt.
		{[]agent{at(0, cutOff)}, "", "[0s] 0s", silent + ", though n1 itself may be cut off. "},
		{[]agent{at(0, cutOff), at(0, cutOff), hung}, "-t 4", "[0s 0s 0s] 3.8s", silent + ", though n1 itself"},
		{[]agent{at(0, cutOff), hung}, "-t 4", "[0s 0s] 3.8s", silent + ". " + say.ReadOnly()},

		// No agent returns a status.
		{[]agent{nil}, "-p 99 -H [::1]:7", "[0s 0s] 0s",
			"CRITICAL - no status: agent 10.0.0.1:99 refuses connections, [::1]:7 refuses connections | state=2;;;0;3"},
		{[]agent{hung, at(9000, healthy)}, "-t 4", "[0s 500ms] 3.8s",
			"UNKNOWN - no status: agent 10.0.0.1:25483: connect: no answer within 4 s, 10.0.0.2:25483: reply: no answer within 4 s"},
		{[]agent{hang(time.Hour), stopping}, "-t 500ms", "[0s 125ms] 450ms",
			"UNKNOWN - no status: agent 10.0.0.1:25483: no answer within 500 ms, 10.0.0.2:25483: it is shutting down |"},
		{[]agent{stopping, stopping}, "", "[0s 0s] 0s", "CRITICAL"},
		{[]agent{stopping, stopping}, "--no-answer-state warning --timeout-state ok", "[0s 0s] 0s", "WARNING"},
		{[]agent{stopping, hung}, "-t 4 --no-answer-state critical --timeout-state OK", "[0s 0s] 3.8s", "OK"},
		{[]agent{hung, hung}, "-t 4 --node n1 --timeout-state critical", "[0s 500ms] 3.8s", "CRITICAL"},

		// A lack of resources, in check_awa or in an agent, says nothing about the cluster.
		{[]agent{failWith(&awa.PingError{Stage: awa.StageConnect, Err: shortage})}, "", "[0s] 0s",
			"UNKNOWN - no status: agent 10.0.0.1:25483: connect: too many open files"},
		{[]agent{nil, failWith(shortage)}, "--no-answer-state ok", "[0s 0s] 0s", "UNKNOWN"},
		{[]agent{failWith(shortage), at(0, healthy)}, "", "[0s 0s] 0s", "OK"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &fake{agents: agents{}}
			start := time.Now()
			hosts := ""
			for i, a := range c.agents {
				host := fmt.Sprint("10.0.0.", i+1)
				f.agents[host+":25483"] = a
				hosts += host + ","
			}
			code, out, errs := checkWith(t, t.Context(), f, strings.Fields("-H "+hosts+" "+c.args)...)
			took := time.Since(start)
			drainCalls()
			f.mu.Lock()
			defer f.mu.Unlock()
			if times := fmt.Sprint(f.asked, took); times != c.times || errs != "" || !strings.HasPrefix(out, "AWA "+c.line) ||
				!strings.HasPrefix(c.line, report.State(code).String()) {
				t.Errorf("%s: exit code %d, %s: %s%swant %s: %s", c.args, code, times, out, errs, c.times, c.line)
			}
		})
	}
}

func TestCheck_panic(t *testing.T) {
	for format, want := range map[string]string{
		"nagios": "AWA UNKNOWN - internal error: so it goes\n",
		"influx": `awa_cluster state=3i,error="internal error: so it goes" `,
	} {
		f := &fake{agents: agents{"127.0.0.1:25483": func(context.Context) (awa.ClusterStatus, error) {
			panic("so it goes")
		}}}
		code, out, errs := checkWith(t, t.Context(), f, "-o", format)
		if code != 3 || !strings.HasPrefix(out, want) || !strings.Contains(errs, "goroutine") {
			t.Errorf("exit code %d with %q and on stderr %q", code, out, errs)
		}
	}
}

// A result is printed even after the deadline, because a late result is better than none.
func TestPrinter_late(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out, errs strings.Builder
		p := printer{ctx: t.Context(), stdout: &out, stderr: &errs, format: report.DefaultFormat(), deadline: time.Now()}
		code := p.print(report.NoAnswer(nil, report.Critical, time.Now()))
		if want := "AWA CRITICAL - no agent was asked\n"; code != 2 || out.String() != want || errs.Len() > 0 {
			t.Errorf("exit code %d with %q, and on stderr %q", code, &out, &errs)
		}
	})
}

// stuck is a stdout that blocks every write until the test ends.
type stuck struct{ end <-chan struct{} }

func (s stuck) Write(b []byte) (int, error) { <-s.end; return len(b), nil }

func TestCheck_stuckStdout(t *testing.T) {
	for name, test := range map[string]struct {
		args   []string
		signal time.Duration // when the signal arrives
		took   time.Duration
	}{
		"until the time is over":   {[]string{"-t", "2"}, time.Hour, 2 * time.Second},
		"a signal ends it":         {[]string{"-t", "2"}, time.Second, time.Second},
		"wrong usage":              {[]string{"-x"}, time.Hour, defaultTimeout},
		"a signal, then the write": {[]string{"-H", a1, "-t", "60"}, time.Second, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), test.signal)
				defer cancel()
				end := make(chan struct{})
				defer close(end)
				var errs strings.Builder
				start := time.Now()
				f := &fake{agents: agents{"127.0.0.1:25483": answerAfter(0, cluster(3)), a1: hang(0)}}
				code := check(ctx, connectTo(f), test.args, nil, stuck{end}, &errs)
				if took := time.Since(start); code != 3 || took != test.took || errs.String() != "check_awa: timed out "+
					"writing to standard output\n" {
					t.Errorf("exit code %d after %v, want 3 after %v, and on stderr %q", code, took, test.took, errs.String())
				}
			})
		})
	}
}
