package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// awaitHealth waits until agent i reports the health code with a text that contains all parts.
func awaitHealth(t *testing.T, c *awatest.Cluster, i int, code awa.HealthCode, parts ...string) {
	t.Helper()
	c.Wait(fmt.Sprintf("agent %d says %s", i, code), func() error {
		st, err := c.Client().ClusterStatus(t.Context(), c.Addr(i), false)
		if err != nil {
			return err
		}
		for _, h := range st.Health {
			if h.Code == code && !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(h.Text, p) }) {
				return nil
			}
		}
		return fmt.Errorf("it says %+v", st.Health)
	})
}

// An agent at a new address keeps its old address on the list until that has been silent for Timing.MoveAfter, unless
// TakeOver is set.
func TestRegister_MoveWaits(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	takeOver := false
	c := awatest.New(t, 3, awatest.Configure(func(_ int, cfg *daemon.Config) {
		cfg.Timing.MoveAfter, cfg.Timing.Replace, cfg.TakeOver = time.Hour, time.Hour, takeOver
	}))
	old := c.Nodes(0)["n2"]
	c.Stop(2)
	c.Move(2)
	c.Start(2)
	awaitHealth(t, c, 2, awa.NotReached, old.Addr(), c.Addr(2), "1 h")
	if n := c.Nodes(0)["n2"]; n.Addr() != old.Addr() {
		t.Errorf("it is at %s", n.Addr())
	}
	if self, err := c.Ping(2); err != nil || !slices.Contains(self.Health, awa.NotReached) {
		t.Errorf("it says %v of itself (%v)", self.Health, err)
	}
	c.Wait("its summary has it", func() error { // after the first sweep
		if summary := c.Summary(2); !strings.Contains(summary, "NOT_REACHED") {
			return errors.New(summary)
		}
		return nil
	})
	takeOver = true
	c.Stop(2)
	c.Start(2)
	c.Wait("the list has its new address", func() error {
		if n := c.Nodes(0)["n2"]; n.ID != old.ID || n.Addr() != c.Addr(2) {
			return fmt.Errorf("it has %+v", n)
		}
		return nil
	})
}

// A new agent wants a name that is in use, and can't reach the agent that has it. It asks the other agents, and does
// not take the name.
func TestRegister_NewcomerCutOff(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	holder := ""
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i != 3 {
			return
		}
		cfg.Name, cfg.Timing.TakeOverAfter = "n2", time.Nanosecond
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == holder {
				return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
			}
			return dial(ctx, network, addr)
		}
	}))
	i := c.Add()
	holder = c.Addr(2)
	c.Leave(i)
	c.Start(i)
	awaitHealth(t, c, i, awa.Duplicate, c.Addr(2), c.Addr(i))
	if n := c.Nodes(0)["n2"]; n.UID != c.UID(2) {
		t.Errorf("the name belongs to %+v", n)
	}
}
