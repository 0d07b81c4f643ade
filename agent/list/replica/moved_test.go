package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// Servers that come back with another address, disk or name.

// Two of three servers get other addresses one right after the other. The third has just seen them at the old ones,
// and still they don't take themselves for copies: nobody could edit the list then.
func TestLab_TwoMoved(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		time.Sleep(30 * time.Second) // of the bubble's clock, until all have seen all
		for i := range 2 {
			all[i].stop()
			all[i] = l.start(all[i].name, fmt.Sprintf("10.0.9.%d:1", i), all[i].dir, nil, all[2].addr)
		}
		l.untilListed(all...)
	})
}

// An agent runs on a copy of another one's data directory. It does not vote, and both say so, until the
// other one is gone.
func TestLab_Copy(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		dir := all[2].copied()
		all[2] = l.start("n3", all[2].addr, all[2].dir, nil)
		l.until("it is back", func() bool { return all[2].Leader() != "" && all[0].online(all[2].uid) })
		second := l.start("n3", "10.0.0.33:1", dir, nil)
		for _, a := range []*labAgent{second, all[2], all[0]} {
			a.untilSays(awa.Duplicate, "two agents claim node n3")
		}
		second.untilSays(awa.Duplicate, "and 10.0.0.33:1, and one runs on a copied data directory")
		l.until("only the copy does not vote", func() bool { return second.raft.Held() && !all[2].raft.Held() })
		all[2].stop()
		l.untilListed(second)
		l.until("the copy votes", func() bool { return !second.raft.Held() })
	})
}

// A copy of an agent's data directory is in use before that agent is started again, and gives way to it.
func TestLab_CopyFirst(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		second := l.start("n3", "10.0.0.33:1", all[2].copied(), nil)
		l.until("the copy takes part", func() bool { return second.Leader() != "" })
		again := l.start("n3", all[2].addr, all[2].dir, nil)
		for _, a := range []*labAgent{second, again, all[0]} {
			a.untilSays(awa.Duplicate, "two agents claim node n3")
		}
		l.until("only the copy does not vote", func() bool { return second.raft.Held() && !again.raft.Held() })
	})
}

// A server is installed again: its new agent takes over the entry where it is at the same address, when
// the old one is gone for long, or when a person says so; and it has its vote then.
func TestLab_Reinstalled(t *testing.T) {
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
			all := l.three()
			old := all[0].node("n3")
			all[2].stop()
			began := time.Now()
			again := l.start("N3", test.addr, "", func(c *Config, _ *awa.Node) { c.TakeOver = test.takeOver }, all[0].addr)
			if test.waits {
				again.untilSays(awa.Unlisted, "has the name of node n3")
			}
			l.until("it has the entry", func() bool {
				n, _ := all[0].st.Agent(again.uid)
				return n.ID == old.ID
			})
			if took := time.Since(began); (took > time.Minute) != test.waits {
				t.Errorf("it took %v", took)
			}
			l.until("it votes", func() bool { return slices.Contains(again.Voters(), again.uid) && len(again.Voters()) == 3 })
		})
	}
}

// A server is installed again as soon as its agent has a vote, several times in a row. The other two can edit the list.
func TestLab_ReinstalledInARow(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		for range 4 {
			all[2].stop()
			all[2] = l.start("n3", all[2].addr, "", nil, all[0].addr)
			l.until("it votes", func() bool { return slices.Contains(all[0].Voters(), all[2].uid) })
		}
		l.untilVoters(3)
		time.Sleep(time.Minute) // of the bubble's clock: Raft must not stop while the voters change
	})
}

// One server after the other is installed again, each as soon as the one before it is online. The list can be edited at
// any moment.
func TestLab_AllReinstalled(t *testing.T) {
	for name, away := range map[string]time.Duration{"soon": time.Second, "when its vote is gone for long": 5 * time.Minute} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.three()
			for i, a := range all {
				other := all[(i+1)%3]
				a.stop()
				other.edit(awa.Create, createX(i))
				time.Sleep(away) // simulated
				all[i] = l.start(a.name, a.addr, "", nil, other.addr)
				l.until("it is online", func() bool { return other.online(all[i].uid) })
			}
			all[0].edit(awa.Create, createX(9))
			l.untilVoters(3)
		})
	}
}

// All servers are switched off, and come back where they were or at other addresses.
func TestLab_AllReturn(t *testing.T) {
	for name, addr := range map[string]string{"where they were": "10.0.0.%d:1", "at other addresses": "10.0.9.%d:1"} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.voters(5)
			id := all[4].edit(awa.Create, createX(1))
			for _, a := range all {
				a.stop()
			}
			for i, a := range all {
				all[i] = l.start(a.name, fmt.Sprintf(addr, i+1), a.dir, nil, fmt.Sprintf(addr, 1))
			}
			if again := all[0].edit(awa.Create, createX(2)); again <= id {
				t.Errorf("change %d came after change %d", again, id)
			}
			l.untilListed(all...)
			l.untilVoters(5)
			l.same()
			for _, a := range all { // who hears of the voters late must not drop what it agreed to
				if log := a.log.String(); strings.Contains(log, "stopped being a voter") {
					t.Errorf("%s lost its vote, and nobody was away:\n%s", a.name, log)
				}
			}
		})
	}
}

// A second server has the name of a node that is alive.
func TestLab_SameName(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		second := l.start("N3", "10.0.0.33:1", "", nil, all[0].addr)
		for _, a := range []*labAgent{second, all[0]} {
			a.untilSays(awa.Duplicate, "two agents claim node n3")
		}
		if n := all[0].node("n3"); n.UID != all[2].uid {
			t.Error("it took the entry")
		}
		time.Sleep(time.Minute) // of the bubble's clock
		if n := strings.Count(all[0].log.String(), "does not match the node list"); n != 1 {
			t.Errorf("it is logged %d times", n)
		}
	})
}

// Two voters come back at each other's addresses. A stream must not reach the wrong one, whose vote would
// count for both.
func TestLab_Swapped(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		all[1].stop()
		all[2].stop()
		all[1], all[2] = l.start("n2", all[2].addr, all[1].dir, nil), l.start("n3", all[1].addr, all[2].dir, nil)
		all[0].edit(awa.Create, createX(1))
		l.untilListed(all...)
	})
}
