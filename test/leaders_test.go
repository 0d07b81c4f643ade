//go:build system

package test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// envRounds is how many leaders TestEvents_leaderAndNode kills, 2 when it is empty.
const envRounds = "AWA_TEST_ROUNDS"

// TestEvents_leaderAndNode kills leaders within the seconds in which they tell people that a node died, or that it is
// back. People always hear of both. How often they hear what they knew is logged.
func TestEvents_leaderAndNode(t *testing.T) {
	t.Parallel()
	rounds := 2
	if text := os.Getenv(envRounds); text != "" {
		var err error
		if rounds, err = strconv.Atoi(text); err != nil {
			t.Fatalf("%s: %v", envRounds, err)
		}
	}
	for round, twice := 0, 0; round < rounds; {
		told := newNotices(t)
		c := newCluster(t, 5, "--on-event", told.program)
		c.awaitVoters(5)
		deaths := map[*agent]int{}
		for ; round < rounds; round++ {
			leader, others := c.awaitLeader("")
			slices.SortStableFunc(others, func(a, b *agent) int { return deaths[a] - deaths[b] })
			node := others[0]
			if deaths[leader] == 2 || deaths[node] == 2 { // at the third one it is flapping
				break
			}
			deaths[leader]++
			deaths[node]++
			pause := time.Duration(rand.Int64N(int64(3 * time.Second))) // from nothing seen to all told
			node.Kill()
			if dead := []*agent{node, leader}; round%2 == 0 {
				<-time.After(pause)
				leader.Kill()
				told.awaitAll(dead...)
				node.Start()
			} else {
				told.awaitAll(node)
				node.Start()
				<-time.After(pause)
				leader.Kill()
				told.awaitAll(leader)
			}
			leader.Start()
			told.awaitAll()
			_, all := told.known()
			t.Logf("round %d: the leader died %v after the node had changed; people heard %d times what they knew", round+1,
				pause.Round(time.Millisecond), twice+all)
		}
		for _, a := range c.agents {
			a.Kill()
		}
		_, all := told.known()
		twice += all
	}
}

// awaitAll waits until people take just these agents for dead.
func (n *notices) awaitAll(agents ...*agent) {
	n.t.Helper()
	var want []string
	for _, a := range agents {
		want = append(want, a.Name)
	}
	slices.Sort(want)
	testaid.Await(n.t, time.Minute, func() error {
		dead, _ := n.known()
		if slices.Sort(dead); !slices.Equal(dead, want) {
			return fmt.Errorf("people take %q for dead, want %q", dead, want)
		}
		return nil
	})
}

// TestEvents_broken has an on_event script that the system can't run. All agents say so when they start, and when they
// read their configuration again. What happened meanwhile is told once the script is repaired.
func TestEvents_broken(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	works, err := os.ReadFile(told.program)
	testaid.NoError(t, err)
	write(t, told.program, strings.TrimPrefix(string(works), "#!/bin/sh\n"))
	c := newCluster(t, 3, "--on-event", told.program)
	says := func(why string) {
		t.Helper()
		for _, a := range c.agents {
			a.Log.Wait(t, 20*time.Second, func(l program.LogLine) bool {
				return l.Msg == "can't send notifications" && strings.Contains(l.Error, why)
			}, a.Ended)
		}
	}
	says("does not start with #!")
	write(t, told.program, strings.ReplaceAll(string(works), "\n", "\r\n"))
	for _, a := range c.agents {
		a.Signal(syscall.SIGHUP)
	}
	says("has Windows line ends")
	c.awaitVoters(3)
	_, others := c.awaitLeader("")
	others[0].Kill()
	testaid.Await(t, 30*time.Second, func() error {
		if r := program.Run(t, "check_awa", "-H", others[1].Addr(), "-k", "", "-vv"); !strings.Contains(r.Out, "NOT_NOTIFIED") ||
			!strings.Contains(r.Out, others[0].Name+" offline") {
			return errors.New(r.Out)
		}
		return nil
	})
	told.await(0)
	told.write(strings.TrimPrefix(string(works), "#!/bin/sh\n"))
	told.awaitAll(others[0])
}
