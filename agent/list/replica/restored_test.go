package replica

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// These tests restore servers from snapshots. All sleeps are simulated.

// snapshot returns a copy of the data directory of a running agent.
func (a *labAgent) snapshot() (dir string) {
	synctest.Wait() // no write is under way
	dir = a.lab.t.TempDir()
	testaid.NoError(a.lab.t, os.CopyFS(dir, os.DirFS(a.dir)))
	return dir
}

// restart stops an agent if it runs, and starts it on its data.
func (a *labAgent) restart() *labAgent {
	a.stop()
	return a.lab.start(a.name, a.addr, a.dir, nil)
}

// restore stops an agent if it runs, and starts it on a snapshot while its link is down.
func (a *labAgent) restore(snapshot string) *labAgent {
	a.stop()
	a.lab.setIsolated(a.addr, true)
	return a.lab.start(a.name, a.addr, snapshot, nil)
}

// linkUpAfter brings up the link of a restored agent.
func (a *labAgent) linkUpAfter(d time.Duration) {
	time.Sleep(d)
	a.lab.setIsolated(a.addr, false)
}

// addAgents starts agents with the given numbers. Each joins through a, and addAgents waits until both lists have it.
func (a *labAgent) addAgents(numbers ...int) (all []*labAgent) {
	for _, i := range numbers {
		joining := a.lab.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, a.addr)
		a.lab.waitFor(joining.name+" is listed", func() bool { return a.hasNode(joining.name) && joining.hasNode(joining.name) })
		all = append(all, joining)
	}
	return all
}

// partition cuts all links between two groups. With nil groups, it restores all links.
func (l *lab) partition(some, others []*labAgent) {
	l.mu.Lock()
	l.cutLinks = map[[2]string]bool{}
	for _, a := range some {
		for _, b := range others {
			l.cutLinks[[2]string{a.addr, b.addr}] = true
		}
	}
	l.mu.Unlock()
	for _, a := range slices.Concat(some, others) {
		a.DropStreams()
	}
}

// waitForVoteLoss waits until a dead agent has lost its vote and the given number of other agents are voters.
func (l *lab) waitForVoteLoss(dead *labAgent, voters int) {
	l.t.Helper()
	l.waitFor(dead.name+" has no vote", func() bool {
		for _, a := range l.agents {
			if slices.Contains(a.Voters(), dead.uid) {
				return false
			}
		}
		return true
	})
	l.waitForVoters(voters)
}

// savedFiles returns the files of set-aside changes in an agent's data directory.
func (a *labAgent) savedFiles() []string {
	files, err := filepath.Glob(filepath.Join(a.dir, "set-aside-*.json"))
	testaid.NoError(a.lab.t, err)
	return files
}

// expectEditsKept checks that every agent accepts an edit and that all end up with the same list and history. The
// list must have the named nodes. Exactly the agents in losers must have saved changes to a file.
func (l *lab) expectEditsKept(losers []*labAgent, names ...string) {
	l.t.Helper()
	time.Sleep(time.Minute)
	for _, a := range l.agents {
		a.mustEdit(awa.Create, fmt.Sprintf(`{"name":"by-%s-%d","host":"h","port":1}`, a.name, time.Now().Unix()))
	}
	l.waitForSameList()
	for _, a := range l.agents {
		if lacks := slices.DeleteFunc(slices.Clone(names), a.hasNode); len(lacks) > 0 {
			l.t.Errorf("%s lacks %v\n%s", a.name, lacks, a.log)
		}
		files := a.savedFiles()
		hasSaved := len(files) == 1
		if len(files) > 1 || hasSaved != slices.Contains(losers, a) {
			l.t.Errorf("%s has saved %d files\n%s", a.name, len(files), a.log)
		}
		if a.hasCondition(awa.Unlisted, "") || a.hasCondition(awa.OldList, "") || a.hasCondition(awa.OtherHistory, "") {
			l.t.Errorf("%s says %v", a.name, a.Conditions())
		}
	}
}

// outgrowFounder takes a snapshot of the founder when the cluster has size agents, grows the cluster to seven, and
// stops the founder. It returns the founder, the snapshot and the six other agents, five of which are voters.
func (l *lab) outgrowFounder(size int) (n1 *labAgent, snapshot string, others []*labAgent) {
	all := l.startAgents(size)
	n1 = all[0]
	snapshot = n1.snapshot()
	others = all[1:]
	for i := size + 1; i <= 7; i++ {
		others = append(others, n1.addAgents(i)...)
	}
	l.waitForVoters(5)
	n1.stop()
	l.waitForVoteLoss(n1, 5)
	others[0].mustEdit(awa.Create, nodeJSON(1))
	return n1, snapshot, others
}

// The founder is restored to a time when it was the sole voter. It follows the current voters however late its link
// comes up, even if it gets an edit at that moment.
func TestLab_RestoredFounder(t *testing.T) {
	testaid.Slow(t)
	for _, size := range []int{1, 2} {
		for _, late := range []time.Duration{0, 3 * time.Second, 2 * time.Minute} {
			runLab(t, fmt.Sprintf("%d servers, link after %v", size, late), func(t *testing.T, l *lab) {
				n1, snapshot, others := l.outgrowFounder(size)
				n1 = n1.restore(snapshot)
				n1.linkUpAfter(late)
				if size == 1 { // its list has no other agent to ask
					l.waitFor("it is called", func() bool {
						return len(n1.otherLists(func(peerList) bool { return true })) > 0 || n1.hasNode("x1")
					})
				}
				n1.mustEdit(awa.Create, nodeJSON(2))
				others[1].mustEdit(awa.Create, nodeJSON(3))
				l.expectEditsKept(nil, "x1", "x2", "x3")
			})
		}
	}
}

// The restored founder accepts so many edits before its link comes up that it has the longest list and log. The newer
// voters still win, even if the founder has a follower.
func TestLab_RestoredFounderTakesEdits(t *testing.T) {
	testaid.Slow(t)
	for _, both := range []bool{false, true} {
		runLab(t, fmt.Sprint("with a restored follower: ", both), func(t *testing.T, l *lab) {
			n1, n2 := l.startTwo()
			snapshots := []string{n1.snapshot(), n2.snapshot()}
			others := n1.addAgents(3, 4, 5, 6, 7)
			l.waitForVoters(5)
			n1.stop()
			n2.stop()
			l.waitForVoteLoss(n1, 5)
			l.waitForVoteLoss(n2, 5)
			others[0].mustEdit(awa.Create, nodeJSON(1))
			l.partition([]*labAgent{n1, n2}, others)
			losers := []*labAgent{l.start(n1.name, n1.addr, snapshots[0], nil)}
			if both {
				losers = append(losers, l.start(n2.name, n2.addr, snapshots[1], nil))
			}
			for i := range 60 {
				losers[0].mustEdit(awa.Create, nodeJSON(100+i))
			}
			losers[0] = losers[0].restart()
			time.Sleep(time.Minute)
			others[0].mustEdit(awa.Create, nodeJSON(2))
			l.partition(nil, nil)
			l.expectEditsKept(losers, "x1", "x2")
		})
	}
}

// The restored founder reaches only a follower, which has also been restarted. The follower still knows the current
// voters.
func TestLab_RestoredFounderMeetsFollower(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		n1, snapshot, others := l.outgrowFounder(7)
		time.Sleep(10 * time.Second)
		i := slices.IndexFunc(others, func(a *labAgent) bool { return !slices.Contains(a.Voters(), a.uid) })
		follower, voters := others[i], slices.Concat(others[:i], others[i+1:])
		l.partition([]*labAgent{n1, follower}, voters)
		follower.restart()
		n1 = l.start(n1.name, n1.addr, snapshot, nil)
		voters[0].mustEdit(awa.Create, nodeJSON(2))
		if _, _, err := n1.Edit(l.t.Context(), removalEdit(t), 0); err == nil || !strings.Contains(err.Error(), "3 of 5 voters") {
			t.Errorf("an edit ends with %v", err)
		}
		l.partition(nil, nil)
		l.expectEditsKept(nil, "x1", "x2")
	})
}

// A restore makes the sole voter lose one edit. It fetches the edit from the other agent.
func TestLab_RestoredOnlyVoter(t *testing.T) {
	for _, grows := range []bool{false, true} {
		runLab(t, fmt.Sprint("a third server joins: ", grows), func(t *testing.T, l *lab) {
			n1, _ := l.startTwo()
			snapshot := n1.snapshot()
			n1.mustEdit(awa.Create, nodeJSON(1))
			l.waitForSameList()
			n1 = n1.restore(snapshot)
			n1.linkUpAfter(3 * time.Second)
			if grows {
				n1.addAgents(3)
				l.waitForVoters(3)
			}
			l.waitFor("it has caught up without an edit", func() bool { return n1.hasNode("x1") })
			l.expectEditsKept(nil, "x1")
		})
	}
}

// The founder is the sole voter both in its snapshot and now, but there were other voters in between. After the
// restore, those voters must not look newer.
func TestLab_RestoredToTheSameVoters(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		n1, n2 := l.startTwo()
		snapshot := n1.snapshot()
		n3 := n1.addAgents(3)[0]
		l.waitForVoters(3)
		between := n1.st.Meta().Voters.Mark()
		n3.stop()
		l.waitForVoters(1)
		time.Sleep(10 * time.Second)
		n1.restore(snapshot).linkUpAfter(time.Second)
		l.expectEditsKept(nil, "n3")
		for _, a := range l.agents {
			if now := a.st.Meta().Voters.Mark(); !now.After(between) {
				t.Errorf("%s has the voters %v, and n3 has %v", a.name, now, between)
			}
		}
		n2.stop()
		n3.restart()
		l.expectEditsKept(nil)
	})
}

// A leader that hears of a longer list but can't fetch it decides nothing, and reports why.
func TestLab_LongerListOutOfReach(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		n1, n2 := l.startTwo()
		longer := Caller(n2.st, n2.addr, n2.cfg.Instance)
		longer.State++
		n2.stop()
		n1.RecordRequest(longer)
		const why = "n1 accepts no changes until it has the newer node list of n2"
		if _, _, err := n1.Edit(l.t.Context(), removalEdit(t), 0); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("an edit ends with %v", err)
		}
		n1.waitForCondition(awa.OldList, why+" (it does not answer)")
		l.expectEditsKept(nil)
	})
}

// All voters are restored, and only a follower has the latest edits. Those edits are kept.
func TestLab_RestoredAllVoters(t *testing.T) {
	testaid.Slow(t)
	for _, changed := range []bool{false, true} {
		runLab(t, fmt.Sprint("the voters have changed since: ", changed), func(t *testing.T, l *lab) {
			all := l.startThreeVoters()
			all = append(all, all[0].addAgents(4)...)
			time.Sleep(20 * time.Second)
			snapshots := map[*labAgent]string{}
			for _, a := range all {
				snapshots[a] = a.snapshot()
			}
			survivor := all[3]
			if changed {
				survivor = all[0]
				survivor.stop()
				l.waitForVoteLoss(survivor, 3)
				survivor = survivor.restart()
			}
			survivor.mustEdit(awa.Create, nodeJSON(1))
			time.Sleep(10 * time.Second)
			voters := slices.DeleteFunc(all, func(a *labAgent) bool { return a.uid == survivor.uid })
			for _, a := range voters {
				a.stop()
			}
			for _, a := range voters {
				l.start(a.name, a.addr, snapshots[a], nil)
			}
			l.expectEditsKept(nil, "x1")
		})
	}
}

// n2 is down while n1, n3 and n4 become the voters. After a power failure, n2 and a reinstalled n1 start first, and
// n1 takes what seems to be the sole vote. The newer voters win as soon as a majority of them is back, however late
// that is.
func TestLab_ReinstalledOverlooksVoters(t *testing.T) {
	testaid.Slow(t)
	for _, late := range []time.Duration{0, time.Hour} {
		runLab(t, fmt.Sprint("n4 comes after ", late), func(t *testing.T, l *lab) {
			n1, n2 := l.startTwo()
			time.Sleep(5 * time.Second)
			n2.stop()
			newer := n1.addAgents(3, 4)
			l.waitForVoters(3)
			n1.mustEdit(awa.Create, nodeJSON(1))
			l.waitForSameList()
			for _, a := range append(newer, n1) {
				a.stop()
			}
			n2 = n2.restart()
			n1 = l.start("n1", n1.addr, "", nil, n2.addr)
			n1.editWhenPossible(nodeJSON(2))
			l.waitForSameList()
			newer[0].restart()
			time.Sleep(late)
			n1.mustEdit(awa.Create, nodeJSON(3)) // a minority changes nothing
			newer[1].restart()
			l.expectEditsKept([]*labAgent{n1, n2}, "x1")
		})
	}
}

// Two of five agents are cut off, and awa-agent recover is run on one of them. Each switches back exactly once, even
// if the other three agents restart in the meantime.
func TestLab_RecoveredWithoutNeed_restarts(t *testing.T) {
	testaid.Slow(t)
	for name, meanwhile := range map[string]func(large []*labAgent){
		"nothing": func([]*labAgent) {},
		"one restart after the other": func(large []*labAgent) {
			for i, a := range large {
				large[i] = a.restart()
				time.Sleep(time.Second)
			}
		},
		"a power cut": func(large []*labAgent) {
			for _, a := range large {
				a.stop()
			}
			time.Sleep(10 * time.Minute)
			for i, a := range large {
				large[i] = a.restart()
			}
		},
		"many restarts": func(large []*labAgent) {
			for i := range 20 * len(large) {
				large[i%len(large)] = large[i%len(large)].restart()
				time.Sleep(20 * time.Second)
			}
		},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startVoters(5)
			small, large := all[:2], all[2:]
			l.partition(small, large)
			time.Sleep(10 * time.Second)
			large[0].mustEdit(awa.Create, nodeJSON(1))
			small[0].stop()
			small[0].runRecover()
			small[0] = small[0].restart()
			small[0].mustEdit(awa.Create, nodeJSON(2))
			l.waitFor("the small side agrees", func() bool { return small[1].hasNode("x2") })
			time.Sleep(2 * time.Second)
			meanwhile(large)
			l.partition(nil, nil)
			l.expectEditsKept(small, "x1")
			for i, a := range all {
				want := []int{1, 2, 0, 0, 0}[i]
				if got := strings.Count(a.log.String(), "switched to another node list"); got != want {
					t.Errorf("%s has switched %d times, want %d\n%s", a.name, got, want, a.log)
				}
			}
		})
	}
}

// Three of five voters are down when awa-agent recover is run on a fourth. The recovered list wins, even if the three
// return in a separate partition and elect a leader there.
func TestLab_RecoveredWithNeed(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startVoters(5)
		survivors, lost := all[:2], all[2:]
		time.Sleep(2 * time.Minute)
		for _, a := range lost {
			a.stop()
		}
		time.Sleep(5 * time.Second)
		survivors[0].stop()
		survivors[0].runRecover()
		survivors[0].restart().mustEdit(awa.Create, nodeJSON(1))
		l.partition(survivors, lost)
		for _, a := range lost {
			a.restart()
		}
		time.Sleep(3 * time.Minute)
		l.partition(nil, nil)
		l.expectEditsKept(nil, "x1")
	})
}

// An agent obeys no leader whose voters are older than its own.
func TestLab_StreamFromOlderVoters(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startAgents(3)
		older := Caller(all[0].st, all[0].addr, "restored")
		l.waitForVoters(3)
		if err := all[1].AcceptRaft(older); err == nil || !strings.Contains(err.Error(), "n2 knows newer voters than n1") {
			t.Errorf("a stream from older voters ends with %v", err)
		}
		older.Voters = awa.VoterMark{} // a released version is asked, and n1 has the new voters
		testaid.NoError(t, all[1].AcceptRaft(older))
	})
}

// A follower can apply a change of the voters before its leader does, or while the leader's request is under way.
func TestLab_StreamFromOwnLeader(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startAgents(3)
		overtaken := Caller(all[0].st, all[0].addr, all[0].cfg.Instance)
		l.waitForVoters(3)
		if err := all[1].AcceptRaft(overtaken); err != nil {
			t.Errorf("AcceptRaft(the leader that made n2 a voter) = %v, want nil", err)
		}
	})
}

// An agent hears of a recovered list from an agent that is still fetching it. It waits, so that it drops no change
// that the recovered list has.
func TestLab_SwitchThroughLaggingAgent(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		recovered, lagging, last := all[0], all[1], all[2]
		lagging.stop()
		recovered.mustEdit(awa.Create, nodeJSON(1))
		l.waitForSameList()
		last.stop()
		recovered.stop()
		time.Sleep(time.Minute)
		history := recovered.runRecover()
		l.partition([]*labAgent{last}, []*labAgent{recovered})
		recovered.restart()
		lagging = l.start(lagging.name, lagging.addr, lagging.dir, func(c *Config, _ *awa.Node) { c.Peers = noSync{c.Peers} })
		l.waitFor("it has switched", func() bool { return lagging.st.Meta().History == history })
		last.restart()
		time.Sleep(20 * time.Second)
		lagging.restart()
		l.partition(nil, nil)
		l.expectEditsKept(nil, "x1")
	})
}

// noSync keeps an agent from catching up.
type noSync struct{ Peers }

// Sync implements Peers.
func (noSync) Sync(context.Context, string, awa.Position, int) (awa.ChangeSet, error) {
	return awa.ChangeSet{}, errRefused
}
