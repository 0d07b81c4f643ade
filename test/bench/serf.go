package main

import (
	"context"
	"os/exec"
	"strings"
	"time"
)

// serfCluster is a cluster of Serf agents on servers, with encryption and the default timing.
type serfCluster struct{ agents []helper }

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
	first := server(namedClusters, 0).ip.String()
	for i := range n {
		s := server(namedClusters, i)
		command := append(s.wrapper(), "serf", "agent", "-node="+nameOf(i), "-encrypt="+strings.TrimSpace(string(key)),
			"-bind="+s.ip.String(), "-rpc-addr=0.0.0.0:7373", "-retry-join="+first, "-retry-interval=1s")
		agent, err := startHelper(command[0], command[1:]...)
		if err != nil {
			return err
		}
		c.agents = append(c.agents, agent)
	}
	return waitUntil(ctx, time.Minute, "the agents of Serf", func() bool {
		out, err := exec.CommandContext(ctx, "serf", "members", "-status=alive", "-rpc-addr="+first+":7373").Output()
		return err == nil && strings.Count(string(out), "\n") == n
	})
}

func (c *serfCluster) pids() (pids []int) {
	for _, agent := range c.agents {
		pids = append(pids, agent.pid())
	}
	return pids
}

func (c *serfCluster) stop() {
	for _, agent := range c.agents {
		agent.stop()
	}
	c.agents = nil
}
