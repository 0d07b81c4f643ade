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
		runLab(t, fmt.Sprint(n, " agents"), func(t *testing.T, l *lab) {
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

// A voter that was away has the list of now within a second.
func TestLab_VoterIsBack(t *testing.T) {
	for _, away := range []time.Duration{5 * time.Second, 25 * time.Second, 55 * time.Second} {
		inLab(t, func(l *lab) {
			all := l.three()
			l.same()
			i := slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })
			out, other := all[i], all[(i+1)%3]
			out.stop()
			time.Sleep(away) // simulated: the leader pauses longer and longer before it tries the voter again
			id := other.edit(awa.Create, createX(1))
			time.Sleep(away) // simulated: it stays away after the edit too
			began := time.Now()
			again := l.start(out.name, out.addr, out.dir, nil)
			l.until("it is level", func() bool { return again.st.State() >= id })
			most := time.Second
			if away > 30*time.Second { // it has lost its vote, and finds that out first
				most = 2 * time.Second
			}
			if took := time.Since(began); took > most {
				t.Errorf("after %v that took %v", 2*away, took)
			}
		})
	}
}

// While a voter is away all others are replaced, and gone when it comes back. It follows those that vote since.
func TestLab_OnlyNewVotersAreLeft(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		l.same()
		out, old := all[2], all[:2]
		out.stop()
		for i := 4; i <= 6; i++ {
			a := l.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, all[0].addr)
			l.until("it has joined", func() bool { return a.st.State() > 0 })
			all = append(all, a)
		}
		for _, a := range old {
			time.Sleep(90 * time.Second) // simulated: the leader replaces a lost voter after a minute
			a.stop()
		}
		time.Sleep(90 * time.Second) // simulated: the last voter is replaced too
		id := all[5].edit(awa.Create, createX(1))
		again := l.start(out.name, out.addr, out.dir, nil)
		l.until("it is level", func() bool { return again.st.State() >= id })
	})
}
