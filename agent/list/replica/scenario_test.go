package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// What happens to the servers of a cluster, and what its agents make of it: see lab. The tests with whole
// agents take real time.

func createX(i int) string { return fmt.Sprintf(`{"name":"x%d","host":"h","port":1}`, i) }

// The leader is cut off while the others pass edits on to it. They elect one of them, and the edits are made.
func TestLab_LeaderCutOff(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		i := slices.IndexFunc(all, func(a *labAgent) bool { return a.IsLeader() })
		l.isolate(all[i].addr, true)
		var edits sync.WaitGroup
		for j := range 2 {
			edits.Go(func() { all[(i+1+j)%3].edit(awa.Create, createX(j)) })
		}
		edits.Wait()
		l.isolate(all[i].addr, false)
		l.same()
	})
}

// Without a majority the list can't be edited, and the agent that is left says for how long.
func TestLab_NoMajority(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		all[1].stop()
		all[2].stop()
		time.Sleep(time.Minute) // of the bubble's clock
		if d := all[0].Leaderless(); d < 50*time.Second || d > time.Minute {
			t.Errorf("it has known no leader for %v", d)
		}
		if !strings.Contains(all[0].log.String(), "there is no leader") {
			t.Error("it does not log that")
		}
		_, _, err := all[0].Edit(l.t.Context(), removal(t), 0)
		if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), "2 of 3 voters are needed") {
			t.Errorf("an edit ends with %v", err)
		}
	})
}

// An ephemeral node that is away for long is removed, and registers when it is back. Of two only one is removed in
// a tenth of that time.
func TestLab_Ephemeral(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		ephemeral := func(_ *Config, n *awa.Node) { n.Ephemeral = "1m" }
		four := l.start("n4", "10.0.0.4:1", "", ephemeral, all[0].addr)
		five := l.start("n5", "10.0.0.5:1", "", ephemeral, all[0].addr)
		l.until("both are on the list", func() bool { return len(all[0].st.Nodes()) == 5 })
		l.until("they were seen", func() bool {
			return !slices.ContainsFunc(all, func(a *labAgent) bool { return !a.online(four.uid) || !a.online(five.uid) })
		})
		four.stop()
		five.stop()
		stopped := time.Now()
		l.until("one is removed", func() bool { return len(all[0].st.Nodes()) == 4 })
		first := time.Now()
		l.until("both are removed", func() bool { return len(all[0].st.Nodes()) == 3 })
		if took := time.Since(first); took < 6*time.Second {
			t.Errorf("the second one went %v after the first", took)
		}
		if took := first.Sub(stopped); took < time.Minute {
			t.Errorf("that took only %v", took)
		}
		last, err := all[0].st.Changes(all[0].st.State()-1, 1)
		testaid.NoError(t, err)
		if _, by, at, err := last[0].Node(); by != awa.ByExpiry || at == "" || err != nil {
			t.Errorf("it was removed by %q at %q (%v)", by, at, err)
		}
		l.until("that is logged", func() bool {
			return slices.ContainsFunc(all, func(a *labAgent) bool {
				return strings.Contains(a.log.String(), "removed an expired temporary node")
			})
		})
		l.untilListed(l.start("n4", four.addr, four.dir, ephemeral))
	})
}

// The only voter is put back to an older copy. It takes over what a follower has more, before it assigns
// an id a second time; when the follower is away, that one gives way later, and sets aside what it had.
func TestLab_RolledBack(t *testing.T) {
	for name, away := range map[string]bool{"the other one runs": false, "the other one is away": true} {
		runLab(t, name, func(t *testing.T, l *lab) {
			voter, follower := l.two()
			old := voter.copied()
			voter = l.start(voter.name, voter.addr, voter.dir, nil)
			for i := range 5 {
				voter.edit(awa.Create, createX(i))
			}
			l.same()
			voter.stop()
			if away {
				follower.stop()
			}
			voter = l.start(voter.name, voter.addr, old, nil)
			voter.edit(awa.Create, createX(9))
			if away {
				follower = l.start(follower.name, follower.addr, follower.dir, nil)
			}
			l.same()
			if voter.has("x4") == away {
				t.Errorf("the list holds %v", voter.st.Nodes())
			}
			if says := strings.Contains(follower.log.String(), "changes=5"); says != away {
				t.Errorf("it says how many changes it set aside: %t", says)
			}
			l.until("it says nothing but that a file is there", func() bool {
				all := follower.Conditions()
				return !away && len(all) == 0 || away && len(all) == 1 && all[0].Code == awa.SetAside
			})
			if log := voter.log.String(); strings.Contains(log, "can't get all") {
				t.Errorf("the voter logs\n%s", log)
			}
		})
	}
}

// A founder that lost its disk begins a cluster of its own, because nobody answers, and gives it up when the
// agents of the first one call.
func TestLab_SecondCluster(t *testing.T) {
	for name, more := range map[string]bool{"it holds nothing else": false, "it holds a node": true} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.three()
			cluster := all[0].st.Meta().Cluster
			all[0].stop()
			l.isolate(all[0].addr, true)
			founder := l.start("n1", all[0].addr, "", nil)
			l.until("it is on a list of its own", func() bool { return len(founder.st.Nodes()) == 1 })
			if more {
				founder.edit(awa.Create, createX(1))
			}
			l.isolate(all[0].addr, false)
			if !more {
				l.until("it is back in its cluster", func() bool { return founder.st.Meta().Cluster == cluster })
				l.same()
				if strings.Contains(founder.log.String(), "saved conflicting changes") {
					t.Error("it set aside its own registration")
				}
				return
			}
			founder.untilSays(awa.OtherCluster, "belongs to another cluster")
			time.Sleep(time.Minute) // of the bubble's clock
			if founder.st.Meta().Cluster == cluster {
				t.Error("it gave up what it holds")
			}
		})
	}
}

// One of three voters is cut off, and somebody runs awa-agent recover there. Once it reaches the others, which had a
// leader all along, it returns to their list, and what was edited there is in a file.
func TestLab_RecoveredWithoutNeed(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		time.Sleep(2 * time.Minute) // simulated: only a leader of more than a minute outlasts a recovery
		i := slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })
		out, others := all[i], slices.Concat(all[:i], all[i+1:])
		h := out.st.Meta().History
		l.isolate(out.addr, true)
		out.stop()
		out.recover()
		out = l.start(out.name, out.addr, out.dir, nil)
		l.until("it leads alone", out.IsLeader)
		out.edit(awa.Create, createX(1))
		for i := range 5 {
			others[i%2].edit(awa.Create, createX(10+i))
		}
		time.Sleep(time.Minute) // simulated: the cut lasts until each side takes the other for offline
		l.isolate(out.addr, false)
		l.until("it has returned", func() bool { return out.st.Meta().History == h })
		l.same()
		if !out.has("x10") {
			t.Errorf("the list is %v", out.st.Nodes())
		}
		out.untilSays(awa.SetAside, "(of x1)")
		for _, a := range others {
			if log := a.log.String(); a.st.Meta().History != h || strings.Contains(log, "to another node list") {
				t.Errorf("%s follows %s:\n%s", a.name, a.st.Meta().History, log)
			}
		}
		l.untilVoters(3)
	})
}

// recover begins another history on a stopped agent.
func (a *labAgent) recover() awa.History {
	a.lab.t.Helper()
	st, err := openStore(a.dir)
	testaid.NoError(a.lab.t, err)
	h, err := consensus.Recover(st, st.Meta().Epoch+1)
	testaid.NoError(a.lab.t, errors.Join(err, st.Close()))
	return h
}

// All but one of five agents go, one after the other: the votes follow, and the list can always be edited.
func TestLab_DownToTheLast(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.voters(5)
		for i, voters := range []int{3, 3, 1} {
			all[i].stop()
			all[4].edit(awa.Create, createX(i))
			l.untilVoters(voters)
		}
		l.until("one leads", func() bool { return all[4].IsLeader() || all[3].IsLeader() })
		last, other := all[4], all[3]
		if other.IsLeader() {
			last, other = other, last
		}
		other.stop()
		last.edit(awa.Create, createX(9))
	})
}

// One of three voters is put back to an older copy, and another one missed the same edits since it was down. If the third
// one is there, nothing is lost. If it comes later, the two have decided another edit as the majority, and no rule can
// keep both: one side is set aside, and the agents say so.
func TestLab_RolledBackOneOfThree(t *testing.T) {
	for name, early := range map[string]bool{"the newest is there": true, "the newest comes later": false} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.three()
			old := all[0].copied()
			all[0] = l.start("n1", all[0].addr, all[0].dir, nil)
			l.untilVoters(3)
			all[2].stop()
			for i := range 5 {
				all[1].edit(awa.Create, createX(i))
			}
			l.same()
			all[0].stop()
			all[1].stop()
			all[0], all[2] = l.start("n1", all[0].addr, old, nil), l.start("n3", all[2].addr, all[2].dir, nil)
			if early {
				all[1] = l.start("n2", all[1].addr, all[1].dir, nil)
			}
			all[2].edit(awa.Create, createX(9))
			if !early {
				all[1] = l.start("n2", all[1].addr, all[1].dir, nil)
			}
			l.same()
			before := all[0].has("x4")
			after := all[0].has("x9")
			if early && !(before && after) || !early && before == after {
				t.Errorf("the list holds %v", all[0].st.Nodes())
			}
			l.until("the agents say what was set aside", func() bool {
				return early != slices.ContainsFunc(all, func(a *labAgent) bool { return a.says(awa.SetAside, "") })
			})
		})
	}
}

// Of two clusters that hold nothing but their founders, the one with the lower id stays.
func TestLab_TwoFounders(t *testing.T) {
	inLab(t, func(l *lab) {
		knows := func(addr string) func(*Config, *awa.Node) {
			return func(c *Config, _ *awa.Node) { c.Contacts = []string{addr} }
		}
		a := l.start("n1", "10.0.0.1:1", "", knows("10.0.0.2:1"))
		b := l.start("n2", "10.0.0.2:1", "", knows(a.addr))
		l.until("both began a cluster", func() bool { return a.st.Meta().Cluster != "" && b.st.Meta().Cluster != "" })
		lower := min(a.st.Meta().Cluster, b.st.Meta().Cluster)
		l.until("both are on one list", func() bool { return len(a.st.Nodes()) == 2 && len(b.st.Nodes()) == 2 })
		if got := a.st.Meta().Cluster; got != lower {
			t.Errorf("it is that of cluster %s, not of %s\n%s\n%s", got, lower, a.log, b.log)
		}
	})
}

// The names that are on the list hold, whatever an agent's configuration says, which it logs.
func TestLab_Names(t *testing.T) {
	inLab(t, func(l *lab) {
		named := func(name string) func(*Config, *awa.Node) {
			return func(c *Config, _ *awa.Node) { c.ClusterName = name }
		}
		first := l.start("n1", "10.0.0.1:1", "", named("a"))
		l.until("it is on the list", func() bool { return len(first.st.Nodes()) == 1 })
		second := l.start("n2", "10.0.0.2:1", "", named("b"), first.addr)
		l.until("both are", func() bool { return len(first.st.Nodes()) == 2 && len(second.st.Nodes()) == 2 })
		first.stop()
		again := l.start("m1", "10.0.0.11:1", first.dir, named("a"))
		l.until("it has another address", func() bool { return again.node("n1").Addr() == again.addr })
		time.Sleep(10 * time.Second) // of the bubble's clock
		if name := second.st.ClusterName(); name != "a" || len(again.st.Nodes()) != 2 {
			t.Errorf("the cluster is called %q and has the nodes %v", name, again.st.Nodes())
		}
		if !again.says(awa.OtherName, "the server of node n1 is called m1 now: on n1, run awa-agent node set n1 "+
			"--name m1") {
			t.Errorf("it says %v", again.Conditions())
		}
		changes, err := again.st.Changes(0, 0)
		for _, c := range changes {
			if _, by, at, _ := c.Node(); !strings.HasPrefix(by, "agent ") || at == "" {
				t.Errorf("change %d was made by %q at %q", c.ID, by, at)
			}
		}
		if err != nil || len(changes) != 3 {
			t.Errorf("the changes are %v (%v)", changes, err)
		}
		for _, a := range []*labAgent{first, second, again} {
			if log := a.log.String(); strings.Contains(log, "another name for this node") != (a == again) ||
				strings.Contains(log, "the cluster has another name") != (a == second) {
				t.Errorf("%s logs\n%s", a.name, log)
			}
		}
		n := again.node("n1")
		rename := func(name string) {
			again.edit(awa.Update, fmt.Sprintf(`{"id":%d,"name":%q,"host":%q,"port":%d}`, n.ID, name, n.Host, n.Port))
		}
		rename("m1")
		l.until("it has its name", func() bool { return !again.says(awa.OtherName, "") })
		rename("by-hand")
		time.Sleep(10 * time.Second)
		if again.stop(); again.says(awa.OtherName, "") {
			t.Errorf("of a name that was given by hand it says %v", again.Conditions())
		}
	})
}

// Somebody sets the address of an agent's entry. That holds, and the agent says so unless it answers there.
func TestLab_EntrySet(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		n := all[0].node("n3")
		l.mu.Lock()
		l.agents["alias:1"] = all[2] // another name of the same server
		l.mu.Unlock()
		for addr, says := range map[string]bool{"alias": false, "10.0.0.99": true} {
			all[0].edit(awa.Update, fmt.Sprintf(`{"id":%d,"name":"n3","host":%q,"port":1}`, n.ID, addr))
			l.same()
			time.Sleep(3 * elsewherePoll) // of the bubble's clock
			got := all[2].says(awa.NotReached, "but it is at 10.0.0.3:1")
			if got != says || len(all[2].Conditions()) > 0 != says {
				t.Errorf("at %s: it says %v", addr, all[2].Conditions())
			}
			if n := all[2].node("n3"); n.Host != addr {
				t.Errorf("the entry is at %s, not at %s", n.Addr(), addr)
			}
		}
		all[0].edit(awa.Update, fmt.Sprintf(`{"id":%d,"name":"n3","host":"later","port":1}`, n.ID))
		all[2].untilSays(awa.NotReached, "later:1")
		l.mu.Lock()
		l.agents["later:1"] = all[2]
		l.mu.Unlock()
		l.until("it answers there", func() bool { return len(all[2].Conditions()) == 0 })
	})
}

// A maintenance until a node is back ends when the node has been away, or when it stays for an hour.
func TestLab_UntilOnline(t *testing.T) {
	inLab(t, func(l *lab) {
		voter, follower := l.two()
		node := func() awa.Node { n, _ := voter.st.Agent(follower.uid); return n }
		maintain := func() {
			n := node()
			time.Sleep(time.Minute) // of the bubble's clock, after which both have looked for long
			voter.edit(awa.Update, fmt.Sprintf(`{"id":%d,"name":%q,"host":%q,"port":%d,"maintenance":%q,"reason":"disk"}`, n.ID,
				n.Name, n.Host, n.Port, awa.MaintenanceUntilOnline(time.Now())))
		}
		maintain()
		began := time.Now()
		follower.stop()
		time.Sleep(2 * time.Hour) // of the bubble's clock
		if node().Maintenance == "" {
			t.Fatal("it ended while the node was away")
		}
		follower = l.start(follower.name, follower.addr, follower.dir, nil)
		l.until("it has ended", func() bool { return node().Maintenance == "" && node().Reason == "" })
		last, err := voter.st.Changes(voter.st.State()-1, 1)
		testaid.NoError(t, err)
		if _, by, _, err := last[0].Node(); by != awa.ByReturn || err != nil || time.Since(began) > 2*time.Hour+time.Minute {
			t.Errorf("it ended after %v by %q (%v)", time.Since(began), by, err)
		}
		maintain()
		began = time.Now()
		time.Sleep(59 * time.Minute) // of the bubble's clock
		if node().Maintenance == "" {
			t.Fatal("it ended before the node went away")
		}
		l.until("it has ended without the node having been away", func() bool { return node().Maintenance == "" })
		if took := time.Since(began); took < time.Hour-2*time.Second { // the list has its start in whole seconds
			t.Errorf("that took %v", took)
		}
	})
}
