package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// starved lets agents share one core, which other programs then take for a while. The overload must end with its cause.
func starved(ctx context.Context, b *bench) error {
	return b.withCrowd(ctx, b.starved, func(c *crowd) error {
		core, err := firstCore()
		if err != nil {
			return err
		}
		for _, pid := range c.pids() {
			if err := starve(pid, core); err != nil {
				return err
			}
		}
		before, err := c.reportShare(ctx, "before", 15*time.Second)
		if err != nil {
			return err
		}
		if err := c.besideBusyLoops(ctx, core); err != nil {
			return err
		}
		if _, err := c.reportShare(ctx, "in the 20 s after that", 20*time.Second); err != nil {
			return err
		}
		after, err := c.reportShare(ctx, "then", 15*time.Second)
		if err != nil {
			return err
		}
		b.atMost("  that beside the share before", after/before, 1.5, "%.2f times")
		c.reportEnd(ctx, 0)
		return nil
	})
}

// besideBusyLoops reports the agents' share of a core while four busy loops run on it.
func (c *crowd) besideBusyLoops(ctx context.Context, core int) error {
	for range 4 {
		loop, err := startHelper("taskset", "-c", strconv.Itoa(core), "sh", "-c", "while :; do :; done")
		if err != nil {
			return err
		}
		defer loop.stop()
	}
	_, err := c.reportShare(ctx, "while other programs take the core for 15 s", 15*time.Second)
	return err
}

// firstCore returns a core on which this process may run.
func firstCore() (int, error) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return 0, err
	}
	core := 0
	for !allowed.IsSet(core) {
		core++
	}
	return core, nil
}

// starve binds a process to a core, where its threads get 0.3 % of the time of an ordinary thread;
// see SCHED_IDLE in sched(7).
func starve(pid, core int) error {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	var only unix.CPUSet
	only.Set(core)
	idle := &unix.SchedAttr{Policy: unix.SCHED_IDLE}
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		err = errors.Join(err, unix.SchedSetaffinity(id, &only), unix.SchedSetAttr(id, idle, 0))
	}
	return err
}

// rackSize is how many servers lose power together.
const rackSize = 10

// rack lets ten servers lose power and return. People must get one alarm and one recovery.
func rack(ctx context.Context, b *bench) error {
	for _, n := range b.racks {
		if n <= 2*rackSize {
			return fmt.Errorf("-racks %d is too small: a rack of %d needs more than %d agents", n, rackSize, 2*rackSize)
		}
		if err := b.withCrowd(ctx, n, func(c *crowd) error { return c.loseRack(ctx) }); err != nil {
			return fmt.Errorf("%d agents: %w", n, err)
		}
	}
	return nil
}

func (c *crowd) loseRack(ctx context.Context) error {
	all := len(c.agents)
	before, err := c.reportShare(ctx, "idle", c.b.idle)
	if err != nil {
		return err
	}
	c.b.figure("  that for each agent", fmt.Sprintf("%.2f %%", before/float64(all)))
	lost := &idleCluster{agents: slices.Clone(c.agents[all-rackSize:])}
	c.agents = c.agents[:all-rackSize]
	if err := errors.Join(cutOff(lost.agents), lost.stop()); err != nil {
		return err
	}
	if _, err := c.reportShare(ctx, "for 45 s without the rack", 45*time.Second); err != nil {
		return err
	}
	for len(c.agents) < all {
		if err := c.add(ctx); err != nil {
			return err
		}
	}
	if _, err := c.reportShare(ctx, "in the 20 s after its return", 20*time.Second); err != nil {
		return err
	}
	after, err := c.reportShare(ctx, "in the 40 s after that", 40*time.Second)
	if err != nil {
		return err
	}
	c.b.atMost("  that beside the idle share", after/before, 1.5, "%.2f times")
	c.reportEnd(ctx, 2)
	return nil
}
