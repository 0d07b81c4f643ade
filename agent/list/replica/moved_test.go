package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Servers that come back with another address, disk or name.

// Two of three servers move to new addresses in quick succession. The third has just seen them at their old
// addresses, but they must not conclude that they are copies: that would block all edits.
func TestLab_TwoMoved(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		time.Sleep(30 * time.Second) // simulated: every agent sees all the others
		for i := range 2 {
			all[i].stop()
			all[i] = l.start(all[i].name, fmt.Sprintf("10.0.9.%d:1", i), all[i].dir, nil, all[2].addr)
		}
		l.waitForListing(all...)
	})
}

// All servers move, and their contacts are the old addresses. Waiting can't help, but a new contact does.
func TestLab_AllMovedWithOldContacts(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		l.waitForSameList()
		oldContact := all[0].addr
		for _, a := range all {
			a.stop()
		}
		for i, a := range all {
			all[i] = l.start(a.name, fmt.Sprintf("10.0.9.%d:1", i), a.dir, nil, oldContact)
		}
		for range 10 {
			time.Sleep(20 * time.Second) // simulated: before and after the old addresses count as silent
			if a := all[1]; !a.hasCondition(awa.NotReached, "awa-agent join") || a.hasCondition(awa.NotReached, "Wait") {
				t.Fatalf("%s says %v, want the advice to run join", a.name, a.Conditions())
			}
		}
		for i := 1; i < 3; i++ {
			all[i].stop()
			all[i] = l.start(all[i].name, all[i].addr, all[i].dir, nil, all[0].addr)
		}
		l.waitForListing(all...)
	})
}

// An agent runs on a copy of another agent's data directory. Both report the duplicate, and the copy does not vote
// until the original is gone.
func TestLab_Copy(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		dir := all[2].stopAndCopy()
		all[2] = l.start("n3", all[2].addr, all[2].dir, nil)
		l.waitFor("it is back", func() bool { return all[2].Leader() != "" && all[0].isOnline(all[2].uid) })
		second := l.start("n3", "10.0.0.33:1", dir, nil)
		for _, a := range []*labAgent{second, all[2], all[0]} {
			a.waitForCondition(awa.Duplicate, "two agents claim node n3")
		}
		second.waitForCondition(awa.Duplicate, "and 10.0.0.33:1, and one runs on a copied data directory")
		l.waitFor("only the copy does not vote", func() bool { return second.raft.Held() && !all[2].raft.Held() })

		all[2].stop()
		for _, when := range []string{"while it runs", "after its restart"} {
			time.Sleep(10 * time.Minute) // simulated
			if got := all[0].node("n3").Addr(); got != all[2].addr || !second.raft.Held() {
				t.Fatalf("%s, the copy has taken the place of its dead original: n3 is at %s", when, got)
			}
			second = second.restart()
		}
		second.stop()
		second = l.start("n3", second.addr, dir, func(c *Config, _ *awa.Node) { c.TakeOver = true })
		l.waitForListing(second)
		l.waitFor("the copy votes", func() bool { return !second.raft.Held() && !second.IsCopy() })
	})
}

// A copy of an agent's data directory is started before the original. The copy stops voting when the original
// returns.
func TestLab_CopyFirst(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		second := l.start("n3", "10.0.0.33:1", all[2].stopAndCopy(), nil)
		l.waitFor("the copy takes part", func() bool { return second.Leader() != "" })
		again := l.start("n3", all[2].addr, all[2].dir, nil)
		for _, a := range []*labAgent{second, again, all[0]} {
			a.waitForCondition(awa.Duplicate, "two agents claim node n3")
		}
		l.waitFor("only the copy does not vote", func() bool { return second.raft.Held() && !again.raft.Held() })
	})
}

// A reinstalled server takes over its old entry and becomes a voter. It does so at once if it has the same address or
// --take-over. Otherwise it waits until the old agent has been offline long enough.
func TestLab_Reinstalled(t *testing.T) {
	testaid.Slow(t)
	for name, test := range map[string]struct {
		addr     string
		takeOver bool
		waits    bool
	}{
		"at the same address":             {"10.0.0.3:1", false, false},
		"at another address":              {"10.0.0.33:1", false, true},
		"at another address, --take-over": {"10.0.0.33:1", true, false},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startThreeVoters()
			old := all[0].node("n3")
			all[2].stop()
			began := time.Now()
			again := l.start("N3", test.addr, "", func(c *Config, _ *awa.Node) { c.TakeOver = test.takeOver }, all[0].addr)
			if test.waits {
				again.waitForCondition(awa.Unlisted, "is named n3")
			}
			l.waitFor("it has the entry", func() bool {
				n, _ := all[0].st.Agent(again.uid)
				return n.ID == old.ID
			})
			if took := time.Since(began); (took > time.Minute) != test.waits {
				t.Errorf("it took %v", took)
			}
			l.waitFor("it votes", func() bool { return slices.Contains(again.Voters(), again.uid) && len(again.Voters()) == 3 })
		})
	}
}

// A server is reinstalled several times in a row, each time as soon as it has become a voter. Raft keeps running.
func TestLab_ReinstalledInARow(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		for range 4 {
			all[2].stop()
			all[2] = l.start("n3", all[2].addr, "", nil, all[0].addr)
			l.waitFor("it votes", func() bool { return slices.Contains(all[0].Voters(), all[2].uid) })
		}
		l.waitForVoters(3)
		time.Sleep(time.Minute) // simulated: Raft must not stop while the voters change
	})
}

// The servers are reinstalled in turn, each as soon as the previous one is online. The list can be edited throughout.
func TestLab_AllReinstalled(t *testing.T) {
	testaid.Slow(t)
	for name, away := range map[string]time.Duration{"soon": time.Second, "when its vote is gone for long": 5 * time.Minute} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startThreeVoters()
			for i, a := range all {
				other := all[(i+1)%3]
				a.stop()
				other.mustEdit(awa.Create, nodeJSON(i))
				time.Sleep(away) // simulated
				all[i] = l.start(a.name, a.addr, "", nil, other.addr)
				l.waitFor("it is online", func() bool { return other.isOnline(all[i].uid) })
			}
			all[0].mustEdit(awa.Create, nodeJSON(9))
			l.waitForVoters(3)
		})
	}
}

// All servers are shut down, and return at their old addresses or at new ones.
func TestLab_AllReturn(t *testing.T) {
	testaid.Slow(t)
	for name, addr := range map[string]string{"where they were": "10.0.0.%d:1", "at other addresses": "10.0.9.%d:1"} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startVoters(5)
			id := all[4].mustEdit(awa.Create, nodeJSON(1))
			for _, a := range all {
				a.stop()
			}
			for i, a := range all {
				all[i] = l.start(a.name, fmt.Sprintf(addr, i+1), a.dir, nil, fmt.Sprintf(addr, 1))
			}
			if again := all[0].mustEdit(awa.Create, nodeJSON(2)); again <= id {
				t.Errorf("change %d came after change %d", again, id)
			}
			l.waitForListing(all...)
			l.waitForVoters(5)
			l.waitForSameList()
			for _, a := range all { // an agent that learns of the voters late must keep its log
				if log := a.log.String(); strings.Contains(log, "stopped being a voter") {
					t.Errorf("%s lost its vote, and nobody was away:\n%s", a.name, log)
				}
			}
		})
	}
}

// A second server with the name of a running node does not get that node's entry.
func TestLab_SameName(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		second := l.start("N3", "10.0.0.33:1", "", nil, all[0].addr)
		for _, a := range []*labAgent{second, all[0]} {
			a.waitForCondition(awa.Duplicate, "two agents claim node n3")
		}
		if n := all[0].node("n3"); n.UID != all[2].uid {
			t.Error("it took the entry")
		}
		time.Sleep(time.Minute) // simulated
		if n := strings.Count(all[0].log.String(), "does not match the node list"); n != 1 {
			t.Errorf("it is logged %d times", n)
		}
	})
}

// Two voters return with their addresses swapped. A Raft stream must not reach the wrong voter, or its vote would
// count twice.
func TestLab_Swapped(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		all[1].stop()
		all[2].stop()
		n2, n3 := all[1], all[2]
		all[1] = l.start("n2", n3.addr, n2.dir, nil)
		all[2] = l.start("n3", n2.addr, n3.dir, nil)
		all[0].mustEdit(awa.Create, nodeJSON(1))
		l.waitForListing(all...)
	})
}

// A copy that is given the address of its original is the node again.
func TestLab_CopyReplacesOriginal(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		dir := all[2].stopAndCopy()
		original := l.start("n3", all[2].addr, all[2].dir, nil)
		second := l.start("n3", "10.0.0.33:1", dir, nil)
		l.waitFor("it knows that it is a copy", second.IsCopy)
		original.stop()
		second.stop()
		second = l.start("n3", original.addr, dir, nil)
		l.waitFor("it votes", func() bool { return !second.IsCopy() && !second.raft.Held() && second.Leader() != "" })
	})
}

// A clone with its own name boots while the original is off, and takes the node. The original gets it back.
func TestLab_CloneBootsFirst(t *testing.T) {
	withLab(t, func(l *lab) {
		all := l.startThreeVoters()
		clone := l.start("n4", "10.0.0.33:1", all[2].stopAndCopy(), nil)
		l.waitFor("the clone has the node", func() bool { return all[0].node("n3").Addr() == clone.addr })
		clone.waitForCondition(awa.OtherName, "n4")
		original := l.start("n3", all[2].addr, all[2].dir, nil)
		l.waitFor("only the original votes", func() bool {
			return clone.IsCopy() && clone.raft.Held() && !original.raft.Held()
		})
		original.stop()
		time.Sleep(10 * time.Minute) // simulated
		if got := all[0].node("n3").Addr(); got != original.addr {
			t.Errorf("n3 is at %s, want the address of the dead original", got)
		}
	})
}
