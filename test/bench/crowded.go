package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"are-we-alive/pkg/awa"
)

const (
	crowdMounts     = 2000
	crowdInterfaces = 500
	crowdRoutes     = 5000
	// mostCrowdedCost is the aim for an agent's processor time, as a multiple of that on an ordinary server.
	mostCrowdedCost = 2
)

// crowding is something that a server has much of.
type crowding struct {
	name    string
	command string // reads the lines
	count   int
	line    func(i int) string
}

// crowdings returns an ordinary server, and then the crowded ones.
func crowdings() []crowding {
	return []crowding{
		{name: "an ordinary server", command: "true"},
		{fmt.Sprint(crowdMounts, " mounts"), "mount --no-mtab --all --fstab", crowdMounts, func(i int) string {
			return fmt.Sprintf("volume%d /var/lib/pool/volumes/%[1]d tmpfs X-mount.mkdir", i)
		}},
		{fmt.Sprint(crowdInterfaces, " interfaces"), "ip -batch", crowdInterfaces / 2, func(i int) string {
			return fmt.Sprintf("link add cali%d up type veth peer name guest%[1]d\nlink set guest%[1]d up", i)
		}},
		{fmt.Sprint(crowdRoutes, " routes"), "ip -batch", crowdRoutes, func(i int) string {
			return fmt.Sprintf("route add 10.%d.%d.0/24 via %s", i/250, i%250, router)
		}},
	}
}

// crowded measures idle agents without a vote, each on a server that has much of one thing. Like most installed agents,
// they are listed by address, watch their disks, and run a local check.
func crowded(ctx context.Context, b *bench) (err error) {
	_, stop, err := b.startServices(ctx)
	if err != nil {
		return err
	}
	defer stop()
	versions, err := b.versions()
	if err != nil {
		return err
	}
	var clusters pair[idleCluster]
	var pids []int
	for i, v := range versions {
		defer func() { err = errors.Join(err, clusters[i].stop()) }()
		if err := clusters[i].startCrowded(ctx, b, v, i); err != nil {
			return err
		}
		pids = append(pids, clusters[i].pids()[mostVoters:]...)
	}
	if err := sleep(ctx, 4*b.watch); err != nil { // until all agents have their connections
		return err
	}
	rates, err := ratesOf(ctx, pids, b.watchTime())
	if err != nil {
		return err
	}
	coreOf := func(rates []idleRate, server int) pair[float64] {
		return pair[float64]{released: rates[server].core, today: rates[len(crowdings())+server].core}
	}
	ordinary := coreOf(rates, 0)
	b.columns()
	b.both("share of one core on an ordinary server", ordinary, "%.2f %%")
	for i, c := range crowdings()[1:] {
		b.bothAtMost("  with "+c.name, ratios(coreOf(rates, 1+i), ordinary), mostCrowdedCost, "%.2f times")
	}

	if b.crowd == 0 {
		return nil
	}
	// All servers see the same processes, so these take a period of their own.
	collect, err := startZombies(b.crowd)
	defer collect()
	if err != nil {
		return err
	}
	rates, err = ratesOf(ctx, pids, b.watchTime())
	if err != nil {
		return err
	}
	b.bothAtMost(fmt.Sprintf("  with %d processes", b.crowd), ratios(coreOf(rates, 0), ordinary), mostCrowdedCost,
		"%.2f times")
	return nil
}

// startCrowded starts the voters, and then an agent for each of crowdings. Call stop even if it fails.
func (c *idleCluster) startCrowded(ctx context.Context, b *bench, v version, number int) error {
	if err := c.start(ctx, b, v, number, mostVoters); err != nil {
		return err
	}
	if err := c.awaitRoles(ctx); err != nil {
		return err
	}
	for _, crowd := range crowdings() {
		wrapper, err := crowd.wrapper(b.dir)
		if err != nil {
			return err
		}
		address := server(number, len(c.agents)).ip.String()
		err = c.add(ctx, b, v, number, wrapper, "--my-host", address, "--data-dir", awa.DataDir, "--checks", `{"up": "true"}`)
		if err != nil {
			return err
		}
	}
	if err := c.awaitRoles(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(c.roles[mostVoters:], func(role string) bool { return role != nonVoter }) {
		return fmt.Errorf("a measured agent has got a vote: %v", c.roles)
	}
	return nil
}

// wrapper returns the start of a command that crowds its server, and then runs a program. The server has a /var/lib of
// its own, because only an agent with the usual data directory looks at all disks.
func (c crowding) wrapper(dir string) ([]string, error) {
	dir, err := os.MkdirTemp(dir, "server")
	if err != nil {
		return nil, err
	}
	var lines strings.Builder
	for i := range c.count {
		fmt.Fprintln(&lines, c.line(i))
	}
	script := `mkdir "$1/lib"; mount --bind "$1/lib" /var/lib; ` + c.command + ` "$1/lines"; shift; exec "$@"`
	wrapper := []string{"unshare", "--mount", "sh", "-ec", script, "sh", dir}
	return wrapper, os.WriteFile(filepath.Join(dir, "lines"), []byte(lines.String()), 0o600)
}

// startZombies adds n processes that have ended, and so need hardly any memory. To an agent they look like those of
// another user. Call collect even if it fails.
func startZombies(n int) (collect func(), err error) {
	var pids []int
	collect = func() {
		for _, pid := range pids {
			syscall.Wait4(pid, nil, 0, nil)
		}
	}
	for range n {
		pid, err := syscall.ForkExec("/bin/true", []string{"true"}, nil)
		if err != nil {
			return collect, fmt.Errorf("start %d processes: %w", n, err)
		}
		pids = append(pids, pid)
	}
	return collect, nil
}
