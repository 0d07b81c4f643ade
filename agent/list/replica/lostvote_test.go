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

// The only voter is reinstalled. It takes its vote and its node again, and nothing is lost that another agent had.
func TestLab_OnlyVoterReinstalled(t *testing.T) {
	for _, size := range []int{2, 3} {
		for name, joins := range map[string]bool{"it joins": true, "it begins a cluster first": false} {
			runLab(t, fmt.Sprintf("%d agents/%s", size, name), func(t *testing.T, l *lab) {
				all := l.only(size)
				n := all[0].node("n1")
				all[0].edit(awa.Update, fmt.Sprintf(`{"id":%d,"name":"n1","host":"10.0.0.1","port":1,"uid":%q,"labels":{"a":"b"}}`,
					n.ID, n.UID))
				l.same()
				all[0].stop()
				began, contacts := time.Now(), []string{all[1].addr}
				if !joins {
					contacts = nil
				}
				all[0] = l.start("n1", all[0].addr, "", nil, contacts...)
				l.until("all is well", func() bool {
					return !slices.ContainsFunc(all, func(a *labAgent) bool {
						n := a.node("n1")
						return n.UID != all[0].uid || n.Labels["a"] != "b" || a.Leader() != all[0].uid || len(a.Conditions()) > 0
					})
				})
				if took := time.Since(began); took > 10*time.Second {
					t.Errorf("that took %v", took)
				}
				for i, a := range all {
					a.edit(awa.Create, createX(i))
				}
				l.same()
				if got := all[1].st.Nodes(); len(got) != 2*size {
					t.Errorf("the list has %v", got)
				}
			})
		}
	}
}

// The only voter is reinstalled just when others are about to get a vote.
func TestLab_ReinstalledWhileEnlisting(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.only(3)
		l.until("another one gets the log", func() bool { _, index := all[1].raft.Last(); return index > 0 })
		time.Sleep(500 * time.Millisecond) // of the bubble's clock: with two voters, between two promotions, it needs recover
		all[0].stop()
		l.start("n1", all[0].addr, "", nil, all[1].addr)
		all[1].untilEdited(createX(1))
		l.untilVoters(3)
		l.same()
	})
}

// untilEdited makes an edit as soon as the agent takes it.
func (a *labAgent) untilEdited(data string) {
	a.lab.t.Helper()
	e, err := awa.Edit{Action: awa.Create, Data: []byte(data)}.Parse()
	testaid.NoError(a.lab.t, err)
	a.lab.until("an edit is made", func() bool { _, _, err := a.Edit(a.lab.t.Context(), e, 0); return err == nil })
}

// The disk of the only voter is back after another one took its place. What it alone had is in a file, and an edit
// that an agent took is never lost.
func TestLab_OnlyVoterIsBack(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.only(2)
		old := all[0]
		l.isolate(all[1].addr, true)
		old.edit(awa.Create, createX(1))
		old.stop()
		l.isolate(all[1].addr, false)
		all[0] = l.start("n1", old.addr, "", nil, all[1].addr)
		l.untilVoters(1)
		all[0].edit(awa.Create, createX(2))
		l.same()
		all[0].stop()
		all[0] = l.start("n1", old.addr, old.dir, nil)
		all[0].untilEdited(createX(0))
		l.untilVoters(1)
		all[0].edit(awa.Create, createX(3))
		all[1].edit(awa.Create, createX(4))
		l.same()
		for x, want := range map[string]bool{"x0": true, "x1": false, "x2": true, "x3": true, "x4": true} {
			if all[1].has(x) != want {
				t.Errorf("%s is on the list: %t", x, !want)
			}
		}
		all[0].untilSays(awa.SetAside, "(of x1)")
	})
}

// withoutVoter starts so many agents, and stops the one with the only vote.
func (l *lab) withoutVoter(n int) []*labAgent {
	all := l.only(n)
	all[0].stop()
	return all
}

// When nobody may take the vote: the voter may be alive, or others may vote.
func TestLab_VoteNotLost(t *testing.T) {
	at := func(host string) func(*Config, *awa.Node) {
		return func(_ *Config, n *awa.Node) { n.Host = host }
	}
	for name, play := range map[string]func(l *lab){
		"the voter is away": func(l *lab) { l.withoutVoter(2) },
		"an agent with its name is at another address": func(l *lab) {
			all := l.withoutVoter(2)
			l.start("n1", "10.0.0.9:1", "", nil, all[1].addr)
		},
		"an agent with its name has its address as a wrong my_host": func(l *lab) {
			all := l.withoutVoter(2)
			l.start("n1", "10.0.0.9:1", "", at("10.0.0.1"), all[1].addr)
		},
		"an agent with another name is at its address": func(l *lab) {
			all := l.withoutVoter(2)
			l.start("n9", all[0].addr, "", nil, all[1].addr)
		},
		"a copy of another agent is at its address": func(l *lab) {
			all := l.withoutVoter(2)
			dir := all[1].copied()
			l.start("n2", all[1].addr, all[1].dir, nil)
			l.start("n1", all[0].addr, dir, nil)
		},
		"the voter runs elsewhere, and calls": func(l *lab) {
			all := l.withoutVoter(2)
			l.start("n1", "10.0.0.9:1", all[0].dir, at("10.0.0.1"))
			l.start("n1", all[0].addr, "", nil, all[1].addr)
		},
		"another agent does not answer": func(l *lab) {
			all := l.withoutVoter(3)
			all[2].stop()
			l.start("n1", all[0].addr, "", nil, all[1].addr)
		},
		"two of three are reinstalled": func(l *lab) {
			all := l.withoutVoter(3)
			all[1].stop()
			l.start("n1", all[0].addr, "", nil, all[2].addr)
			l.start("n2", all[1].addr, "", nil, all[2].addr)
		},
		"two of three voters are reinstalled": func(l *lab) {
			all := l.three()
			all[0].stop()
			all[1].stop()
			l.start("n1", all[0].addr, "", nil, all[2].addr)
			l.start("n2", all[1].addr, "", nil, all[2].addr)
		},
		"others vote, whom an old list lacks": func(l *lab) {
			all := l.only(2)
			all[1].stop()
			for i := 3; i <= 4; i++ {
				l.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, all[0].addr)
			}
			l.until("three vote", func() bool { return len(all[0].Voters()) == 3 })
			all[0].stop()
			l.start("n2", all[1].addr, all[1].dir, nil)
			l.start("n1", all[0].addr, "", nil, all[1].addr)
		},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			play(l)
			time.Sleep(5 * time.Minute) // simulated: long after lostVoteDelay, nobody may have taken the vote
			for _, a := range l.agents {
				if m := a.st.Meta(); m.History.Epoch != 1 || strings.Contains(a.log.String(), "had the only vote") {
					t.Errorf("%s at %s has node list %s\n%s", a.name, a.addr, m.History, a.log)
				}
			}
		})
	}
}

// All servers are switched off, one after the other, and the last voter does not come back. Each of the others says
// that it is the one that is needed, also the one that had a vote when it was switched off.
func TestLab_LastVoterLost(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		slices.SortFunc(all, func(a, b *labAgent) int {
			if a.IsLeader() {
				return 1
			}
			return -1
		})
		all[0].stop()
		l.untilVoters(1)
		time.Sleep(time.Second) // of the bubble's clock, for Raft to tell the next one
		_, told := all[1].raft.Last()
		last := all[2].list.Meta().Voters.Index
		all[1].stop()
		all[2].stop()
		if told < last {
			return // Raft closed the stream too early, once in 50 runs: then the one that has the vote is not known
		}
		back := []*labAgent{l.start(all[0].name, all[0].addr, all[0].dir, nil), l.start(all[1].name, all[1].addr, all[1].dir, nil)}
		time.Sleep(20 * time.Second) // of the bubble's clock, for elections that come to nothing
		for _, a := range back {
			_, _, err := a.Edit(l.t.Context(), removal(t), 0)
			want := "the only voter is needed, but no answer from " + all[2].name
			if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), want) {
				t.Errorf("an edit at %s ends with %v", a.name, err)
			}
		}
	})
}

// One of two servers is lost, which had the vote, and the other one was started again since.
func TestLab_OneOfTwoLost(t *testing.T) {
	inLab(t, func(l *lab) {
		n1, n2 := l.two()
		n1.stop()
		n2.stop()
		n2 = l.start(n2.name, n2.addr, n2.dir, nil)
		_, _, err := n2.Edit(l.t.Context(), removal(t), 0)
		const want = "the only voter is needed, but no answer from n1. First check whether the network between n2 and it is cut"
		if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), want) {
			t.Errorf("an edit ends with %v", err)
		}
	})
}

// The server that had the only vote is installed again while another one is away, which may have got a vote since. Both
// that run say that it waits for an edit.
func TestLab_VoterReinstalled(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.only(3)
		n1, n2 := all[0], all[1]
		l.until("n1 is seen", func() bool { return n2.online(n1.uid) })
		n1.stop()
		all[2].stop()
		l.until("n1 is missed", func() bool { return n2.offline(n1.uid) })
		n1 = l.start("n1", n1.addr, "", nil, n2.addr)
		n1.untilSays(awa.Unlisted, "n1 is not on the list yet: the change was refused: the only voter is needed")
		n2.untilSays(awa.Unlisted, "n1 at 10.0.0.1:1 replaces node n1 as soon as the node list can be changed")
	})
}
