package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// The sole voter is reinstalled. It gets its vote and its node back, and no change that another agent had is lost.
func TestLab_OnlyVoterReinstalled(t *testing.T) {
	testaid.Slow(t)
	for _, size := range []int{2, 3} {
		for name, hasContact := range map[string]bool{"it joins": true, "it begins a cluster first": false} {
			runLab(t, fmt.Sprintf("%d agents/%s", size, name), func(t *testing.T, l *lab) {
				all := l.startAgents(size)
				n := all[0].node("n1")
				all[0].mustEdit(awa.Update, fmt.Sprintf(`{"id":%d,"name":"n1","host":"10.0.0.1","port":1,"uid":%q,"labels":{"a":"b"}}`,
					n.ID, n.UID))
				l.waitForSameList()
				all[0].stop()
				began := time.Now()
				contacts := []string{all[1].addr}
				if !hasContact {
					contacts = nil
				}
				all[0] = l.start("n1", all[0].addr, "", nil, contacts...)
				l.waitFor("all is well", func() bool {
					return !slices.ContainsFunc(all, func(a *labAgent) bool {
						n := a.node("n1")
						return n.UID != all[0].uid || n.Labels["a"] != "b" || a.Leader() != all[0].uid || len(a.Conditions()) > 0
					})
				})
				if took := time.Since(began); took > 10*time.Second {
					t.Errorf("that took %v", took)
				}
				for i, a := range all {
					a.mustEdit(awa.Create, nodeJSON(i))
				}
				l.waitForSameList()
				if got := all[1].st.Nodes(); len(got) != 2*size {
					t.Errorf("the list has %v", got)
				}
			})
		}
	}
}

// The sole voter is reinstalled just before other agents would become voters.
func TestLab_ReinstalledWhileEnlisting(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startAgents(3)
		l.waitFor("another one gets the log", func() bool {
			_, index := all[1].raft.Last()
			return index > 0
		})
		// Avoid the moment between the two promotions: losing one of two voters needs awa-agent recover.
		time.Sleep(500 * time.Millisecond) // simulated
		all[0].stop()
		l.start("n1", all[0].addr, "", nil, all[1].addr)
		all[1].editWhenPossible(nodeJSON(1))
		l.waitForVoters(3)
		l.waitForSameList()
	})
}

// editWhenPossible retries the creation of a node until it succeeds.
func (a *labAgent) editWhenPossible(data string) {
	a.lab.t.Helper()
	e, err := awa.Edit{Action: awa.Create, Data: []byte(data)}.Parse()
	testaid.NoError(a.lab.t, err)
	a.lab.waitFor("an edit is made", func() bool {
		_, _, err := a.Edit(a.lab.t.Context(), e, 0)
		return err == nil
	})
}

// The sole voter's old disk returns after a reinstalled agent has replaced it. Changes that only the old disk had are
// saved to a file, and all other edits stay on the list.
func TestLab_OnlyVoterIsBack(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startAgents(2)
		old := all[0]
		l.setIsolated(all[1].addr, true)
		old.mustEdit(awa.Create, nodeJSON(1))
		old.stop()
		l.setIsolated(all[1].addr, false)
		all[0] = l.start("n1", old.addr, "", nil, all[1].addr)
		l.waitForVoters(1)
		all[0].mustEdit(awa.Create, nodeJSON(2))
		l.waitForSameList()
		all[0].stop()
		all[0] = l.start("n1", old.addr, old.dir, nil)
		all[0].editWhenPossible(nodeJSON(0))
		l.waitForVoters(1)
		all[0].mustEdit(awa.Create, nodeJSON(3))
		all[1].mustEdit(awa.Create, nodeJSON(4))
		l.waitForSameList()
		for x, want := range map[string]bool{"x0": true, "x1": false, "x2": true, "x3": true, "x4": true} {
			if all[1].hasNode(x) != want {
				t.Errorf("%s is on the list: %t", x, !want)
			}
		}
		all[0].waitForCondition(awa.SetAside, "(of x1)")
	})
}

// startAndStopVoter starts n agents and then stops the sole voter.
func (l *lab) startAndStopVoter(n int) []*labAgent {
	all := l.startAgents(n)
	all[0].stop()
	return all
}

// No agent takes over the sole vote if the voter may be alive, or if there may be other voters.
func TestLab_VoteNotLost(t *testing.T) {
	testaid.Slow(t)
	withHost := func(host string) func(*Config, *awa.Node) {
		return func(_ *Config, n *awa.Node) { n.Host = host }
	}
	for name, setUp := range map[string]func(l *lab){
		"the voter is away": func(l *lab) { l.startAndStopVoter(2) },
		"an agent with its name is at another address": func(l *lab) {
			all := l.startAndStopVoter(2)
			l.start("n1", "10.0.0.9:1", "", nil, all[1].addr)
		},
		"an agent with its name has its address as a wrong my_host": func(l *lab) {
			all := l.startAndStopVoter(2)
			l.start("n1", "10.0.0.9:1", "", withHost("10.0.0.1"), all[1].addr)
		},
		"an agent with another name is at its address": func(l *lab) {
			all := l.startAndStopVoter(2)
			l.start("n9", all[0].addr, "", nil, all[1].addr)
		},
		"a copy of another agent is at its address": func(l *lab) {
			all := l.startAndStopVoter(2)
			dir := all[1].stopAndCopy()
			l.start("n2", all[1].addr, all[1].dir, nil)
			l.start("n1", all[0].addr, dir, nil)
		},
		"the voter runs elsewhere, and calls": func(l *lab) {
			all := l.startAndStopVoter(2)
			l.start("n1", "10.0.0.9:1", all[0].dir, withHost("10.0.0.1"))
			l.start("n1", all[0].addr, "", nil, all[1].addr)
		},
		"another agent does not answer": func(l *lab) {
			all := l.startAndStopVoter(3)
			all[2].stop()
			l.start("n1", all[0].addr, "", nil, all[1].addr)
		},
		"two of three are reinstalled": func(l *lab) {
			all := l.startAndStopVoter(3)
			all[1].stop()
			l.start("n1", all[0].addr, "", nil, all[2].addr)
			l.start("n2", all[1].addr, "", nil, all[2].addr)
		},
		"two of three voters are reinstalled": func(l *lab) {
			all := l.startThreeVoters()
			all[0].stop()
			all[1].stop()
			l.start("n1", all[0].addr, "", nil, all[2].addr)
			l.start("n2", all[1].addr, "", nil, all[2].addr)
		},
		"others vote, whom an old list lacks": func(l *lab) {
			all := l.startAgents(2)
			all[1].stop()
			for i := 3; i <= 4; i++ {
				l.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, all[0].addr)
			}
			l.waitFor("three vote", func() bool { return len(all[0].Voters()) == 3 })
			all[0].stop()
			l.start("n2", all[1].addr, all[1].dir, nil)
			l.start("n1", all[0].addr, "", nil, all[1].addr)
		},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			setUp(l)
			time.Sleep(5 * time.Minute) // simulated: long after lostVoteDelay, nobody may have taken the vote
			for _, a := range l.agents {
				if m := a.st.Meta(); m.History.Epoch != 1 || strings.Contains(a.log.String(), "had the only vote") {
					t.Errorf("%s at %s has node list %s\n%s", a.name, a.addr, m.History, a.log)
				}
			}
		})
	}
}

// All servers are shut down in turn, and the last voter does not return. The other agents name it as the missing
// voter, including the agent that was still a voter when it was shut down.
func TestLab_LastVoterLost(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		slices.SortFunc(all, func(a, b *labAgent) int {
			if a.IsLeader() {
				return 1
			}
			return -1
		})
		all[0].stop()
		l.waitForVoters(1)
		time.Sleep(time.Second) // simulated: Raft informs the other agent
		_, logIndex := all[1].raft.Last()
		last := all[2].list.Meta().Voters.Index
		all[1].stop()
		all[2].stop()
		if logIndex < last {
			return // about once in 50 runs, Raft closes the stream before the agent learns who the last voter is
		}
		back := []*labAgent{
			l.start(all[0].name, all[0].addr, all[0].dir, nil),
			l.start(all[1].name, all[1].addr, all[1].dir, nil),
		}
		time.Sleep(20 * time.Second) // simulated: elections fail
		for _, a := range back {
			_, _, err := a.Edit(l.t.Context(), removalEdit(t), 0)
			want := "the only voter is needed, but no answer from " + all[2].name
			if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), want) {
				t.Errorf("an edit at %s ends with %v", a.name, err)
			}
		}
	})
}

// The sole voter of two servers is lost. The other agent names it as the missing voter, even after a restart.
func TestLab_OneOfTwoLost(t *testing.T) {
	withLab(t, func(l *lab) {
		n1, n2 := l.startTwo()
		n1.stop()
		n2.stop()
		n2 = l.start(n2.name, n2.addr, n2.dir, nil)
		_, _, err := n2.Edit(l.t.Context(), removalEdit(t), 0)
		const want = "the only voter is needed, but no answer from n1. First check whether the network between n2 and it is cut"
		if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), want) {
			t.Errorf("an edit ends with %v", err)
		}
	})
}

// The sole voter is reinstalled while a third agent, which may have become a voter, is down. Both running agents
// report that the reinstalled agent is waiting to register.
func TestLab_VoterReinstalled(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startAgents(3)
		n1, n2 := all[0], all[1]
		l.waitFor("n1 is seen", func() bool { return n2.isOnline(n1.uid) })
		n1.stop()
		all[2].stop()
		l.waitFor("n1 is missed", func() bool { return n2.isOffline(n1.uid) })
		n1 = l.start("n1", n1.addr, "", nil, n2.addr)
		n1.waitForCondition(awa.Unlisted, "n1 is not on the list yet: the change was refused: the only voter is needed")
		n2.waitForCondition(awa.Unlisted, "n1 at 10.0.0.1:1 replaces node n1 as soon as the node list can be changed")
	})
}
