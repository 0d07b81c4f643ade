package main

import (
	"context"
	"errors"
	"io"
	"net"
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

const mostVoters = 5

// notifySocket returns where the agents of an idleCluster expect systemd.
func (b *bench) notifySocket() string { return filepath.Join(b.dir, "notify") }

// startServices starts what the agents of an idleCluster need: a name server, and a stand-in for systemd.
func (b *bench) startServices(ctx context.Context) (names *nameServer, stop func(), err error) {
	names, err = startNameServer(ctx, b.dir)
	if err != nil {
		return nil, nil, err
	}
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: b.notifySocket()})
	if err != nil {
		names.stop()
		return nil, nil, err
	}
	go io.Copy(io.Discard, systemd) // until it is closed
	return names, func() {
		systemd.Close()
		names.stop()
	}, nil
}

// idleCluster is a cluster of awa-agent processes on servers, named by nameOf.
type idleCluster struct {
	dir    string
	agents []*agentProcess
	roles  []string // indexed like agents; set by awaitRoles
}

// start starts n agents on the servers of a cluster number. Call stop even if it fails.
func (c *idleCluster) start(ctx context.Context, b *bench, v version, number, n int) (err error) {
	c.dir, err = os.MkdirTemp(b.dir, "cluster")
	for len(c.agents) < n && err == nil {
		err = c.add(ctx, b, v, number, nil)
	}
	return err
}

// add starts an agent on the next server. inner, if not nil, is a command that executes the agent there.
func (c *idleCluster) add(ctx context.Context, b *bench, v version, number int, inner []string, args ...string) error {
	i := len(c.agents)
	join := "--first"
	if i > 0 {
		join = "--join=" + server(number, 0).name
	}
	s := server(number, i)
	wrapper := slices.Concat(s.wrapper(), inner, []string{"env", "NOTIFY_SOCKET=" + b.notifySocket()})
	addr := awa.Addr(s.ip.String(), awa.DefaultPort)
	args = append([]string{join, "--my-host", s.name, "--listen", addr, "--watch", b.watch.String()}, args...)
	a, err := v.startIn(ctx, wrapper, c.dir, nameOf(i), b.sharedKeys, args...)
	if err == nil {
		c.agents = append(c.agents, a)
	}
	return err
}

func (c *idleCluster) pids() (all []int) {
	for _, a := range c.agents {
		all = append(all, a.pid())
	}
	return all
}

// awaitRoles notes the agents' roles once all are online and the cluster has all its voters.
func (c *idleCluster) awaitRoles(ctx context.Context) error {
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
