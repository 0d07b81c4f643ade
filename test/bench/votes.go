package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// maintainedNodes is how many nodes get a maintenance each night. That makes 73,000 changes a year.
const maintainedNodes = 200

// votes measures the private memory that a list with a long past needs while it is restored, and while two new agents
// fetch it and get a vote.
func votes(ctx context.Context, b *bench) (err error) {
	const aim = 60 // MB
	versions, err := b.versions()
	if err != nil {
		return err
	}
	open, err := startFakes(nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, open.stop()) }()
	night, err := b.listAfterOneNight(ctx, versions[released], open.port)
	if err != nil {
		return err
	}
	b.columns()
	for _, changes := range []int{7300, 73_000} {
		file := filepath.Join(b.dir, fmt.Sprint(changes, ".json"))
		if err := writeNights(file, night, changes); err != nil {
			return err
		}
		var restore, leaders, voters pair[float64]
		for i, v := range versions {
			dir, err := os.MkdirTemp(b.dir, "votes")
			if err != nil {
				return err
			}
			if restore[i], err = v.peakOfRestore(ctx, file, filepath.Join(dir, nameOf(0))); err != nil {
				return err
			}
			if leaders[i], voters[i], err = b.peaksOfVotes(ctx, v, dir); err != nil {
				return fmt.Errorf("%s, %d changes: %w", v.name, changes, err)
			}
		}
		b.bothAtMost(fmt.Sprint(changes, " changes, the leader"), leaders, aim, "%.0f MB")
		b.bothAtMost(fmt.Sprint(changes, " changes, a new voter"), voters, aim, "%.0f MB")
		b.both(fmt.Sprint(changes, " changes, restore"), restore, "%.0f MB")
	}
	b.note("(the highest RssAnon, read every %v; %d nodes with a nightly maintenance)", sampleEvery, maintainedNodes)
	return nil
}

// listAfterOneNight returns a list whose last changes put each node under maintenance.
func (b *bench) listAfterOneNight(ctx context.Context, v version, port awa.Port) (set awa.ChangeSet, err error) {
	a, err := b.startAlone(ctx, v)
	if err != nil {
		return set, err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	var list strings.Builder
	list.WriteString("name,host,port,role,site\n")
	for i := range maintainedNodes {
		fmt.Fprintf(&list, "srv%d,%s,%d,database,ams1\n", i, address(i), port)
	}
	file := filepath.Join(b.dir, "night.json")
	for _, args := range [][]string{
		{"node", "import", "-", "--yes"},
		{"node", "maintain", "--label", "role=database", "--for", "2h", "--reason", "nightly backup"},
		{"backup", file},
	} {
		if _, err := a.command(ctx, strings.NewReader(list.String()), args...); err != nil {
			return set, err
		}
	}
	return backup.Read(file)
}

// writeNights writes a backup that repeats the last night of a list until it has a number of changes.
func writeNights(path string, set awa.ChangeSet, changes int) error {
	all := append(make([]awa.Change, 0, changes), set.Changes...)
	for len(all) < changes {
		c := all[len(all)-maintainedNodes]
		c.ID = uint64(len(all) + 1)
		c.Key = awa.NewUID()
		all = append(all, c)
		set.State = c.ID
		set.Digest = set.Digest.Next(c)
	}
	return backup.Create(path, set, func() ([]awa.Change, error) { return all, nil })
}

// peakOfRestore restores a backup, and returns the command's highest private memory in MB.
func (v version) peakOfRestore(ctx context.Context, file, dataDir string) (float64, error) {
	var out strings.Builder
	cmd := exec.CommandContext(ctx, v.agent(), "restore", file, "--data-dir", dataDir)
	cmd.Stdout = &out
	cmd.Stderr = &out
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	highest := samplePrivate(cmd.Process.Pid)
	if err := cmd.Wait(); err != nil {
		return highest(), fmt.Errorf("%s: %w: %s", cmd, err, &out)
	}
	return highest(), nil
}

// peaksOfVotes starts the agent of a restored list in dir and two new ones. It returns the highest private memory of the
// first and of the others in MB, until all three are voters.
func (b *bench) peaksOfVotes(ctx context.Context, v version, dir string) (first, others float64, err error) {
	var c idleCluster
	defer func() { err = errors.Join(err, c.stop()) }()
	var highest []func() float64
	for i := range 3 {
		join := "--first"
		if i > 0 {
			join = "--join=" + c.agents[0].addr
		}
		a, err := v.start(ctx, dir, nameOf(i), b.sharedKeys, join)
		if err != nil {
			return 0, 0, err
		}
		c.agents = append(c.agents, a)
		highest = append(highest, samplePrivate(a.pid()))
	}
	err = awaitVoters(ctx, c.agents)
	return highest[0](), max(highest[1](), highest[2]()), err
}

// awaitVoters waits until all agents are voters and have an entry of the voters' log, which follows the leader's list.
func awaitVoters(ctx context.Context, agents []*agentProcess) error {
	client, err := agents[0].keys.client(api.ClientConfig{})
	if err != nil {
		return err
	}
	defer client.Close()
	return waitUntil(ctx, 3*time.Minute, "the votes", func() bool {
		for _, a := range agents {
			self, err := client.Ping(ctx, a.addr, false)
			if err != nil || len(self.VoterSet().UIDs) < len(agents) || self.LogIndex == 0 {
				return false
			}
		}
		return true
	})
}

// sampleEvery is the time between two readings of a process's private memory, of which the kernel keeps no peak.
const sampleEvery = 10 * time.Millisecond

// samplePrivate reads a process's private memory until the process ends or highest is called, which returns it in MB.
func samplePrivate(pid int) (highest func() float64) {
	ctx, stop := context.WithCancel(context.Background())
	result := make(chan float64, 1)
	go func() {
		most := 0.0
		for {
			now, err := memoryNow(pid, "RssAnon:")
			most = max(most, now)
			if err != nil || sleep(ctx, sampleEvery) != nil {
				result <- most
				return
			}
		}
	}()
	return func() float64 {
		stop()
		return <-result
	}
}
