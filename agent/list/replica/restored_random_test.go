package replica

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A cluster grows, shrinks and is edited at random. Some of its agents, but never all, are restored together from
// snapshots of any age, and get no edits while their links are down. Every edit stays on the list, and no change is
// saved to a file. AWA_TEST_SEEDS sets the number of scenarios.
func TestLab_RestoredAtRandom(t *testing.T) {
	testaid.Slow(t)
	seeds := testaid.Seeds(t, 3)
	for seed := range seeds {
		runLab(t, fmt.Sprint("seed", seed), func(t *testing.T, l *lab) {
			s := &randomScenario{
				lab:       l,
				Rand:      rand.New(rand.NewPCG(uint64(seed), 51)),
				all:       l.startAgents(1),
				snapshots: map[string][]string{},
			}
			steps := []func(){s.grow, s.grow, s.shrink, s.outage, s.edit, s.edit, s.snapshot, s.snapshot, s.restore, s.restore}
			s.snapshot()
			for range 25 {
				steps[s.IntN(len(steps))]()
				time.Sleep(time.Duration(s.IntN(15)) * time.Second) // simulated
			}
			l.expectEditsKept(nil, s.edits...)
		})
	}
}

// randomScenario is the state of one run of TestLab_RestoredAtRandom.
type randomScenario struct {
	*lab
	*rand.Rand
	all       []*labAgent
	joined    int                 // how many agents have joined
	snapshots map[string][]string // by name
	edits     []string            // the names of the nodes that were added
}

func (s *randomScenario) randomAgent() *labAgent { return s.all[s.IntN(len(s.all))] }

func (s *randomScenario) grow() {
	if len(s.all) < 7 {
		s.joined++
		s.t.Logf("n%d joins", s.joined+1)
		s.all = append(s.all, s.randomAgent().addAgents(s.joined+1)...)
	}
}

func (s *randomScenario) shrink() {
	if len(s.all) < 3 {
		return
	}
	time.Sleep(15 * time.Second) // simulated: a successor must have been online for a while
	leaving := s.randomAgent()
	s.t.Logf("%s leaves", leaving.name)
	s.all = slices.DeleteFunc(s.all, func(a *labAgent) bool { return a == leaving })
	s.randomAgent().mustRemove(leaving.name)
	leaving.stop()
	s.waitForSameList()
}

// outage stops an agent long enough for its vote to be reassigned, and then restarts it.
func (s *randomScenario) outage() {
	i := s.IntN(len(s.all))
	s.t.Logf("%s is dead for a while", s.all[i].name)
	s.all[i].stop()
	time.Sleep(80 * time.Second) // simulated
	s.all[i] = s.all[i].restart()
	s.waitForAgreement()
}

func (s *randomScenario) edit() {
	for range 1 + s.IntN(4) {
		s.randomAgent().mustEdit(awa.Create, nodeJSON(len(s.edits)))
		s.edits = append(s.edits, fmt.Sprint("x", len(s.edits)))
	}
}

// snapshot takes a snapshot of every agent.
func (s *randomScenario) snapshot() {
	s.t.Log("snapshots")
	for _, a := range s.all {
		s.snapshots[a.name] = append(s.snapshots[a.name], a.snapshot())
	}
}

func (s *randomScenario) restore() {
	if len(s.all) < 2 {
		return
	}
	s.waitForSameList()
	var restored []*labAgent
	for _, i := range s.Perm(len(s.all))[:1+s.IntN(len(s.all)-1)] {
		a := s.all[i]
		kept := s.snapshots[a.name]
		if len(kept) == 0 {
			continue
		}
		k := s.IntN(len(kept))
		s.all[i] = a.restore(kept[k])
		s.snapshots[a.name] = slices.Delete(kept, k, k+1)
		restored = append(restored, s.all[i])
		s.t.Logf("%s is restored to %+v", a.name, s.all[i].st.Meta().Voters)
	}
	for _, a := range restored {
		a.linkUpAfter(time.Duration(s.IntN(4)) * time.Second)
	}
	s.waitForAgreement()
}

// waitForAgreement waits until all agents have the same list and the same leader.
func (s *randomScenario) waitForAgreement() {
	s.waitFor("all follow one leader", func() bool {
		first := s.all[0]
		return !slices.ContainsFunc(s.all, func(a *labAgent) bool {
			return a.Leader() == "" || a.Leader() != first.Leader() || a.st.Position() != first.st.Position()
		})
	})
}
