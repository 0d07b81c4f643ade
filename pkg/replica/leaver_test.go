package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

// An agent that a person removed does not come back by itself, and the others say that it still calls.
func TestLab_Removed(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		n, _ := all[0].node("n3")
		all[0].edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, n.ID))
		l.until("it says why", func() bool { return all[2].says(awa.Unlisted, "this agent was removed from the list by a test") })
		all[2].stop()
		all[2] = l.start("n3", all[2].addr, all[2].dir, nil)
		l.until("it still says why", func() bool { return all[2].says(awa.Unlisted, "awa-agent node add n3 10.0.0.3 1") })
		l.until("the others say that it calls", func() bool {
			return all[0].says(awa.Unlisted, "n3 at 10.0.0.3:1 has "+
				"the cluster key")
		})
		if _, listed := all[0].node("n3"); listed {
			t.Error("it is back")
		}
		all[0].edit(awa.Create, `{"name":"n3","host":"10.0.0.3","port":1}`)
		l.until("it takes the node that was made for it", func() bool {
			n, _ = all[0].node("n3")
			return n.UID == all[2].uid
		})
		all[0].edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, n.ID))
		l.until("it is gone again", func() bool { return all[2].says(awa.Unlisted, "this agent was removed") })
		all[2].stop()
		l.start("n3", all[2].addr, all[2].dir, func(c *Config, _ *awa.Node) { c.Rejoin = true })
		l.until("it is on the list again", func() bool {
			_, listed := all[0].node("n3")
			return listed
		})
	})
}

// The one of two agents that has the vote is removed from the list, and stopped at once. The other one has the vote by
// then, for which it needed that of the first.
func TestLab_RemovedLeader(t *testing.T) {
	for i := range 2 { // where the edit is made
		t.Run(fmt.Sprint("at n", i+1), func(t *testing.T) {
			inLab(t, func(l *lab) {
				n1, n2 := l.two()
				time.Sleep(20 * time.Second) // of the bubble's clock, until n2 may have a vote
				n, _ := n2.node("n1")
				[]*labAgent{n1, n2}[i].edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, n.ID))
				n1.stop()
				n2.edit(awa.Create, createX(1))
				if n := strings.Count(n1.log.String(), "step=resign"); n != 1 {
					t.Errorf("n1 resigned %d times", n)
				}
			})
		})
	}
}

// Two of three servers are removed from the list, and each is stopped at once. The last one, whichever it is, has the
// only vote by then.
func TestLab_RemovedOneAfterTheOther(t *testing.T) {
	for last := range 3 {
		t.Run(fmt.Sprint("n", last+1, " stays"), func(t *testing.T) {
			inLab(t, func(l *lab) {
				all := l.three()
				for i, a := range all {
					if i == last {
						continue
					}
					time.Sleep(time.Second) // of the bubble's clock, until those that are left have looked
					n, _ := all[last].node(a.name)
					all[last].edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, n.ID))
					a.stop()
				}
				all[last].edit(awa.Create, createX(1))
			})
		})
	}
}

// The one of two servers that has the vote stays on the list while the other one could not take it.
func TestLab_RemovedTooEarly(t *testing.T) {
	inLab(t, func(l *lab) {
		n1, n2 := l.two()
		n2.stop()
		l.until("n2 is missed", func() bool { return n1.offline(n2.uid) })
		first, _ := n1.node("n1")
		second, _ := n1.node("n2")
		remove := fmt.Sprintf(`{"id":%d}`, first.ID)
		e, err := awa.Edit{Action: awa.Delete, Data: []byte(remove)}.Parse()
		testaid.NoError(t, err)
		_, _, err = n1.Edit(l.t.Context(), e, 0)
		if !errors.Is(err, awa.ErrConflict) || !strings.Contains(err.Error(), "n1 has the only vote") {
			t.Errorf("the removal ends with %v", err)
		}
		n1.edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, second.ID))
		n1.edit(awa.Delete, remove) // alone it may go
	})
}
