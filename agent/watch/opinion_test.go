package watch_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// prober is a Prober of fake agents.
type prober struct {
	see   []awa.Node // agents that reach the nodes that they are asked about
	only  uint64     // if not 0, the only node that they reach
	mute  []awa.Node // agents that fail
	err   error      // their error; nil means "no answer"
	after time.Duration

	absent bool // all agents fail

	asked  atomic.Int64 // how many requests there were
	within atomic.Int64 // the time limit of the last request
}

func (p *prober) Opinions(ctx context.Context, addr string, q awa.ProbeQuery) ([]awa.Opinion, error) {
	p.asked.Add(1)
	p.within.Store(int64(q.Within))
	isAsked := func(n awa.Node) bool { return n.Addr() == addr }
	failure := cmp.Or(p.err, errors.New("no answer"))
	if p.absent {
		return nil, failure
	}
	if p.after > 0 && wait(ctx, p.after) != nil {
		return nil, failure
	}
	if slices.ContainsFunc(p.mute, isAsked) {
		return nil, failure
	}
	var all []awa.Opinion
	for _, id := range q.Nodes {
		o := awa.Opinion{ID: id, Verdict: awa.Offline, Stage: awa.StageConnect}
		if slices.ContainsFunc(p.see, isAsked) && cmp.Or(p.only, id) == id {
			o = awa.Opinion{ID: id, Verdict: awa.Online}
		}
		all = append(all, o)
	}
	return all, nil
}

// useProber makes the Monitor ask p for second opinions.
func (s *scene) useProber(p *prober) *prober {
	s.cfg.OpinionClient = p
	return p
}

// A node that failed is unreachable if another agent reaches it. Otherwise this agent's verdict is kept.
func TestMonitor_Sweep_second_opinion(t *testing.T) {
	both := nodes(3)[1:] // n1 is this agent, and n4 is the node under test
	n2, n3 := both[:1], both[1:]
	stranger := reply{stage: awa.StageReply, err: awa.ErrNoAgent}
	for name, c := range map[string]struct {
		own       reply
		see, mute []awa.Node
		requests  int
		want      string // the status, the agents that reach it, and the number of opinions
	}{
		"nobody sees it":                 {refuses, nil, nil, 2, "offline connect: connection refused, [] of 2"},
		"one sees it":                    {refuses, n3, nil, 2, "unreachable connect: connection refused, [n3] of 2"},
		"all see it":                     {blackHole, both, nil, 2, "unreachable connect: no answer within 1s, [n2 n3] of 2"},
		"one has no opinion":             {refuses, nil, n2, 2, "offline connect: connection refused, [] of 1"},
		"one sees it, one has none":      {refuses, n3, n2, 2, "unreachable connect: connection refused, [n3] of 1"},
		"nobody has an opinion":          {refuses, nil, both, 2, "offline connect: connection refused, [] of 0"},
		"a stranger, and nobody sees it": {stranger, nil, nil, 2, "mismatch reply: no_agent, [] of 2"},
		"a stranger here, itself there":  {stranger, n2, nil, 2, "unreachable reply: no_agent, [n2] of 2"},
		"online is not asked about":      {answers, nil, nil, 0, "online, [] of 0"},
	} {
		runCase(t, name, 4, func(s *scene) {
			s.self = selfOf(s.list[0])
			s.setReplies(s.list[3], c.own)
			p := s.useProber(&prober{see: c.see, mute: c.mute})
			st := s.sweep()[3]
			s.want("status", fmt.Sprintf("%s, %s of %d", statusText(st), st.SeenBy, st.Asked), c.want)
			s.want("requests", p.asked.Load(), c.requests)
		})
	}
}

// A sweep takes at most 2.2 ping timeouts, even if the agents that it asks never answer.
func TestMonitor_Sweep_whole_time(t *testing.T) {
	for _, dead := range []int{1, 90, 299} {
		for _, timeout := range []time.Duration{time.Second, 250 * ms} {
			runCase(t, fmt.Sprint(dead, " dead at ", timeout), 301, func(s *scene) {
				s.setAllReplies(s.list[1:dead+1], blackHole)
				p := s.useProber(&prober{after: time.Hour})
				s.cfg.PingTimeout = timeout
				s.sweep()
				wantBetween(s, "took", s.now(), timeout, timeout*22/10)
				wantBetween(s, "time for others", time.Duration(p.within.Load()), timeout*3/5, timeout*12/10)
			})
		}
	}
}

// Background sweeps ask again after 30 s about a node that stays away. They ask sooner in the first 10 s in which it is
// unreachable: it may have died between the other agent's ping and ours. A live sweep always asks.
func TestMonitor_Run_asks_now_and_then(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.setReplies(s.list[1], refuses)
		p := s.useProber(&prober{see: s.list})
		at := func(moment time.Duration, want awa.Verdict, asked int) {
			s.Helper()
			advance(moment - s.now())
			st := s.runFor(1).Nodes[1]
			s.want("verdict", st.Verdict, want)
			s.want("opinions", st.Asked, 1)
			s.want("requests", p.asked.Load(), asked)
		}
		at(0, awa.Unreachable, 1)
		at(10*time.Second-1, awa.Unreachable, 2)
		at(10*time.Second, awa.Unreachable, 3)
		p.see = nil
		at(40*time.Second, awa.Unreachable, 3)
		at(40*time.Second+1, awa.Offline, 4)
		s.sweep()
		at(time.Minute, awa.Offline, 5)
	})
}

// An opinion is not reused after its author has said that it misses the node too.
func TestMonitor_Run_witnessMissesItToo(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		witness, dying := s.list[0], s.list[1]
		s.setReplies(dying, refuses)
		p := s.useProber(&prober{see: s.list})
		s.runFor(1)
		advance(10 * time.Second)
		s.want("verdict", s.runFor(1).Nodes[1].Verdict, awa.Unreachable)
		p.see = nil
		s.editAnswer(witness, func(a *awa.Self) { a.Sees = []uint64{dying.ID} })
		s.want("verdict", s.runFor(1).Nodes[1].Verdict, awa.Offline)
	})
}

// If only one of many agents reaches a node, that agent is among those that are asked.
func TestMonitor_Sweep_onlyWitness(t *testing.T) {
	withCluster(t, 9, func(s *scene) {
		witness, hidden := s.list[0], s.list[8]
		s.setReplies(hidden, refuses)
		s.useProber(&prober{see: []awa.Node{witness}})
		for _, n := range s.list[1:8] {
			s.editAnswer(n, func(a *awa.Self) { a.Sees = []uint64{hidden.ID} })
		}
		for range 20 {
			s.want("verdict", s.sweep()[8].Verdict, awa.Unreachable)
		}
	})
}

// An agent that is stopped while it waits for second opinions reports no change.
func TestMonitor_Run_stopped_while_it_asks(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.setReplies(s.list[1], refuses)
		p := s.useProber(&prober{see: s.list, after: 500 * ms})
		s.want("verdict", s.runFor(time.Second).Nodes[1].Verdict, awa.Unreachable)
		s.runFor(100 * ms)
		s.want("requests", p.asked.Load(), 2)
		s.wantEvents()
	})
}

func TestMonitor_Probe(t *testing.T) {
	for name, c := range map[string]struct {
		within, took time.Duration
		ids          []uint64
		want         string
	}{
		"some": {700 * ms, 700 * ms, []uint64{4, 3, 1, 1, 4711}, "1 online; 3 offline connect: no answer within 700ms; " +
			"4 mismatch reply: another agent answers there: n5 of this cluster"},
		"the default time":      {0, time.Second, []uint64{3}, "3 offline connect: no answer within 1s"},
		"no longer than a ping": {time.Hour, time.Second, []uint64{3}, "3 offline connect: no answer within 1s"},
		"too short a silence":   {200 * ms, 200 * ms, []uint64{2, 3}, "2 offline connect: connection refused"},
		"a quarter of a ping":   {250 * ms, 250 * ms, []uint64{3}, "3 offline connect: no answer within 250ms"},
		"nothing":               {time.Second, 0, nil, ""},
	} {
		runCase(t, name, 5, func(s *scene) {
			s.setReplies(s.list[1], refuses)
			s.setReplies(s.list[2], blackHole)
			s.answerAs(s.list[3], selfOf(s.list[4]))
			p := s.useProber(&prober{})
			var got []string
			for _, o := range s.watcher().Probe(s.Context(), awa.ProbeQuery{Nodes: c.ids, Within: c.within}) {
				got = append(got, fmt.Sprint(o.ID, " ", statusText(awa.NodeStatus{Verdict: o.Verdict, Stage: o.Stage, Error: o.Error})))
			}
			s.want("opinions", strings.Join(got, "; "), c.want)
			s.want("took", s.now(), c.took)
			s.want("agents asked", p.asked.Load(), 0)
			s.want("remembered", slices.ContainsFunc(s.list, s.remembers), false)
			s.want("pings of another node", s.pings(s.list[4]), 0)
		})
	}
}

// An agent that calls is running. If no other agent can be asked, only the path from here is known to be cut.
func TestMonitor_Sweep_callers(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.useProber(&prober{})
		call := func(addr string) {
			s.watcher().RecordCall(awa.Caller{UID: s.list[0].UID, Addr: addr, Instance: "i", IP: "::ffff:10.0.0.9"})
			advance(time.Second)
		}
		want := func(when string, verdicts ...awa.Verdict) awa.NodeStatus {
			all := s.sweep()
			s.want(when, []awa.Verdict{all[0].Verdict, all[1].Verdict}, verdicts)
			advance(time.Second)
			return all[0]
		}
		want("all answer", awa.Online, awa.Online)
		call(s.list[0].Addr())
		s.setAllReplies(s.list, refuses)
		want("n1 called before it failed", awa.Offline, awa.Offline)
		want("and not since", awa.Offline, awa.Offline)
		call("10.0.0.9:1")
		want("a copy of n1 calls", awa.Offline, awa.Offline)
		call(s.list[0].Addr())
		s.want("the source", want("n1 calls", awa.Unreachable, awa.Offline).CallsFrom, "10.0.0.9")
		want("that was a moment ago", awa.Unreachable, awa.Offline)
		advance(15 * time.Second)
		want("it has stopped calling", awa.Offline, awa.Offline)
		call(s.list[0].Addr())
		s.setReplies(s.list[1], answers)
		s.want("it calls", want("n2 doesn't reach it either", awa.Offline, awa.Online).Calls, true)
	})
}

// A slow agent still calls while a ping waits for it. If its death then breaks the ping, those calls prove nothing.
func TestMonitor_Sweep_callDuringFirstMiss(t *testing.T) {
	for name, c := range map[string]struct {
		replies   []reply
		wantCalls bool
	}{
		"the connection breaks": {[]reply{reset.delayed(time.Second), refuses}, false},
		"the ping times out":    {[]reply{blackHole}, true},
	} {
		runCase(t, name, 1, func(s *scene) {
			n1 := s.list[0]
			s.sweep()
			s.setReplies(n1, c.replies...)
			time.AfterFunc(100*time.Millisecond, func() {
				s.watcher().RecordCall(awa.Caller{UID: n1.UID, Addr: n1.Addr(), Instance: "i"})
			})
			s.sweep()
			advance(time.Second)
			s.want("it counts as running", s.sweep()[0].Calls, c.wantCalls)
		})
	}
}

// One ping is lost, the agent calls and dies, and a second ping is refused while the first one still waits.
func TestMonitor_Sweep_callBeforeRefusal(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		n1, n2 := s.list[0], s.list[1]
		s.sweep()
		s.setReplies(n1, blackHole)
		var sweeps sync.WaitGroup
		sweeps.Go(func() { s.sweep() })
		advance(100 * time.Millisecond)
		s.watcher().RecordCall(awa.Caller{UID: n1.UID, Addr: n1.Addr(), Instance: "i"})
		advance(500 * time.Millisecond)
		s.setReplies(n1, refuses)
		s.setReplies(n2, blackHole) // so that the first sweep ends first
		s.sweep()
		sweeps.Wait()
		s.want("it counts as running", s.sweep()[0].Calls, false)
	})
}

func TestMonitor_Sweep_callOfCopyIsNoSignOfLife(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		n1 := s.list[0]
		s.setReplies(n1, blackHole)
		s.sweep()
		s.watcher().RecordCall(awa.Caller{UID: n1.UID, Addr: n1.Addr(), Instance: "copy", IsCopy: true})
		advance(time.Second)
		s.want("it counts as running", s.sweep()[0].Calls, false)
	})
}

// A server that returns from its reboot with a closed port is not rebooting any more.
func TestMonitor_Sweep_callEndsGoodbye(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		n1 := s.list[0]
		s.sweep()
		s.watcher().RecordGoodbye(n1.UID, "old", awa.StopReboot)
		s.setReplies(n1, blackHole)
		s.sweep()
		for instance, wantGoodbye := range []bool{true, false} {
			s.watcher().RecordCall(awa.Caller{UID: n1.UID, Addr: n1.Addr(), Instance: []string{"old", "new"}[instance]})
			advance(time.Second)
			st := s.sweep()[0]
			s.want("the goodbye lasts", st.Goodbye != nil, wantGoodbye)
			s.want("it counts as running", st.Calls, !wantGoodbye)
		}
	})
}

// A server that boots with a new DHCP lease calls from there for a while, before its node has moved.
func TestMonitor_Sweep_callFromANewLeaseKeepsAReboot(t *testing.T) {
	for from, isExcused := range map[string]bool{"10.0.0.99": true, "10.0.0.1": false} {
		withCluster(t, 2, func(s *scene) {
			n1 := s.list[0]
			s.sweep()
			s.watcher().RecordGoodbye(n1.UID, "old", awa.StopReboot)
			s.setReplies(n1, blackHole)
			s.sweep()
			callFor := func(long time.Duration) (st awa.NodeStatus) {
				for began := time.Now(); time.Since(began) < long; {
					s.watcher().RecordCall(awa.Caller{UID: n1.UID, Addr: n1.Addr(), Instance: "new", IP: from})
					advance(time.Second)
					st = s.sweep()[0]
				}
				return st
			}
			s.want("it is rebooting after a minute of calls from "+from, callFor(time.Minute).Goodbye != nil, isExcused)
			s.want("it is blocked after two more", callFor(2*time.Minute).Calls, true)
		})
	}
}
