package sim_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// The random stories in which a sender is lost for good before the others know of its message. The judge excuses an
// agent that can't have known a message, so these stories look at the last word themselves.

func TestRandom_lostSender(t *testing.T) {
	seeds := testaid.Seeds(t, 12)
	if testing.Short() {
		seeds = min(seeds, 2)
	}
	for name, play := range map[string]func(*lostSender){
		"after an alarm":   (*lostSender).afterAlarm,
		"after a recovery": (*lostSender).afterRecovery,
		"beyond a cut":     (*lostSender).beyondCut,
	} {
		for seed := range testaid.SeedRange(t, seeds) {
			t.Run(fmt.Sprint(name, "/seed", seed), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(seed, 51))
				options := sim.Options{Agents: 5 + random.IntN(3), Seed: seed}
				sim.Run(t, options, func(w *sim.World) {
					s := &lostSender{fate: newFate(w, random, options), lastWord: map[string]awa.Severity{}}
					s.chat = w.AddChannel(sim.Channel{Name: "chat", IsShared: true})
					play(s)
				})
			})
		}
	}
}

type lostSender struct {
	*fate
	chat     *sim.Service
	lastWord map[string]awa.Severity // by node and code
}

// pass lets some seconds pass, and returns the sender of the last message meanwhile, or "".
func (s *lostSender) pass(seconds int) (sender string) {
	for _, a := range s.chat.Take(time.Duration(seconds) * time.Second) {
		sender = a.Agent
		for _, e := range a.Events {
			s.lastWord[e.Node+string(e.Code)] = e.Severity
		}
	}
	return sender
}

func (s *lostSender) awaitMessage() (sender string) {
	for range 300 {
		if sender = s.pass(1); sender != "" {
			return sender
		}
	}
	s.T().Fatal("got no message within 5 min")
	return ""
}

// lose lets a sender die or lose its link, and a few seconds pass.
func (s *lostSender) lose(sender string) {
	if s.oneIn(2) {
		s.PowerOff(sender)
	} else {
		s.SetLink(sender, false)
	}
	s.pass(s.IntN(3))
}

func (s *lostSender) wantLastWord(subject string, want awa.Severity) {
	s.pass(5 * 60)
	if got := s.lastWord[subject]; got != want {
		s.T().Errorf("the last word about %s is %q, want %q", subject, got, want)
	}
}

func (s *lostSender) afterAlarm() {
	s.Begin()
	s.SetCheck("n5", awa.CheckCritical)
	s.lose(s.awaitMessage())
	s.SetCheck("n5", awa.CheckOK)
	s.wantLastWord("n5CHECK:raid", awa.SeverityOK)
}

func (s *lostSender) afterRecovery() {
	s.Begin()
	s.SetCheck("n5", awa.CheckCritical)
	s.pass(40 + s.IntN(30))
	s.SetCheck("n5", awa.CheckOK)
	s.lose(s.awaitMessage())
	s.SetCheck("n5", awa.CheckCritical)
	s.wantLastWord("n5CHECK:raid", awa.SeverityCritical)
}

// beyondCut lets a dead line blink, so that the smaller side may learn of the alarm about itself.
func (s *lostSender) beyondCut() {
	s.Label("site", "a", s.agents...)
	s.Label("site", "b", "n4", "n5")
	s.Begin()
	s.CutSites(true)
	s.pass(90 + s.IntN(30))
	s.CutSites(false)
	s.pass(1 + s.IntN(2))
	s.CutSites(true)
	s.wantLastWord("n5", awa.SeverityCritical)
	if got := s.lastWord["n4"]; got != awa.SeverityCritical {
		s.T().Errorf("the last word about n4 is %q, want %q", got, awa.SeverityCritical)
	}
}
