package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// The roles of agents.
const (
	leader   = "leader"
	voter    = "voter"
	nonVoter = "non-voter"
)

// notifySocket returns where the agents of an idleCluster expect systemd.
func (b *bench) notifySocket() string { return filepath.Join(b.dir, "notify") }

// idleCluster is a cluster of awa-agent processes on servers, named by nameOf.
type idleCluster struct {
	agents []*agentProcess
	roles  []string // indexed like agents; set by awaitRoles
}

// start starts n agents on the servers of a cluster number. Call stop even if it fails.
func (c *idleCluster) start(ctx context.Context, b *bench, v version, number, n int) error {
	dir, err := os.MkdirTemp(b.dir, "cluster")
	if err != nil {
		return err
	}
	join := "--first"
	for i := range n {
		s := server(number, i)
		wrapper := append(s.wrapper(), "env", "NOTIFY_SOCKET="+b.notifySocket())
		addr := awa.Addr(s.ip.String(), awa.DefaultPort)
		a, err := v.startIn(ctx, wrapper, dir, nameOf(i), b.sharedKeys,
			join, "--my-host", s.name, "--listen", addr, "--watch", b.watch.String())
		if err != nil {
			return err
		}
		c.agents = append(c.agents, a)
		join = "--join=" + server(number, 0).name
	}
	return nil
}

func (c *idleCluster) pids() (all []int) {
	for _, a := range c.agents {
		all = append(all, a.pid())
	}
	return all
}

// awaitRoles notes the agents' roles once all are online and the cluster has all its voters.
func (c *idleCluster) awaitRoles(ctx context.Context) error {
	const mostVoters = 5
	client, err := c.agents[0].keys.client(api.ClientConfig{})
	if err != nil {
		return err
	}
	defer client.Close()
	return waitUntil(ctx, 3*time.Minute, "the voters", func() bool {
		s, err := client.ClusterStatus(ctx, c.agents[0].addr, true)
		if err != nil || len(s.Voters) < min(len(c.agents), mostVoters) {
			return false
		}
		c.roles = make([]string, len(c.agents))
		for i := range c.roles {
			switch {
			case nameOf(i) == s.Leader:
				c.roles[i] = leader
			case slices.Contains(s.Voters, nameOf(i)):
				c.roles[i] = voter
			default:
				c.roles[i] = nonVoter
			}
		}
		return s.Leader != "" && checkOnline(s.Nodes, len(c.agents)) == nil
	})
}

// rateOf returns the median for a role, of rates that are indexed like the agents.
func (c *idleCluster) rateOf(role string, rates []idleRate) idleRate {
	var selected []idleRate
	for i := range c.roles {
		if c.roles[i] == role {
			selected = append(selected, rates[i])
		}
	}
	return medianRate(selected)
}

// stop kills the agents, because an orderly stop hands over votes and leadership, which takes seconds for each.
func (c *idleCluster) stop() (err error) {
	for _, a := range c.agents {
		a.cmd.Process.Kill() // an error means that it has ended
	}
	for _, a := range c.agents {
		err = errors.Join(err, unlessExit(a.stop()))
	}
	c.agents = nil
	return err
}
