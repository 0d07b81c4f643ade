//go:build system

package events

import (
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestEvents_leaderAndNode kills leaders just as they notify that a node died or recovered. Both notifications must
// always arrive. Duplicates are only logged.
func TestEvents_leaderAndNode(t *testing.T) {
	t.Parallel()
	rounds := testaid.Seeds(t, 2)
	for round, twice := 0, 0; round < rounds; {
		told := newNotices(t)
		c := rig.NewCluster(t, 5, "--on-event", told.program)
		c.AwaitVoters(5)
		deaths := map[*rig.Agent]int{}
		for ; round < rounds; round++ {
			leader, others := c.AwaitLeader()
			slices.SortStableFunc(others, func(a, b *rig.Agent) int { return deaths[a] - deaths[b] })
			node := others[0]
			if deaths[leader] == 2 || deaths[node] == 2 { // a third death would count as flapping
				break
			}
			deaths[leader]++
			deaths[node]++
			pause := time.Duration(rand.Int64N(int64(3 * time.Second))) // from before detection to after notification
			node.Kill()
			if round%2 == 0 {
				<-time.After(pause)
				leader.Kill()
				told.awaitDead(node.Name, leader.Name)
				node.Start()
			} else {
				told.awaitDead(node.Name)
				node.Start()
				<-time.After(pause)
				leader.Kill()
				told.awaitDead(leader.Name)
			}
			leader.Start()
			told.awaitDead()
			_, all := told.deadNodes()
			t.Logf("round %d: the leader died %v after the node had changed; people heard %d times what they knew", round+1,
				pause.Round(time.Millisecond), twice+all)
		}
		for _, a := range c.Agents {
			a.Kill()
		}
		_, all := told.deadNodes()
		twice += all
	}
}

// TestEvents_broken configures an on_event script that can't be executed. All agents report that on start and on
// reload. Once the script is fixed, they send the events that it missed.
func TestEvents_broken(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	works := rig.FileText(t, told.program)
	rig.Write(t, told.program, strings.TrimPrefix(works, "#!/bin/sh\n"))
	c := rig.NewCluster(t, 3, "--on-event", told.program)
	for _, a := range c.Agents {
		rig.AwaitText(t, a.Log.String, "can't send notifications.*does not start with #!")
	}
	rig.Write(t, told.program, strings.ReplaceAll(works, "\n", "\r\n"))
	for _, a := range c.Agents {
		a.Signal(syscall.SIGHUP)
		rig.AwaitText(t, a.Log.String, "can't send notifications.*has Windows line endings")
	}
	c.AwaitVoters(3)
	_, others := c.AwaitLeader()
	others[0].Kill()
	others[1].AwaitOutput("check_awa -vv", "NOT_NOTIFIED", say.Offline(others[0].Name))
	told.await()
	told.write(strings.TrimPrefix(works, "#!/bin/sh\n"))
	told.awaitDead(others[0].Name)
}
