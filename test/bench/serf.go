package main

import (
	"context"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// serfCluster is a cluster of Serf agents on loopback, with encryption and the default timing.
type serfCluster struct{ agents []*exec.Cmd }

// start starts n agents and waits until they have joined. It starts none if Serf is not installed. Call stop even if it
// fails.
func (c *serfCluster) start(ctx context.Context, n int) error {
	if _, err := exec.LookPath("serf"); err != nil {
		return nil
	}
	key, err := exec.CommandContext(ctx, "serf", "keygen").Output()
	if err != nil {
		return err
	}
	gossip, err := unusedPort()
	if err != nil {
		return err
	}
	rpc, err := unusedPort()
	if err != nil {
		return err
	}
	for i := range n {
		cmd := exec.Command("serf", "agent", "-node="+nameOf(i), "-encrypt="+strings.TrimSpace(string(key)),
			"-bind="+addrOf(i, gossip), "-rpc-addr="+addrOf(i, rpc), "-retry-join="+addrOf(0, gossip), "-retry-interval=1s")
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := cmd.Start(); err != nil {
			return err
		}
		c.agents = append(c.agents, cmd)
	}
	return waitUntil(ctx, time.Minute, "the agents of Serf", func() bool {
		out, err := exec.CommandContext(ctx, "serf", "members", "-status=alive", "-rpc-addr="+addrOf(0, rpc)).Output()
		return err == nil && strings.Count(string(out), "\n") == n
	})
}

func (c *serfCluster) pids() (pids []int) {
	for _, cmd := range c.agents {
		pids = append(pids, cmd.Process.Pid)
	}
	return pids
}

func (c *serfCluster) stop() {
	for _, cmd := range c.agents {
		cmd.Process.Kill() // an error means that it has ended
		cmd.Wait()         // reports the signal
	}
}
