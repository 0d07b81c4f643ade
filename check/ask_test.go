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
)

const a1 = "10.0.0.1:25483"

type agent = func(context.Context) (awa.ClusterStatus, error)

type agents = map[string]agent

// outlive lets the bubble's time run until the agents that ignore their
// context have ended, as the end of the process ends them.
func outlive() { time.Sleep(2 * time.Hour) }

func TestCheck_severalAgents(t *testing.T) {
	well, seen := cluster(3), cluster(3, 3)
	seen.Agent = "n2"
	lonely, other := cluster(3, 2, 3), cluster(3, 1, 3)
	lonely.Isolated, other.Isolated, other.Agent = true, true, "n2"
	founder, stray := cluster(1), cluster(3)
	founder.Cluster = "another"
	stray.Health = []awa.Condition{{Code: awa.OtherHistory, Agent: "n1", Text: "n1 is about to follow"}}
	unlisted, stranger, empty := cluster(3), cluster(3), cluster(0)
	unlisted.Health = []awa.Condition{{Code: awa.Unlisted, Agent: "n1", Text: "this agent was removed"}}
	stranger.Health = []awa.Condition{{Code: awa.Unlisted, Text: "n9 is not on the list"}}
	old := cluster(2)
	old.Health = []awa.Condition{{Code: awa.OldList, Agent: "n1", Text: "the node list of n1 is 2 changes old"}}
	const n3 = "CRITICAL - n3 is offline: server up, agent not running"
	const readOnly = "CRITICAL - n2 and n3 are offline: server up, agent not running. " +
		"Node list is read-only (1 of 3 online) |"
	dark := cluster(3, 2, 3)
	dark.Isolated = true
	dark.Nodes[1].Error, dark.Nodes[2].Error = "no answer within 1s", "no answer within 1s"
	const silent = "CRITICAL - n2 and n3 are offline: no answer"
	at := func(ms time.Duration, st awa.ClusterStatus) agent { return after(ms*time.Millisecond, st) }
	late, stopping := never(0), refuse(&awa.Fault{Code: awa.ErrStopping, Text: "it is shutting down"})
	shortage := &awa.Fault{Code: awa.ErrShortage, Text: "too many open files"}
	for _, c := range []struct {
		agents []agent // 10.0.0.1, 10.0.0.2, …; nil refuses connections
		args   string
		times  string // when each is asked, and when the check ends
		line   string
	}{
		// The next agent is asked when one fails, and beside one that is slow.
		{[]agent{at(20, well), nil}, "", "[0s] 20ms", "OK - 3 nodes online |"},
		{[]agent{nil, at(20, seen)}, "", "[0s 0s] 20ms", n3 + " (2 of 3 online) |"},
		{[]agent{refuse(awa.NotJoined("")), at(0, well)}, "", "[0s 0s] 0s", "OK - 3 nodes online |"},
		{[]agent{at(3000, well), at(20, seen)}, "", "[0s 500ms] 520ms", n3},
		{[]agent{at(600, well), at(1000, seen)}, "", "[0s 500ms] 600ms", "OK"},
		{[]agent{at(1000, well), nil, at(2000, seen)}, "", "[0s 500ms 500ms] 1s", "OK"},
		{[]agent{late, late, at(0, seen)}, "", "[0s 500ms 1s] 1s", n3},
		{[]agent{late, late, at(100, well)}, "-t 0.6 --timeout-state critical", "[0s 100ms 200ms] 300ms", "OK"},

		// A better view replaces a poor one.
		{[]agent{at(20, lonely), at(20, seen)}, "", "[0s 20ms] 40ms", n3 + ". 10.0.0.1:25483 reaches no other agent ("},
		{[]agent{at(0, founder), at(0, seen)}, "", "[0s 0s] 0s", n3 + ". 10.0.0.1:25483 is alone on its list, not on it"},
		{[]agent{at(0, stray), at(0, well)}, "", "[0s 0s] 0s", "OK - 3 nodes online. 10.0.0.1:25483 is alone"},
		{[]agent{at(0, unlisted), at(0, well)}, "", "[0s 0s] 0s", "OK - 3 nodes online. 10.0.0.1:25483 is alone"},
		{[]agent{at(0, old), at(0, seen)}, "", "[0s 0s] 0s", n3 + ". 10.0.0.1:25483 has an old node list ("},
		{[]agent{at(0, empty), at(0, well)}, "--node n1", "[0s 0s] 0s", "OK - n1 online"},
		{[]agent{at(0, founder), at(0, seen)}, "--node n1,n3", "[0s 0s] 0s", n3},

		// These views are not poor.
		{[]agent{at(0, stranger), at(0, well)}, "", "[0s] 0s", "WARNING - n9 is not on the list (3 nodes online) |"},
		{[]agent{at(0, founder), at(0, well)}, "--node n1", "[0s] 0s", "OK - n1 online"},
		{[]agent{at(0, founder)}, "", "[0s] 0s", "OK - 1 node online |"},

		// Without a good view, the best poor one counts.
		{[]agent{at(0, stray), nil}, "", "[0s 0s] 0s", "CRITICAL - n1 follows another node list (3 nodes online) |"},
		{[]agent{at(0, old), nil}, "--node n2", "[0s 0s] 0s", "WARNING - the node list of n1 is 2 changes old (n2 online"},
		{[]agent{at(0, well), at(0, seen)}, "--node n1,n9", "[0s 0s] 0s", "UNKNOWN - the node list of n1 has no node n9"},
		{[]agent{at(0, lonely), nil}, "", "[0s 0s] 0s", readOnly},
		{[]agent{at(0, lonely), late}, "-t 4", "[0s 0s] 3.8s", readOnly},
		{[]agent{at(0, lonely), at(0, other)}, "", "[0s 0s] 0s", readOnly},
		{[]agent{at(0, founder), at(0, cluster(1))}, "", "[0s 0s] 0s", "CRITICAL - 10.0.0.2:25483 belongs to another cluster"},
		{[]agent{at(0, founder), at(0, other)}, "", "[0s 0s] 0s", "CRITICAL - n1 and n3 are offline: "},
		{[]agent{at(0, lonely), at(0, stray)}, "", "[0s 0s] 0s", "CRITICAL - n1 follows another node list."},

		// If the check gets no answer from another agent either, the first agent's network is not in doubt.
		{[]agent{at(0, dark)}, "", "[0s] 0s", silent + ", though n1 itself may be cut off. "},
		{[]agent{at(0, dark), at(0, dark), late}, "-t 4", "[0s 0s 0s] 3.8s", silent + ", though n1 itself"},
		{[]agent{at(0, dark), late}, "-t 4", "[0s 0s] 3.8s", silent + ". Node list is read-only"},

		// No agent has a status.
		{[]agent{nil}, "-p 99 -H [::1]:7", "[0s 0s] 0s",
			"CRITICAL - no status: agent 10.0.0.1:99 refuses connections, [::1]:7 refuses connections | state=2;;;0;3"},
		{[]agent{late, at(9000, well)}, "-t 4", "[0s 500ms] 3.8s",
			"UNKNOWN - no status: agent 10.0.0.1:25483: connect: no answer within 4s, 10.0.0.2:25483: reply: no answer within 4s"},
		{[]agent{never(time.Hour), stopping}, "-t 500ms", "[0s 125ms] 450ms",
			"UNKNOWN - no status: agent 10.0.0.1:25483: no answer within 500ms, 10.0.0.2:25483: it is shutting down |"},
		{[]agent{stopping, stopping}, "", "[0s 0s] 0s", "CRITICAL"},
		{[]agent{stopping, stopping}, "--no-answer-state warning --timeout-state ok", "[0s 0s] 0s", "WARNING"},
		{[]agent{stopping, late}, "-t 4 --no-answer-state critical --timeout-state OK", "[0s 0s] 3.8s", "OK"},
		{[]agent{late, late}, "-t 4 --node n1 --timeout-state critical", "[0s 500ms] 3.8s", "CRITICAL"},

		// A shortage, here or at an agent, says nothing of the cluster.
		{[]agent{refuse(&awa.PingError{Stage: awa.StageConnect, Err: shortage})}, "", "[0s] 0s",
			"UNKNOWN - no status: agent 10.0.0.1:25483: connect: too many open files"},
		{[]agent{nil, refuse(shortage)}, "--no-answer-state ok", "[0s 0s] 0s", "UNKNOWN"},
		{[]agent{refuse(shortage), at(0, well)}, "", "[0s 0s] 0s", "OK"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, start, hosts := &fake{agents: agents{}}, time.Now(), ""
			for i, a := range c.agents {
				host := fmt.Sprint("10.0.0.", i+1)
				f.agents[host+":25483"], hosts = a, hosts+host+","
			}
			code, out, errs := checkWith(t, t.Context(), f, strings.Fields("-H "+hosts+" "+c.args)...)
			took := time.Since(start)
			outlive()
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

// TestPrinter_late has a result that comes when the time is over: to say it is worth more than to be in time.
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

// stuck is a stdout that takes nothing until the test ends.
type stuck struct{ end <-chan struct{} }

func (s stuck) Write(b []byte) (int, error) { <-s.end; return len(b), nil }

func TestCheck_stuckStdout(t *testing.T) {
	for name, test := range map[string]struct {
		args   []string
		signal time.Duration // when it comes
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
				f := &fake{agents: agents{"127.0.0.1:25483": after(0, cluster(3)), a1: never(0)}}
				code := check(ctx, with(f), test.args, nil, stuck{end}, &errs)
				if took := time.Since(start); code != 3 || took != test.took || errs.String() != "check_awa: timed out "+
					"writing to standard output\n" {
					t.Errorf("exit code %d after %v, want 3 after %v, and on stderr %q", code, took, test.took, errs.String())
				}
			})
		})
	}
}
