package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// An agent that a person removed does not come back by itself, and the others say that it still calls.
func TestLab_Removed(t *testing.T) {
	inLab(t, func(l *lab) {
		all := l.three()
		all[0].remove("n3")
		all[2].untilSays(awa.Unlisted, "n3 was removed from the list by a test")
		all[2].stop()
		all[2] = l.start("n3", all[2].addr, all[2].dir, nil)
		all[2].untilSays(awa.Unlisted, "awa-agent node add n3 10.0.0.3 1")
		all[0].untilSays(awa.Unlisted, "n3 at 10.0.0.3:1 has the cluster key")
		if all[0].has("n3") {
			t.Error("it is back")
		}
		all[0].edit(awa.Create, `{"name":"n3","host":"10.0.0.3","port":1}`)
		l.untilListed(all[2])
		l.same()
		all[0].remove("n3")
		all[2].untilSays(awa.Unlisted, "n3 was removed")
		all[2].stop()
		l.untilListed(l.start("n3", all[2].addr, all[2].dir, func(c *Config, _ *awa.Node) { c.Rejoin = true }))
	})
}

// The one of two agents that has the vote is removed from the list, and stopped at once. The other one has the vote by
// then, for which it needed that of the first.
func TestLab_RemovedLeader(t *testing.T) {
	for i := range 2 { // where the edit is made
		runLab(t, fmt.Sprint("at n", i+1), func(t *testing.T, l *lab) {
			n1, n2 := l.two()
			time.Sleep(20 * time.Second) // of the bubble's clock, until n2 may have a vote
			[]*labAgent{n1, n2}[i].remove("n1")
			n1.stop()
			n2.edit(awa.Create, createX(1))
			if n := strings.Count(n1.log.String(), "step=resign"); n != 1 {
				t.Errorf("n1 resigned %d times", n)
			}
		})
	}
}

// Two of three servers are removed from the list, and each is stopped at once. The last one, whichever it is, has the
// only vote by then.
func TestLab_RemovedOneAfterTheOther(t *testing.T) {
	for last := range 3 {
		runLab(t, fmt.Sprint("n", last+1, " stays"), func(t *testing.T, l *lab) {
			all := l.three()
			for i, a := range all {
				if i == last {
					continue
				}
				time.Sleep(time.Second) // of the bubble's clock, until those that are left have looked
				all[last].remove(a.name)
				a.stop()
			}
			all[last].edit(awa.Create, createX(1))
		})
	}
}

// The one of two servers that has the vote stays on the list while the other one could not take it.
func TestLab_RemovedTooEarly(t *testing.T) {
	inLab(t, func(l *lab) {
		n1, n2 := l.two()
		n2.stop()
		l.until("n2 is missed", func() bool { return n1.offline(n2.uid) })
		e, err := ownEdit(awa.Delete, awa.Node{}, map[string]any{"id": n1.node("n1").ID})
		testaid.NoError(t, err)
		_, _, err = n1.Edit(l.t.Context(), e, 0)
		if !errors.Is(err, awa.ErrConflict) || !strings.Contains(err.Error(), "n1 has the only vote") {
			t.Errorf("the removal ends with %v", err)
		}
		n1.remove("n2")
		n1.remove("n1") // alone it may go
	})
}
