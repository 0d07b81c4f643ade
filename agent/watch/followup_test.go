package watch_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// lossCase is a place at which half of the packets get lost. n1 pings the victim over it.
type lossCase struct {
	agents int
	victim string
	paths  [][2]string // from and to; "" stands for all nodes
}

// Only requests to a ping node get lost, because one ping a second can't tell more than 50 % loss from death.
func lossCases() map[string]lossCase {
	around := func(name string) [][2]string { return [][2]string{{"", name}, {name, ""}} }
	return map[string]lossCase{
		"inbound":              {5, "n2", [][2]string{{"", "n2"}}},
		"outbound":             {5, "n2", [][2]string{{"n2", ""}}},
		"both ways":            {5, "n2", around("n2")},
		"one path":             {5, "n2", [][2]string{{"n1", "n2"}, {"n2", "n1"}}},
		"the agent's own link": {5, "n2", around("n1")},
		"two agents":           {2, "n2", around("n2")},
		"a ping node":          {5, "p1", [][2]string{{"", "p1"}}},
		"one agent's printer":  {1, "p1", [][2]string{{"", "p1"}}},
	}
}

// run runs a test once the loss has lasted for a while. The cluster also has the ping node p1.
func (c lossCase) run(t *testing.T, seed uint64, lasted time.Duration, test func(w *sim.World)) {
	sim.Run(t, sim.Options{Agents: c.agents, Pings: 1, Seed: seed}, func(w *sim.World) {
		w.Begin()
		w.Advance(45 * time.Second)
		for _, path := range c.paths {
			for _, other := range w.Names() {
				if from := cmp.Or(path[0], other); from != "p1" {
					w.SetPathLoss(from, cmp.Or(path[1], other), 0.5)
				}
			}
		}
		w.Advance(lasted)
		test(w)
	})
}

// eachLossCase runs a test for each case and some seeds.
func eachLossCase(t *testing.T, seeds uint64, lasted time.Duration, test func(*testing.T, *sim.World, lossCase)) {
	for name, c := range lossCases() {
		for seed := range seeds {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				c.run(t, seed, lasted, func(w *sim.World) { test(t, w, c) })
			})
		}
	}
}

// wantWithin30s waits until the background sweeps of n1 give a node a verdict.
func wantWithin30s(t *testing.T, w *sim.World, name string, verdict awa.Verdict) {
	t.Helper()
	for range 30 {
		w.Advance(time.Second)
		if statusIn(w.Cached("n1"), name).Verdict == verdict {
			return
		}
	}
	t.Errorf("%s is not %s after 30 s", name, verdict)
}

// The test begins once the flapping that the first missed pings can cause has settled.
func TestRun_lossyNodeStaysOnline(t *testing.T) {
	testaid.Slow(t)
	isAmiss := func(st awa.NodeStatus) bool { return st.Verdict != awa.Online || st.Flapping > 0 }
	isNotReached := func(c awa.Condition) bool { return c.Code == awa.NotReached }
	eachLossCase(t, 1, 8*time.Minute, func(t *testing.T, w *sim.World, c lossCase) {
		for second := range 600 {
			for _, agent := range w.Names()[:c.agents] {
				results := []report.Result{w.Cached(agent)}
				if second%30 == 0 {
					results = append(results, w.Check(agent, checkTime))
				}
				for _, r := range results {
					if slices.ContainsFunc(r.Status.Nodes, isAmiss) || slices.ContainsFunc(r.Status.Health, isNotReached) {
						t.Errorf("%s says %q, want all nodes online, stable and reached", agent, r.Text())
						return
					}
				}
			}
			w.Advance(time.Second)
		}
	})
}

func TestRun_lossyNodeLosesPower(t *testing.T) {
	testaid.Slow(t)
	eachLossCase(t, 2, 3*time.Minute, func(t *testing.T, w *sim.World, c lossCase) {
		w.PowerOff(c.victim)
		wantWithin30s(t, w, c.victim, awa.Offline)
		for range 10 {
			if st := statusIn(w.Check("n1", checkTime), c.victim); st.Verdict != awa.Offline {
				t.Errorf("a check says that the dead node is %s again, want offline", st.Verdict)
			}
		}
	})
}

// A refusal can get lost too. The first that arrives ends the patience, even between two checks.
func TestRun_lossyAgentIsKilled(t *testing.T) {
	withCluster(t, 1, func(s *scene) {
		s.answerLate(2)
		s.setReplies(s.list[0], blackHole, blackHole, refuses, blackHole)
		s.want("while the refusals get lost", s.runFor(3 * time.Second).Nodes[0].Verdict, awa.Online)
		s.want("after a refusal", s.runFor(3 * time.Second).Nodes[0].Verdict, awa.Offline)
	})
}

func TestRun_lossyNodeIsBlockedOneWay(t *testing.T) {
	testaid.Slow(t)
	lossCases()["one path"].run(t, 0, 3*time.Minute, func(w *sim.World) {
		w.SetPathLoss("n1", "n2", 1)
		wantWithin30s(t, w, "n2", awa.Unreachable)
	})
}

// If the lossy agent's last answer has needed several retransmissions, it seems to be far away. A check then lacks the time
// for its opinion, and says that it can't tell.
func TestRun_deathBesideLossyNode(t *testing.T) {
	const seeds = 7
	firstChecks := map[awa.Verdict]int{}
	for seed := range uint64(seeds) {
		lossCases()["both ways"].run(t, seed, 3*time.Minute, func(w *sim.World) {
			w.PowerOff("n3")
			firstChecks[statusIn(w.Check("n1", checkTime), "n3").Verdict]++
			wantWithin30s(t, w, "n3", awa.Offline)
		})
	}
	if offline := firstChecks[awa.Offline]; offline <= seeds/2 || offline+firstChecks[awa.Unjudged] != seeds {
		t.Errorf("the first checks say %v, want mostly offline, and otherwise unjudged", firstChecks)
	}
}

// answerLate makes the first node answer once promptly, and then late in some sweeps.
func (s *scene) answerLate(sweeps int) {
	s.sweep()
	s.setReplies(s.list[0], answers.delayed(204*ms))
	for range sweeps {
		s.sweep()
	}
}

func TestSweep_silenceIsExcusedBySignsOfLoss(t *testing.T) {
	link := &awa.Loss{Percent: 20, Link: &awa.LossyLink{SeenBy: 3, Of: 3}}
	pathFrom := func(agent string) *awa.Loss { return &awa.Loss{Paths: []awa.LossyPath{{From: agent, Percent: 20}}} }
	measured := func(ours, theirs *awa.Loss) func(*scene) {
		return func(s *scene) {
			s.self.Loss = ours
			s.editAnswer(s.list[0], func(self *awa.Self) { self.Loss = theirs })
			s.sweep()
		}
	}
	lateThen := func(next func(*scene)) func(*scene) {
		return func(s *scene) {
			s.answerLate(2)
			next(s)
		}
	}
	prompt := func(sweeps int) func(*scene) {
		return func(s *scene) {
			s.setReplies(s.list[0], answers)
			for range sweeps {
				s.sweep()
			}
		}
	}
	reportsLost := func(lost int) func(*scene) {
		return func(s *scene) {
			s.sweep()
			var report awa.LossReport
			for i := range 40 {
				report.Samples = report.Samples.Add(i < lost)
			}
			s.w.RecordCall(awa.Caller{UID: s.list[0].UID, Loss: report})
			advance(time.Minute)
			s.sweep()
		}
	}
	for name, c := range map[string]struct {
		before func(*scene)
		want   awa.Verdict
	}{
		"no signs":                {prompt(1), awa.Offline},
		"one late answer":         {func(s *scene) { s.answerLate(1) }, awa.Offline},
		"two late answers":        {func(s *scene) { s.answerLate(2) }, awa.Online},
		"14 prompt answers since": {lateThen(prompt(14)), awa.Online},
		"15 prompt answers since": {lateThen(prompt(15)), awa.Offline},
		"always slow":             {func(s *scene) { s.answerLate(48) }, awa.Offline},
		"silent for 19 s":         {lateThen(func(*scene) { advance(18 * time.Second) }), awa.Online},
		"silent for 20 s":         {lateThen(func(*scene) { advance(19 * time.Second) }), awa.Offline},
		"it said goodbye": {lateThen(func(s *scene) { s.w.RecordGoodbye(s.list[0].UID, "", awa.StopShutdown) }),
			awa.Offline},
		"its link":            {measured(nil, link), awa.Online},
		"our link":            {measured(link, nil), awa.Online},
		"the path to it":      {measured(nil, pathFrom(observer.Name)), awa.Online},
		"the path from it":    {measured(pathFrom("n1"), nil), awa.Online},
		"other agents' paths": {measured(pathFrom("n7"), pathFrom("n7")), awa.Offline},
		"too little loss":     {measured(nil, &awa.Loss{Percent: 1}), awa.Offline},
		"three lost samples":  {reportsLost(3), awa.Offline},
		"four lost samples":   {reportsLost(4), awa.Online},
		"this agent was busy": {func(s *scene) {
			s.cfg.Busy = func() bool { return true }
			s.answerLate(2)
		}, awa.Offline},
	} {
		runCase(t, name, 1, func(s *scene) {
			c.before(s)
			s.setReplies(s.list[0], blackHole)
			s.want("verdict", s.sweep()[0].Verdict, c.want)
		})
	}
}

// The status says how old the answer is. Another agent gets no such answer, because it could hide a death from it.
func TestSweep_excusedNode(t *testing.T) {
	withCluster(t, 1, func(s *scene) {
		s.answerLate(2)
		s.setReplies(s.list[0], blackHole)
		s.self.State++
		st := s.sweep()[0]
		s.want("status", fmt.Sprint(statusText(st), " ", st.Self.Name, " ", st.Age), "online n1 1s")
		s.want("behind", st.Behind, 0)
		s.want("second opinion", s.w.Probe(s.Context(), awa.ProbeQuery{Nodes: []uint64{1}})[0].Verdict, awa.Offline)
	})
}

// A dead node gets follow-ups for a limited time, and a hung agent without signs of loss gets none.
func TestRun_followUpsEnd(t *testing.T) {
	for name, c := range map[string]struct {
		lateAnswers int
		reply       reply
		lastAt      time.Duration // of the last attempt before the second sweep
	}{
		"lossy": {2, blackHole, 20 * time.Second},
		"dead":  {0, blackHole, 4 * time.Second},
		"hung":  {0, reply{hangs: true, stage: awa.StageTLS}, 300 * ms},
	} {
		runCase(t, name, 1, func(s *scene) {
			s.cfg.Watch = time.Hour
			s.answerLate(c.lateAnswers)
			s.setReplies(s.list[0], c.reply)
			began := s.now()
			s.runFor(10 * time.Minute)
			attempts := s.attempts[s.list[0].Addr()]
			wantBetween(s, "last attempt", attempts[len(attempts)-1].at-began, c.lastAt-100*ms, c.lastAt+100*ms)
		})
	}
}

// The ping that finds a link back is late too. That must not hide the next outage.
func TestRun_outagesAreNoSignOfLoss(t *testing.T) {
	withCluster(t, 1, func(s *scene) {
		s.cfg.Watch = time.Hour
		s.sweep()
		for range 5 {
			s.setReplies(s.list[0], blackHole, blackHole, answers.delayed(300*ms), answers.delayed(300*ms), answers)
			s.want("verdict", s.runFor(5 * time.Second).Nodes[0].Verdict, awa.Offline)
		}
	})
}
