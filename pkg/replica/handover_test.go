package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// The link between the leader and one voter is cut, and all others are fine. Another voter leads soon, one that reaches
// both: they keep their votes, and have each edit at once, wherever it was made.
func TestLab_OneLinkCut(t *testing.T) {
	for _, n := range []int{3, 5} {
		t.Run(fmt.Sprint(n, " agents"), func(t *testing.T) {
			inLab(t, func(l *lab) {
				all := l.voters(n)
				leader := all[slices.IndexFunc(all, (*labAgent).IsLeader)]
				out := all[slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })]
				l.unlink(leader, out)
				var next string
				for i := range 12 {
					time.Sleep(10 * time.Second) // simulated: the leader notices the cut, and hands over
					id := all[i%n].edit(awa.Create, createX(i))
					began := time.Now()
					l.until("both have the edit", func() bool { return min(out.st.State(), leader.st.State()) >= id })
					if took := time.Since(began); took > time.Second {
						t.Errorf("both have edit %d after %v", i, took)
					}
					if i == 0 {
						next = out.Leader()
					}
					got := out.Leader()
					if got != next || got == out.uid || got == leader.uid || leader.Leader() != got || len(out.Voters()) != n {
						t.Errorf("after edit %d %q leads, and %d agents vote", i, out.name, len(out.Voters()))
					}
				}
			})
		})
	}
}

// A voter came back after the leader's last sweep. The others, who are asked later, reach it, and so does the leader.
func TestLab_VoterJustBack(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.voters(3)
		leader := all[slices.IndexFunc(all, (*labAgent).IsLeader)]
		back := all[slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })]
		leader.mu.Lock()
		leader.seen[back.uid] = sighting{since: time.Now()}
		leader.mu.Unlock()
		leader.handOverWhenCut(l.t.Context())
		time.Sleep(10 * time.Second) // simulated
		if !leader.IsLeader() {
			t.Error("the leader has handed over, though it reaches all voters")
		}
	})
}
