package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Only the link between the leader and one voter is cut. A voter that reaches both soon takes over as leader. Both
// keep their votes and get every edit at once, whichever agent it was submitted to.
func TestLab_OneLinkCut(t *testing.T) {
	testaid.Slow(t)
	for _, n := range []int{3, 5} {
		runLab(t, fmt.Sprint(n, " agents"), func(t *testing.T, l *lab) {
			all := l.startVoters(n)
			leader := all[slices.IndexFunc(all, (*labAgent).IsLeader)]
			cutOff := all[slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })]
			l.cutLink(leader, cutOff)
			var next string
			for i := range 12 {
				time.Sleep(10 * time.Second) // simulated: the leader notices the cut, and hands over
				id := all[i%n].mustEdit(awa.Create, nodeJSON(i))
				began := time.Now()
				l.waitFor("both have the edit", func() bool { return min(cutOff.st.State(), leader.st.State()) >= id })
				if took := time.Since(began); took > time.Second {
					t.Errorf("both have edit %d after %v", i, took)
				}
				if i == 0 {
					next = cutOff.Leader()
				}
				got := cutOff.Leader()
				if got != next || got == cutOff.uid || got == leader.uid || leader.Leader() != got || len(cutOff.Voters()) != n {
					t.Errorf("after edit %d %q leads, and %d agents vote", i, cutOff.name, len(cutOff.Voters()))
				}
			}
		})
	}
}

// A firewall closes the leader's port. Raft still works, because the leader connects out.
func TestLab_LeaderPortClosed(t *testing.T) {
	for _, n := range []int{3, 5} {
		runLab(t, fmt.Sprint(n, " agents"), func(t *testing.T, l *lab) {
			all := l.startVoters(n)
			i := slices.IndexFunc(all, (*labAgent).IsLeader)
			before := all[i].mustEdit(awa.Create, nodeJSON(n))
			l.closePort(all[i])
			time.Sleep(20 * time.Second) // simulated: the leader waits until the voters have missed it for some time
			for j, a := range all {
				if id := a.mustEdit(awa.Create, nodeJSON(j)); id != before+uint64(j)+1 {
					t.Errorf("the edit through %s is change %d, want %d", a.name, id, before+uint64(j)+1)
				}
			}
		})
	}
}

// Nobody reaches the leader, but no other voter has a majority either. The leader stays, and can still make edits.
func TestLab_LeaderPortClosedWithoutSuccessor(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		i := slices.IndexFunc(all, (*labAgent).IsLeader)
		_, term, _ := all[i].raft.Leader()
		l.cutLink(all[(i+1)%3], all[(i+2)%3])
		l.closePort(all[i])
		time.Sleep(2 * time.Minute) // simulated
		all[i].mustEdit(awa.Create, nodeJSON(1))
		if _, now, _ := all[i].raft.Leader(); now != term || !all[i].IsLeader() {
			t.Errorf("the term has gone from %d to %d, want no election", term, now)
		}
	})
}

// A voter came back after the leader's last sweep. The leader does not mistake that for a cut link, and stays leader.
func TestLab_VoterJustBack(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startVoters(3)
		leader := all[slices.IndexFunc(all, (*labAgent).IsLeader)]
		back := all[slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })]
		leader.mu.Lock()
		leader.seen[back.uid] = sighting{since: time.Now()}
		leader.mu.Unlock()
		leader.handOverIfCut(l.t.Context())
		time.Sleep(10 * time.Second) // simulated
		if !leader.IsLeader() {
			t.Error("the leader has handed over, though it reaches all voters")
		}
	})
}

// A voter that returns catches up within a second, or two if it has lost its vote.
func TestLab_VoterIsBack(t *testing.T) {
	testaid.Slow(t)
	for _, away := range []time.Duration{5 * time.Second, 25 * time.Second, 55 * time.Second} {
		withLab(t, func(l *lab) {
			all := l.startThreeVoters()
			l.waitForSameList()
			i := slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })
			absent, other := all[i], all[(i+1)%3]
			absent.stop()
			time.Sleep(away) // simulated: the leader backs off before it retries the voter
			id := other.mustEdit(awa.Create, nodeJSON(1))
			time.Sleep(away) // simulated: the voter stays down after the edit
			began := time.Now()
			again := l.start(absent.name, absent.addr, absent.dir, nil)
			l.waitFor("it has caught up", func() bool { return again.st.State() >= id })
			limit := time.Second
			if away > 30*time.Second { // it must first learn that it has lost its vote
				limit = 2 * time.Second
			}
			if took := time.Since(began); took > limit {
				t.Errorf("after %v that took %v", 2*away, took)
			}
		})
	}
}

// While a voter is down, all other voters are replaced and shut down. When it returns, it follows the new voters.
func TestLab_OnlyNewVotersAreLeft(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		l.waitForSameList()
		absent, old := all[2], all[:2]
		absent.stop()
		for i := 4; i <= 6; i++ {
			a := l.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, all[0].addr)
			l.waitFor("it has joined", func() bool { return a.st.State() > 0 })
			all = append(all, a)
		}
		for _, a := range old {
			time.Sleep(90 * time.Second) // simulated: the leader replaces a lost voter after a minute
			a.stop()
		}
		time.Sleep(90 * time.Second) // simulated: the last voter is replaced too
		id := all[5].mustEdit(awa.Create, nodeJSON(1))
		again := l.start(absent.name, absent.addr, absent.dir, nil)
		l.waitFor("it has caught up", func() bool { return again.st.State() >= id })
	})
}
