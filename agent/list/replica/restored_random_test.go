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

// A cluster grows, shrinks and takes edits, and any of its agents but one are restored at once from snapshots of any
// age. Nobody asks them for an edit while their links are down. Every edit stays on the list, and nothing is set aside.
// AWA_TEST_SEEDS is the number of stories.
func TestLab_RestoredAtRandom(t *testing.T) {
	seeds := testaid.Seeds(t, 3)
	for seed := range seeds {
		runLab(t, fmt.Sprint("seed", seed), func(t *testing.T, l *lab) {
			s := &story{lab: l, Rand: rand.New(rand.NewPCG(uint64(seed), 51)), all: l.only(1), snapshots: map[string][]string{}}
			steps := []func(){s.grow, s.grow, s.shrink, s.outage, s.edit, s.edit, s.snapshot, s.snapshot, s.restore, s.restore}
			s.snapshot()
			for range 25 {
				steps[s.IntN(len(steps))]()
				time.Sleep(time.Duration(s.IntN(15)) * time.Second) // of the bubble's clock
			}
			l.wantKept(nil, s.edits...)
		})
	}
}

// story is what happens to a cluster in TestLab_RestoredAtRandom.
type story struct {
	*lab
	*rand.Rand
	all       []*labAgent
	joined    int                 // how many agents have joined
	snapshots map[string][]string // by name
	edits     []string            // the names of the nodes that were added
}

func (s *story) any() *labAgent { return s.all[s.IntN(len(s.all))] }

func (s *story) grow() {
	if len(s.all) < 7 {
		s.joined++
		s.t.Logf("n%d joins", s.joined+1)
		s.all = append(s.all, s.any().join(s.joined+1)...)
	}
}

func (s *story) shrink() {
	if len(s.all) < 3 {
		return
	}
	time.Sleep(15 * time.Second) // of the bubble's clock: a successor must have been online for a while
	leaving := s.any()
	s.t.Logf("%s leaves", leaving.name)
	s.all = slices.DeleteFunc(s.all, func(a *labAgent) bool { return a == leaving })
	s.any().remove(leaving.name)
	leaving.stop()
	s.same()
}

// outage keeps an agent dead until another one has its vote.
func (s *story) outage() {
	i := s.IntN(len(s.all))
	s.t.Logf("%s is dead for a while", s.all[i].name)
	s.all[i].stop()
	time.Sleep(80 * time.Second) // of the bubble's clock
	s.all[i] = s.all[i].restart()
	s.untilEditable()
}

func (s *story) edit() {
	for range 1 + s.IntN(4) {
		s.any().edit(awa.Create, createX(len(s.edits)))
		s.edits = append(s.edits, fmt.Sprint("x", len(s.edits)))
	}
}

// snapshot takes one of every agent, for the price of one step.
func (s *story) snapshot() {
	s.t.Log("snapshots")
	for _, a := range s.all {
		s.snapshots[a.name] = append(s.snapshots[a.name], a.snapshot())
	}
}

func (s *story) restore() {
	if len(s.all) < 2 {
		return
	}
	s.same()
	var restored []*labAgent
	for _, i := range s.Perm(len(s.all))[:1+s.IntN(len(s.all)-1)] {
		a, kept := s.all[i], s.snapshots[s.all[i].name]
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
	s.untilEditable()
}

// untilEditable waits until all agents have the same list and the same leader.
func (s *story) untilEditable() {
	s.until("all follow one leader", func() bool {
		first := s.all[0]
		return !slices.ContainsFunc(s.all, func(a *labAgent) bool {
			return a.Leader() == "" || a.Leader() != first.Leader() || a.st.Position() != first.st.Position()
		})
	})
}
