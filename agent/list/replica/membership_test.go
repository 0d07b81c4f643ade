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
	"are-we-alive/test/support/testaid"
)

func TestMain(m *testing.M) { os.Exit(awatest.Main(m)) }

// Former voters must not elect an agent that has missed the change of voters. Agent 0 was down from the start and
// believes that all five agents vote. Agents 1 and 2 know that they have lost their votes, but their support would
// give agent 0 three votes of five.
func TestVoters_MajorityOfThePast(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	heartbeat := awatest.Timing.Heartbeat
	c := awatest.New(t, 5, awatest.Configure(func(_ int, cfg *daemon.Config) {
		cfg.Timing.Replace = time.Second
		cfg.Timing.Settle = 2 * time.Second
		cfg.Timing.EditTimeout = time.Second
		cfg.Timing.Heartbeat = heartbeat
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
		c.Stop(leader) // otherwise this leader would inform agent i
		c.Start(leader)
		c.Leader()
		c.Start(i)
		c.Wait(fmt.Sprintf("agent %d knows that", i), func() error {
			if !c.Logged(i, "stopped being a voter") && !c.Logged(i, "the voters have changed without this agent") {
				return errors.New("it does not say so")
			}
			return checkNotVoting(c, i)
		})
		c.Kill(i)
	}
	c.Kill(3, 4)
	heartbeat /= 5 // so that agent 0 has time for several elections
	c.Start(0, 1, 2)
	for range 3 {
		if err := editUntilKnown(c, 0); !errors.Is(err, awa.ErrNoMajority) {
			t.Errorf("agents of the past took an edit: %v", err)
		}
	}
}

// checkNotVoting returns an error if agent i acts as a voter. As a voter it would either know no leader, because the
// leader does not contact it, or be the leader itself.
func checkNotVoting(c *awatest.Cluster, i int) error {
	self, err := c.Ping(i)
	switch {
	case err != nil:
		return err
	case self.Leader != c.UID(c.Leader()) || self.Leader == self.UID:
		return fmt.Errorf("agent %d takes %q for the leader", i, self.Leader)
	}
	return nil
}

// editUntilKnown submits edits through agent i until one has a known outcome, and returns that edit's error.
func editUntilKnown(c *awatest.Cluster, i int) error {
	ctx, cancel := context.WithTimeout(context.Background(), awatest.Patience)
	defer cancel()
	for n := 0; ; n++ {
		_, _, err := c.Edit(ctx, i, awatest.CreateEdit(fmt.Sprintf("past%d", n)))
		if err == nil || !awatest.Unknown(err) || ctx.Err() != nil {
			return err
		}
	}
}

// A voter that has missed edits returns at a new address and is needed for the majority. It can't become leader, so
// the up-to-date voter must find it.
func TestVoters_MovedOneIsNeeded(t *testing.T) {
	testaid.Slow(t)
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
