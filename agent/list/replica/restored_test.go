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

// Servers come back from snapshots. All pauses are on the bubble's clock.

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
	a.lab.isolate(a.addr, true)
	return a.lab.start(a.name, a.addr, snapshot, nil)
}

// linkUpAfter brings up the link of a restored agent.
func (a *labAgent) linkUpAfter(d time.Duration) {
	time.Sleep(d)
	a.lab.isolate(a.addr, false)
}

// join starts the agents with some numbers, and waits until a member has them on its list.
func (a *labAgent) join(numbers ...int) (all []*labAgent) {
	for _, i := range numbers {
		joining := a.lab.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i), "", nil, a.addr)
		a.lab.until(joining.name+" is listed", func() bool { return a.has(joining.name) && joining.has(joining.name) })
		all = append(all, joining)
	}
	return all
}

// split cuts all links between two groups. Without groups, it repairs them.
func (l *lab) split(some, others []*labAgent) {
	l.mu.Lock()
	l.links = map[[2]string]bool{}
	for _, a := range some {
		for _, b := range others {
			l.links[[2]string{a.addr, b.addr}] = true
		}
	}
	l.mu.Unlock()
	for _, a := range slices.Concat(some, others) {
		a.DropStreams()
	}
}

// untilTakenFrom waits until a dead agent has lost its vote, and so many others vote.
func (l *lab) untilTakenFrom(dead *labAgent, voters int) {
	l.t.Helper()
	l.until(dead.name+" has no vote", func() bool {
		for _, a := range l.agents {
			if slices.Contains(a.Voters(), dead.uid) {
				return false
			}
		}
		return true
	})
	l.untilVoters(voters)
}

// savedFiles returns the files of set-aside changes in an agent's data directory.
func (a *labAgent) savedFiles() []string {
	files, err := filepath.Glob(filepath.Join(a.dir, "set-aside-*.json"))
	testaid.NoError(a.lab.t, err)
	return files
}

// wantKept waits until all agents have one list of one history that can be edited. It must have the nodes with the
// given names, and only the agents in losers may have saved changes.
func (l *lab) wantKept(losers []*labAgent, names ...string) {
	l.t.Helper()
	time.Sleep(time.Minute)
	for _, a := range l.agents {
		a.edit(awa.Create, fmt.Sprintf(`{"name":"by-%s-%d","host":"h","port":1}`, a.name, time.Now().Unix()))
	}
	l.same()
	for _, a := range l.agents {
		if lacks := slices.DeleteFunc(slices.Clone(names), a.has); len(lacks) > 0 {
			l.t.Errorf("%s lacks %v\n%s", a.name, lacks, a.log)
		}
		if files := a.savedFiles(); len(files) > 1 || (len(files) == 1) != slices.Contains(losers, a) {
			l.t.Errorf("%s has saved %d files\n%s", a.name, len(files), a.log)
		}
		if a.says(awa.Unlisted, "") || a.says(awa.OldList, "") || a.says(awa.OtherHistory, "") {
			l.t.Errorf("%s says %v", a.name, a.Conditions())
		}
	}
}

// outgrown returns a dead founder, its snapshot from the time when the cluster had a size, and the six other agents.
// Five of them vote.
func (l *lab) outgrown(size int) (n1 *labAgent, snapshot string, others []*labAgent) {
	all := l.only(size)
	n1, snapshot, others = all[0], all[0].snapshot(), all[1:]
	for i := size + 1; i <= 7; i++ {
		others = append(others, n1.join(i)...)
	}
	l.untilVoters(5)
	n1.stop()
	l.untilTakenFrom(n1, 5)
	others[0].edit(awa.Create, createX(1))
	return n1, snapshot, others
}

// The founder's snapshot is from when it had the only vote. It follows, whenever its link comes up, also if it is asked
// for an edit at that very moment.
func TestLab_RestoredFounder(t *testing.T) {
	for _, size := range []int{1, 2} {
		for _, late := range []time.Duration{0, 3 * time.Second, 2 * time.Minute} {
			runLab(t, fmt.Sprintf("%d servers, link after %v", size, late), func(t *testing.T, l *lab) {
				n1, snapshot, others := l.outgrown(size)
				n1 = n1.restore(snapshot)
				n1.linkUpAfter(late)
				if size == 1 { // it knows nobody whom it could ask
					l.until("it is called", func() bool { return len(n1.otherLists()) > 0 || n1.has("x1") })
				}
				n1.edit(awa.Create, createX(2))
				others[1].edit(awa.Create, createX(3))
				l.wantKept(nil, "x1", "x2", "x3")
			})
		}
	}
}

// The restored founder takes so many edits before its link comes up that its list and its log are the longest. The
// newer voters win, also if the founder has found a follower.
func TestLab_RestoredFounderTakesEdits(t *testing.T) {
	for _, both := range []bool{false, true} {
		runLab(t, fmt.Sprint("with a restored follower: ", both), func(t *testing.T, l *lab) {
			n1, n2 := l.two()
			snapshots := []string{n1.snapshot(), n2.snapshot()}
			others := n1.join(3, 4, 5, 6, 7)
			l.untilVoters(5)
			n1.stop()
			n2.stop()
			l.untilTakenFrom(n1, 5)
			l.untilTakenFrom(n2, 5)
			others[0].edit(awa.Create, createX(1))
			l.split([]*labAgent{n1, n2}, others)
			losers := []*labAgent{l.start(n1.name, n1.addr, snapshots[0], nil)}
			if both {
				losers = append(losers, l.start(n2.name, n2.addr, snapshots[1], nil))
			}
			for i := range 60 {
				losers[0].edit(awa.Create, createX(100+i))
			}
			losers[0] = losers[0].restart()
			time.Sleep(time.Minute)
			others[0].edit(awa.Create, createX(2))
			l.split(nil, nil)
			l.wantKept(losers, "x1", "x2")
		})
	}
}

// The restored founder reaches only an agent without a vote, which has been restarted too. That agent still knows who votes.
func TestLab_RestoredFounderMeetsFollower(t *testing.T) {
	inLab(t, func(l *lab) {
		n1, snapshot, others := l.outgrown(7)
		time.Sleep(10 * time.Second)
		i := slices.IndexFunc(others, func(a *labAgent) bool { return !slices.Contains(a.Voters(), a.uid) })
		follower, voters := others[i], slices.Concat(others[:i], others[i+1:])
		l.split([]*labAgent{n1, follower}, voters)
		follower.restart()
		n1 = l.start(n1.name, n1.addr, snapshot, nil)
		voters[0].edit(awa.Create, createX(2))
		if _, _, err := n1.Edit(l.t.Context(), removal(t), 0); err == nil || !strings.Contains(err.Error(), "3 of 5 voters") {
			t.Errorf("an edit ends with %v", err)
		}
		l.split(nil, nil)
		l.wantKept(nil, "x1", "x2")
	})
}

// The only voter loses one edit, which the other agent has.
func TestLab_RestoredOnlyVoter(t *testing.T) {
	for _, grows := range []bool{false, true} {
		runLab(t, fmt.Sprint("a third server joins: ", grows), func(t *testing.T, l *lab) {
			n1, _ := l.two()
			snapshot := n1.snapshot()
			n1.edit(awa.Create, createX(1))
			l.same()
			n1 = n1.restore(snapshot)
			n1.linkUpAfter(3 * time.Second)
			if grows {
				n1.join(3)
				l.untilVoters(3)
			}
			l.until("it has caught up without an edit", func() bool { return n1.has("x1") })
			l.wantKept(nil, "x1")
		})
	}
}

// The founder had the only vote in its snapshot and has it again, with other voters in between. After the restore, an
// agent that remembers only those voters must not look newer.
func TestLab_RestoredToTheSameVoters(t *testing.T) {
	inLab(t, func(l *lab) {
		n1, n2 := l.two()
		snapshot := n1.snapshot()
		n3 := n1.join(3)[0]
		l.untilVoters(3)
		between := n1.st.Meta().Voters.Mark()
		n3.stop()
		l.untilVoters(1)
		time.Sleep(10 * time.Second)
		n1.restore(snapshot).linkUpAfter(time.Second)
		l.wantKept(nil, "n3")
		for _, a := range l.agents {
			if now := a.st.Meta().Voters.Mark(); !now.After(between) {
				t.Errorf("%s has the voters %v, and n3 has %v", a.name, now, between)
			}
		}
		n2.stop()
		n3.restart()
		l.wantKept(nil)
	})
}

// A leader that can't fetch the longer list of an agent that calls it decides nothing, and says why.
func TestLab_LongerListOutOfReach(t *testing.T) {
	inLab(t, func(l *lab) {
		n1, n2 := l.two()
		longer := Caller(n2.st, n2.addr, n2.cfg.Instance)
		longer.State++
		n2.stop()
		n1.Heard(longer)
		const why = "n1 decides no changes until it has the newer node list of n2"
		if _, _, err := n1.Edit(l.t.Context(), removal(t), 0); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("an edit ends with %v", err)
		}
		n1.untilSays(awa.OldList, why+" (it does not answer)")
		l.wantKept(nil)
	})
}

// All voters are restored, and only an agent without a vote has the last edits.
func TestLab_RestoredAllVoters(t *testing.T) {
	for _, changed := range []bool{false, true} {
		runLab(t, fmt.Sprint("the voters have changed since: ", changed), func(t *testing.T, l *lab) {
			all := l.three()
			all = append(all, all[0].join(4)...)
			time.Sleep(20 * time.Second)
			snapshots := map[*labAgent]string{}
			for _, a := range all {
				snapshots[a] = a.snapshot()
			}
			survivor := all[3]
			if changed {
				survivor = all[0]
				survivor.stop()
				l.untilTakenFrom(survivor, 3)
				survivor = survivor.restart()
			}
			survivor.edit(awa.Create, createX(1))
			time.Sleep(10 * time.Second)
			voters := slices.DeleteFunc(all, func(a *labAgent) bool { return a.uid == survivor.uid })
			for _, a := range voters {
				a.stop()
			}
			for _, a := range voters {
				l.start(a.name, a.addr, snapshots[a], nil)
			}
			l.wantKept(nil, "x1")
		})
	}
}

// n2 is off while n1, n3 and n4 become the voters. After a power cut, n2 and a reinstalled n1 start first, and n1 takes
// what seems to be the only vote. The majority of the newer voters wins, however late it is complete.
func TestLab_ReinstalledOverlooksVoters(t *testing.T) {
	for _, late := range []time.Duration{0, time.Hour} {
		runLab(t, fmt.Sprint("n4 comes after ", late), func(t *testing.T, l *lab) {
			n1, n2 := l.two()
			time.Sleep(5 * time.Second)
			n2.stop()
			newer := n1.join(3, 4)
			l.untilVoters(3)
			n1.edit(awa.Create, createX(1))
			l.same()
			for _, a := range append(newer, n1) {
				a.stop()
			}
			n2 = n2.restart()
			n1 = l.start("n1", n1.addr, "", nil, n2.addr)
			n1.untilEdited(createX(2))
			l.same()
			newer[0].restart()
			time.Sleep(late)
			n1.edit(awa.Create, createX(3)) // a minority changes nothing
			newer[1].restart()
			l.wantKept([]*labAgent{n1, n2}, "x1")
		})
	}
}

// Two of five agents are cut off, and one of them is recovered. Each switches back once, whatever happens to the
// agents on the large side meanwhile.
func TestLab_RecoveredWithoutNeed_restarts(t *testing.T) {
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
			all := l.voters(5)
			small, large := all[:2], all[2:]
			l.split(small, large)
			time.Sleep(10 * time.Second)
			large[0].edit(awa.Create, createX(1))
			small[0].stop()
			small[0].recover()
			small[0] = small[0].restart()
			small[0].edit(awa.Create, createX(2))
			l.until("the small side agrees", func() bool { return small[1].has("x2") })
			time.Sleep(2 * time.Second)
			meanwhile(large)
			l.split(nil, nil)
			l.wantKept(small, "x1")
			for i, a := range all {
				want := []int{1, 2, 0, 0, 0}[i]
				if got := strings.Count(a.log.String(), "switched to another node list"); got != want {
					t.Errorf("%s has switched %d times, want %d\n%s", a.name, got, want, a.log)
				}
			}
		})
	}
}

// Three of five voters are dead when another one is recovered. Its list wins, even if they return behind a cut and
// elect a leader there.
func TestLab_RecoveredWithNeed(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.voters(5)
		survivors, lost := all[:2], all[2:]
		time.Sleep(2 * time.Minute)
		for _, a := range lost {
			a.stop()
		}
		time.Sleep(5 * time.Second)
		survivors[0].stop()
		survivors[0].recover()
		survivors[0].restart().edit(awa.Create, createX(1))
		l.split(survivors, lost)
		for _, a := range lost {
			a.restart()
		}
		time.Sleep(3 * time.Minute)
		l.split(nil, nil)
		l.wantKept(nil, "x1")
	})
}

// An agent obeys no leader whose voters are older than its own.
func TestLab_StreamFromOlderVoters(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.only(3)
		older := Caller(all[0].st, all[0].addr, "restored")
		l.untilVoters(3)
		if err := all[1].AcceptRaft(older); err == nil || !strings.Contains(err.Error(), "n2 knows newer voters than n1") {
			t.Errorf("a stream from older voters ends with %v", err)
		}
		older.Voters = awa.VoterMark{} // a released version is asked, and n1 has the new voters
		testaid.NoError(t, all[1].AcceptRaft(older))
	})
}

// An agent hears of a recovered list from one that is still fetching it. It waits, and drops nothing that the list has.
func TestLab_SwitchThroughLaggingAgent(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		recovered, lagging, last := all[0], all[1], all[2]
		lagging.stop()
		recovered.edit(awa.Create, createX(1))
		l.same()
		last.stop()
		recovered.stop()
		time.Sleep(time.Minute)
		history := recovered.recover()
		l.split([]*labAgent{last}, []*labAgent{recovered})
		recovered.restart()
		lagging = l.start(lagging.name, lagging.addr, lagging.dir, func(c *Config, _ *awa.Node) { c.Peers = noSync{c.Peers} })
		l.until("it has switched", func() bool { return lagging.st.Meta().History == history })
		last.restart()
		time.Sleep(20 * time.Second)
		lagging.restart()
		l.split(nil, nil)
		l.wantKept(nil, "x1")
	})
}

// noSync keeps an agent from catching up.
type noSync struct{ Peers }

// Sync implements Peers.
func (noSync) Sync(context.Context, string, awa.Position, int) (awa.ChangeSet, error) {
	return awa.ChangeSet{}, refused
}
