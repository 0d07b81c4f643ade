//go:build system

package events

import (
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// TestEvents_leaderAndNode kills leaders just as they notify that a node died or recovered. Both notifications must
// always arrive. Duplicates are only logged.
func TestEvents_leaderAndNode(t *testing.T) {
	t.Parallel()
	rounds := testaid.Seeds(t, 2)
	for round, twice := 0, 0; round < rounds; {
		told := newNotices(t)
		c := newCluster(t, 5, "--on-event", told.program)
		c.AwaitVoters(5)
		deaths := map[*agent]int{}
		for ; round < rounds; round++ {
			leader, others := c.AwaitLeader()
			slices.SortStableFunc(others, func(a, b *agent) int { return deaths[a] - deaths[b] })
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
	works := fileText(t, told.program)
	write(t, told.program, strings.TrimPrefix(works, "#!/bin/sh\n"))
	c := newCluster(t, 3, "--on-event", told.program)
	for _, a := range c.Agents {
		awaitText(t, a.Log.String, "can't send notifications.*does not start with #!")
	}
	write(t, told.program, strings.ReplaceAll(works, "\n", "\r\n"))
	for _, a := range c.Agents {
		a.Signal(syscall.SIGHUP)
		awaitText(t, a.Log.String, "can't send notifications.*has Windows line endings")
	}
	c.AwaitVoters(3)
	_, others := c.AwaitLeader()
	others[0].Kill()
	others[1].AwaitOutput("check_awa -vv", "NOT_NOTIFIED", others[0].Name+" is offline")
	told.await()
	told.write(strings.TrimPrefix(works, "#!/bin/sh\n"))
	told.awaitDead(others[0].Name)
}
