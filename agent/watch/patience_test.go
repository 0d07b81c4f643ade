package watch_test

import (
	"fmt"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// lossCase is a place at which half of the packets get lost. The first agent pings the victim over it.
type lossCase struct {
	agents, victim int
	routes         func(n *lossyNet, victim int) []route
}

func lossCases() map[string]lossCase {
	path := func(_ *lossyNet, victim int) []route { return []route{{0, victim}, {victim, 0}} }
	ownLink := func(n *lossyNet, _ int) []route { return n.around(0) }
	return map[string]lossCase{
		"inbound":              {5, 1, (*lossyNet).into},
		"outbound":             {5, 1, (*lossyNet).outOf},
		"both ways":            {5, 1, (*lossyNet).around},
		"one path":             {5, 1, path},
		"the agent's own link": {5, 1, ownLink},
		"two agents":           {2, 1, (*lossyNet).around},
		"a ping node":          {5, 5, (*lossyNet).around},
		"one agent's printer":  {1, 1, (*lossyNet).around},
	}
}

// eachLossCase runs a test for each case and some seeds, once the loss has lasted for a while.
func eachLossCase(t *testing.T, seeds uint64, lasted time.Duration, test func(n *lossyNet, c lossCase)) {
	for name, c := range lossCases() {
		for seed := range seeds {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				withLossyNet(t, c.agents, seed, func(n *lossyNet) {
					n.lose(0.5, c.routes(n, c.victim)...)
					advance(lasted)
					test(n, c)
				})
			})
		}
	}
}

// The test begins once the flapping that the first missed pings can cause has settled.
func TestRun_lossyNodeStaysOnline(t *testing.T) {
	testaid.Slow(t)
	eachLossCase(t, 1, 8*time.Minute, func(n *lossyNet, _ lossCase) {
		if found := n.findingsDuring(10 * time.Minute); len(found) > 0 {
			n.Errorf("%d findings in 10 min, the first from %s; want none", len(found), found[0])
		}
	})
}

func TestRun_lossyNodeLosesPower(t *testing.T) {
	testaid.Slow(t)
	eachLossCase(t, 2, 3*time.Minute, func(n *lossyNet, c lossCase) {
		n.end(c.victim, hostOff)
		if took := n.timeUntil(c.victim, awa.Offline); took > 30*time.Second {
			n.Errorf("the dead node is offline after %v, want at most 30 s", took)
		}
		for range 10 {
			if verdict := n.check(0, c.victim); verdict != awa.Offline {
				n.Fatalf("a check says that the dead node is %s again, want offline", verdict)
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
	withLossyNet(t, 5, 0, func(n *lossyNet) {
		n.lose(0.5, route{0, 1}, route{1, 0})
		advance(3 * time.Minute)
		n.lose(1, route{0, 1})
		if took := n.timeUntil(1, awa.Unreachable); took > 30*time.Second {
			n.Errorf("the blocked node is unreachable after %v, want at most 30 s", took)
		}
	})
}

func TestRun_deathBesideLossyNode(t *testing.T) {
	withLossyNet(t, 5, 0, func(n *lossyNet) {
		n.lose(0.5, n.around(1)...)
		advance(3 * time.Minute)
		n.end(2, hostOff)
		if verdict := n.check(0, 2); verdict != awa.Offline {
			n.Errorf("the first check says %s, want offline", verdict)
		}
	})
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
		"it said goodbye":         {lateThen(func(s *scene) { s.w.Goodbye(s.list[0].UID, "", awa.StopShutdown) }), awa.Offline},
		"its link":                {measured(nil, link), awa.Online},
		"our link":                {measured(link, nil), awa.Online},
		"the path to it":          {measured(nil, pathFrom(observer.Name)), awa.Online},
		"the path from it":        {measured(pathFrom("n1"), nil), awa.Online},
		"other agents' paths":     {measured(pathFrom("n7"), pathFrom("n7")), awa.Offline},
		"too little loss":         {measured(nil, &awa.Loss{Percent: 1}), awa.Offline},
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
