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

// These tests run server failures through a simulated cluster (see lab), because tests with whole agents take real time.

// nodeJSON returns the data of an edit that creates the node x<i>.
func nodeJSON(i int) string { return fmt.Sprintf(`{"name":"x%d","host":"h","port":1}`, i) }

// The leader is cut off while the other agents forward edits to it. They elect a new leader, and the edits succeed.
func TestLab_LeaderCutOff(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		i := slices.IndexFunc(all, func(a *labAgent) bool { return a.IsLeader() })
		l.setIsolated(all[i].addr, true)
		var edits sync.WaitGroup
		for j := range 2 {
			edits.Go(func() { all[(i+1+j)%3].mustEdit(awa.Create, nodeJSON(j)) })
		}
		edits.Wait()
		l.setIsolated(all[i].addr, false)
		l.waitForSameList()
	})
}

// Without a majority the list can't be edited, and the remaining agent reports how long it has had no leader.
func TestLab_NoMajority(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		all[1].stop()
		all[2].stop()
		time.Sleep(time.Minute) // simulated
		if d := all[0].Leaderless(); d < 50*time.Second || d > time.Minute {
			t.Errorf("it has known no leader for %v", d)
		}
		if !strings.Contains(all[0].log.String(), "there is no leader") {
			t.Error("it does not log that")
		}
		_, _, err := all[0].Edit(l.t.Context(), removalEdit(t), 0)
		if !errors.Is(err, awa.ErrNoMajority) || !strings.Contains(err.Error(), "2 of 3 voters are needed") {
			t.Errorf("an edit ends with %v", err)
		}
	})
}

// An ephemeral node that stays offline is removed, and registers again when it returns. If two expire together, they
// are removed a tenth of the expiry time apart.
func TestLab_Ephemeral(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		ephemeral := func(_ *Config, n *awa.Node) { n.Ephemeral = "1m" }
		four := l.start("n4", "10.0.0.4:1", "", ephemeral, all[0].addr)
		five := l.start("n5", "10.0.0.5:1", "", ephemeral, all[0].addr)
		l.waitFor("both are on the list", func() bool { return len(all[0].st.Nodes()) == 5 })
		l.waitFor("they were seen", func() bool {
			return !slices.ContainsFunc(all, func(a *labAgent) bool { return !a.isOnline(four.uid) || !a.isOnline(five.uid) })
		})
		four.stop()
		five.stop()
		stopped := time.Now()
		l.waitFor("one is removed", func() bool { return len(all[0].st.Nodes()) == 4 })
		first := time.Now()
		l.waitFor("both are removed", func() bool { return len(all[0].st.Nodes()) == 3 })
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
		l.waitFor("that is logged", func() bool {
			return slices.ContainsFunc(all, func(a *labAgent) bool {
				return strings.Contains(a.log.String(), "removed an expired temporary node")
			})
		})
		l.waitForListing(l.start("n4", four.addr, four.dir, ephemeral))
	})
}

// The sole voter is rolled back to an older copy. It fetches the missing changes from the follower before it can
// reuse an id. If the follower is down, the follower later saves its conflicting changes to a file and switches.
func TestLab_RolledBack(t *testing.T) {
	for name, away := range map[string]bool{"the other one runs": false, "the other one is away": true} {
		runLab(t, name, func(t *testing.T, l *lab) {
			voter, follower := l.startTwo()
			old := voter.stopAndCopy()
			voter = l.start(voter.name, voter.addr, voter.dir, nil)
			for i := range 5 {
				voter.mustEdit(awa.Create, nodeJSON(i))
			}
			l.waitForSameList()
			voter.stop()
			if away {
				follower.stop()
			}
			voter = l.start(voter.name, voter.addr, old, nil)
			voter.mustEdit(awa.Create, nodeJSON(9))
			if away {
				follower = l.start(follower.name, follower.addr, follower.dir, nil)
			}
			l.waitForSameList()
			if voter.hasNode("x4") == away {
				t.Errorf("the list holds %v", voter.st.Nodes())
			}
			if logged := strings.Contains(follower.log.String(), "changes=5"); logged != away {
				t.Errorf("it says how many changes it set aside: %t", logged)
			}
			l.waitFor("it says nothing but that a file is there", func() bool {
				all := follower.Conditions()
				if !away {
					return len(all) == 0
				}
				return len(all) == 1 && all[0].Code == awa.SetAside
			})
			if log := voter.log.String(); strings.Contains(log, "can't get all") {
				t.Errorf("the voter logs\n%s", log)
			}
		})
	}
}

// A founder that has lost its disk and reaches nobody creates a second cluster. When agents of the first cluster
// call, it rejoins them, unless nodes were added to the second cluster.
func TestLab_SecondCluster(t *testing.T) {
	for name, more := range map[string]bool{"it holds nothing else": false, "it holds a node": true} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startThreeVoters()
			cluster := all[0].st.Meta().Cluster
			all[0].stop()
			l.setIsolated(all[0].addr, true)
			founder := l.start("n1", all[0].addr, "", nil)
			l.waitFor("it is on a list of its own", func() bool { return len(founder.st.Nodes()) == 1 })
			if more {
				founder.mustEdit(awa.Create, nodeJSON(1))
			}
			l.setIsolated(all[0].addr, false)
			if !more {
				l.waitFor("it is back in its cluster", func() bool { return founder.st.Meta().Cluster == cluster })
				l.waitForSameList()
				if strings.Contains(founder.log.String(), "saved conflicting changes") {
					t.Error("it set aside its own registration")
				}
				return
			}
			founder.waitForCondition(awa.OtherCluster, "belongs to another cluster")
			time.Sleep(time.Minute) // simulated
			if founder.st.Meta().Cluster == cluster {
				t.Error("it gave up what it holds")
			}
		})
	}
}

// One of three voters is cut off, and awa-agent recover is run on it. The other voters had a leader all along, so it
// returns to their list when it reaches them, and saves its own edits to a file.
func TestLab_RecoveredWithoutNeed(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		time.Sleep(2 * time.Minute) // simulated: a leader must have led for over a minute to override a recovery
		i := slices.IndexFunc(all, func(a *labAgent) bool { return !a.IsLeader() })
		cutOff, others := all[i], slices.Concat(all[:i], all[i+1:])
		h := cutOff.st.Meta().History
		l.setIsolated(cutOff.addr, true)
		cutOff.stop()
		cutOff.runRecover()
		cutOff = l.start(cutOff.name, cutOff.addr, cutOff.dir, nil)
		l.waitFor("it leads alone", cutOff.IsLeader)
		cutOff.mustEdit(awa.Create, nodeJSON(1))
		for i := range 5 {
			others[i%2].mustEdit(awa.Create, nodeJSON(10+i))
		}
		time.Sleep(time.Minute) // simulated: each side now considers the other offline
		l.setIsolated(cutOff.addr, false)
		l.waitFor("it has returned", func() bool { return cutOff.st.Meta().History == h })
		l.waitForSameList()
		if !cutOff.hasNode("x10") {
			t.Errorf("the list is %v", cutOff.st.Nodes())
		}
		cutOff.waitForCondition(awa.SetAside, "(of x1)")
		for _, a := range others {
			if log := a.log.String(); a.st.Meta().History != h || strings.Contains(log, "to another node list") {
				t.Errorf("%s follows %s:\n%s", a.name, a.st.Meta().History, log)
			}
		}
		l.waitForVoters(3)
	})
}

// runRecover starts a new history on a stopped agent, as awa-agent recover does.
func (a *labAgent) runRecover() awa.History {
	a.lab.t.Helper()
	st, err := openStore(a.dir)
	testaid.NoError(a.lab.t, err)
	h, err := consensus.Recover(st, st.Meta().Epoch+1)
	testaid.NoError(a.lab.t, errors.Join(err, st.Close()))
	return h
}

// Four of five agents stop in turn. The number of voters shrinks with them, so the list can always be edited.
func TestLab_DownToTheLast(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startVoters(5)
		for i, voters := range []int{3, 3, 1} {
			all[i].stop()
			all[4].mustEdit(awa.Create, nodeJSON(i))
			l.waitForVoters(voters)
		}
		l.waitFor("one leads", func() bool { return all[4].IsLeader() || all[3].IsLeader() })
		last, other := all[4], all[3]
		if other.IsLeader() {
			last, other = other, last
		}
		other.stop()
		last.mustEdit(awa.Create, nodeJSON(9))
	})
}

// One of three voters is rolled back, and a second was down and missed the same edits. If the third voter is running,
// nothing is lost. If it starts later, the other two have already decided a conflicting edit. No rule can keep both,
// so one side is saved to a file and the agents report that.
func TestLab_RolledBackOneOfThree(t *testing.T) {
	for name, early := range map[string]bool{"the newest is there": true, "the newest comes later": false} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startThreeVoters()
			old := all[0].stopAndCopy()
			all[0] = l.start("n1", all[0].addr, all[0].dir, nil)
			l.waitForVoters(3)
			all[2].stop()
			for i := range 5 {
				all[1].mustEdit(awa.Create, nodeJSON(i))
			}
			l.waitForSameList()
			all[0].stop()
			all[1].stop()
			all[0] = l.start("n1", all[0].addr, old, nil)
			all[2] = l.start("n3", all[2].addr, all[2].dir, nil)
			if early {
				all[1] = l.start("n2", all[1].addr, all[1].dir, nil)
			}
			all[2].mustEdit(awa.Create, nodeJSON(9))
			if !early {
				all[1] = l.start("n2", all[1].addr, all[1].dir, nil)
			}
			l.waitForSameList()
			before := all[0].hasNode("x4")
			after := all[0].hasNode("x9")
			asExpected := before != after // exactly one side is kept
			if early {
				asExpected = before && after
			}
			if !asExpected {
				t.Errorf("the list holds %v", all[0].st.Nodes())
			}
			l.waitFor("the agents say what was set aside", func() bool {
				return early != slices.ContainsFunc(all, func(a *labAgent) bool { return a.hasCondition(awa.SetAside, "") })
			})
		})
	}
}

// If two clusters contain only their founders, they merge into the cluster with the lower id.
func TestLab_TwoFounders(t *testing.T) {
	withLab(t, func(l *lab) {
		withContact := func(addr string) func(*Config, *awa.Node) {
			return func(c *Config, _ *awa.Node) { c.Contacts = []string{addr} }
		}
		a := l.start("n1", "10.0.0.1:1", "", withContact("10.0.0.2:1"))
		b := l.start("n2", "10.0.0.2:1", "", withContact(a.addr))
		l.waitFor("both began a cluster", func() bool { return a.st.Meta().Cluster != "" && b.st.Meta().Cluster != "" })
		lower := min(a.st.Meta().Cluster, b.st.Meta().Cluster)
		l.waitFor("both are on one list", func() bool { return len(a.st.Nodes()) == 2 && len(b.st.Nodes()) == 2 })
		if got := a.st.Meta().Cluster; got != lower {
			t.Errorf("it is that of cluster %s, not of %s\n%s\n%s", got, lower, a.log, b.log)
		}
	})
}

// The node and cluster names on the list override an agent's configuration. The agent logs the difference.
func TestLab_Names(t *testing.T) {
	withLab(t, func(l *lab) {
		withClusterName := func(name string) func(*Config, *awa.Node) {
			return func(c *Config, _ *awa.Node) { c.ClusterName = name }
		}
		first := l.start("n1", "10.0.0.1:1", "", withClusterName("a"))
		l.waitFor("it is on the list", func() bool { return len(first.st.Nodes()) == 1 })
		second := l.start("n2", "10.0.0.2:1", "", withClusterName("b"), first.addr)
		l.waitFor("both are", func() bool { return len(first.st.Nodes()) == 2 && len(second.st.Nodes()) == 2 })
		first.stop()
		again := l.start("m1", "10.0.0.11:1", first.dir, withClusterName("a"))
		l.waitFor("it has another address", func() bool { return again.node("n1").Addr() == again.addr })
		time.Sleep(10 * time.Second) // simulated
		if name := second.st.ClusterName(); name != "a" || len(again.st.Nodes()) != 2 {
			t.Errorf("the cluster is called %q and has the nodes %v", name, again.st.Nodes())
		}
		if !again.hasCondition(awa.OtherName, "the host name of n1 is now m1: on n1, run awa-agent node set n1 "+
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
			if log := a.log.String(); strings.Contains(log, "a different name for this node") != (a == again) ||
				strings.Contains(log, "the cluster has a different name") != (a == second) {
				t.Errorf("%s logs\n%s", a.name, log)
			}
		}
		n := again.node("n1")
		rename := func(name string) {
			again.mustEdit(awa.Update, fmt.Sprintf(`{"id":%d,"name":%q,"host":%q,"port":%d}`, n.ID, name, n.Host, n.Port))
		}
		rename("m1")
		l.waitFor("it has its name", func() bool { return !again.hasCondition(awa.OtherName, "") })
		rename("by-hand")
		time.Sleep(10 * time.Second)
		again.stop()
		if again.hasCondition(awa.OtherName, "") {
			t.Errorf("of a name that was given by hand it says %v", again.Conditions())
		}
	})
}

// A user changes the address of an agent's entry. The change stays, and the agent reports it unless it answers at the
// new address.
func TestLab_EntrySet(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		n := all[0].node("n3")
		l.mu.Lock()
		l.agents["alias:1"] = all[2] // another name of the same server
		l.mu.Unlock()
		for addr, wantCondition := range map[string]bool{"alias": false, "10.0.0.99": true} {
			all[0].mustEdit(awa.Update, fmt.Sprintf(`{"id":%d,"name":"n3","host":%q,"port":1}`, n.ID, addr))
			l.waitForSameList()
			time.Sleep(3 * listedAddrPingInterval) // simulated: the listed address is pinged
			got := all[2].hasCondition(awa.NotReached, "but it is at 10.0.0.3:1")
			hasAny := len(all[2].Conditions()) > 0
			if got != wantCondition || hasAny != wantCondition {
				t.Errorf("at %s: it says %v", addr, all[2].Conditions())
			}
			if n := all[2].node("n3"); n.Host != addr {
				t.Errorf("the entry is at %s, not at %s", n.Addr(), addr)
			}
		}
		all[0].mustEdit(awa.Update, fmt.Sprintf(`{"id":%d,"name":"n3","host":"later","port":1}`, n.ID))
		all[2].waitForCondition(awa.NotReached, "later:1")
		l.mu.Lock()
		l.agents["later:1"] = all[2]
		l.mu.Unlock()
		l.waitFor("it answers there", func() bool { return len(all[2].Conditions()) == 0 })
	})
}

// A maintenance that lasts until a node is back ends when the node returns, or after an hour if it never goes
// offline.
func TestLab_UntilOnline(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		voter, follower := l.startTwo()
		node := func() awa.Node {
			n, _ := voter.st.Agent(follower.uid)
			return n
		}
		startMaintenance := func() {
			n := node()
			time.Sleep(time.Minute) // simulated: both agents have now been watching for a while
			voter.mustEdit(awa.Update, fmt.Sprintf(`{"id":%d,"name":%q,"host":%q,"port":%d,"maintenance":%q,"reason":"disk"}`, n.ID,
				n.Name, n.Host, n.Port, awa.MaintenanceUntilOnline(time.Now())))
		}
		startMaintenance()
		began := time.Now()
		follower.stop()
		time.Sleep(2 * time.Hour) // simulated
		if node().Maintenance == "" {
			t.Fatal("it ended while the node was away")
		}
		follower = l.start(follower.name, follower.addr, follower.dir, nil)
		l.waitFor("it has ended", func() bool { return node().Maintenance == "" && node().Reason == "" })
		last, err := voter.st.Changes(voter.st.State()-1, 1)
		testaid.NoError(t, err)
		if _, by, _, err := last[0].Node(); by != awa.ByReturn || err != nil || time.Since(began) > 2*time.Hour+time.Minute {
			t.Errorf("it ended after %v by %q (%v)", time.Since(began), by, err)
		}
		startMaintenance()
		began = time.Now()
		time.Sleep(59 * time.Minute) // simulated
		if node().Maintenance == "" {
			t.Fatal("it ended before the node went away")
		}
		l.waitFor("it has ended without the node having been away", func() bool { return node().Maintenance == "" })
		if took := time.Since(began); took < time.Hour-2*time.Second { // the list stores the start in whole seconds
			t.Errorf("that took %v", took)
		}
	})
}
