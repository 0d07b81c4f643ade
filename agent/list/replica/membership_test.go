//go:build system

package replica_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
)

func TestMain(m *testing.M) { os.Exit(awatest.Main(m)) }

// Agents that lost their votes must not bring an agent to power that has
// missed that: 0 was away from the start and takes all five for voters; 1 and
// 2 know better, and with them it would have three votes of five.
func TestVoters_MajorityOfThePast(t *testing.T) {
	t.Parallel()
	heartbeat := awatest.Timing.Heartbeat
	c := awatest.New(t, 5, awatest.Configure(func(_ int, cfg *daemon.Config) {
		cfg.Timing.Replace, cfg.Timing.Settle = time.Second, 2*time.Second
		cfg.Timing.Patience, cfg.Timing.Heartbeat = time.Second, heartbeat
	}))
	c.Kill(0)
	for _, i := range []int{1, 2} {
		c.Kill(i)
		c.Wait(fmt.Sprintf("agent %d has no vote", i), func() error {
			if v := c.Voters(); slices.Contains(v, i) {
				return fmt.Errorf("the voters are %v", v)
			}
			return nil
		})
		c.MustEdit(3, awatest.CreateEdit(fmt.Sprintf("without%d", i)))
		leader := c.Leader()
		c.Stop(leader) // or it would tell agent i
		c.Start(leader)
		c.Leader()
		c.Start(i)
		c.Wait(fmt.Sprintf("agent %d knows that", i), func() error {
			if !c.Logged(i, "stopped being a voter") {
				return errors.New("it does not say so")
			}
			return dormant(c, i)
		})
		c.Kill(i)
	}
	c.Kill(3, 4)
	heartbeat /= 5 // so that 0 has time for some elections
	c.Start(0, 1, 2)
	for range 3 {
		if err := refusedEdit(c, 0); !errors.Is(err, awa.ErrNoMajority) {
			t.Errorf("agents of the past took an edit: %v", err)
		}
	}
}

// dormant fails when an agent thinks that it votes. It would know no leader
// then, because nobody tells it, or lead itself.
func dormant(c *awatest.Cluster, i int) error {
	self, err := c.Ping(i)
	switch {
	case err != nil:
		return err
	case self.Leader != c.UID(c.Leader()) || self.Leader == self.UID:
		return fmt.Errorf("agent %d takes %q for the leader", i, self.Leader)
	}
	return nil
}

// refusedEdit has an agent try an edit until its outcome is known.
func refusedEdit(c *awatest.Cluster, i int) error {
	ctx, cancel := context.WithTimeout(context.Background(), awatest.Patience)
	defer cancel()
	for n := 0; ; n++ {
		_, _, err := c.Edit(ctx, i, awatest.CreateEdit(fmt.Sprintf("past%d", n)))
		if err == nil || !awatest.Unknown(err) || ctx.Err() != nil {
			return err
		}
	}
}

// A voter that missed some edits comes back at another address, while the
// majority needs it. It can't lead, so the one that can must find it.
func TestVoters_MovedOneIsNeeded(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) {
		cfg.Timing.Replace = time.Minute
	}))
	c.Kill(1)
	c.MustEdit(0, awatest.CreateEdit("missed"))
	c.Kill(2)
	c.Move(1)
	c.Start(1)
	c.MustEdit(0, awatest.CreateEdit("x"))
}
