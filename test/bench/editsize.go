package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// editSize measures one edit of a short list and of a full one, at an agent that is the only voter.
func editSize(ctx context.Context, b *bench) (err error) {
	const turns = 5
	versions, err := b.versions()
	if err != nil {
		return err
	}
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	sizes := []int{150, awa.MaxNodes}
	var all [2]pair[*editedList]
	for s, n := range sizes {
		for i, v := range versions {
			a, failed := b.startLeader(ctx, v, client, n-1) // an edit adds the last node
			if failed != nil {
				return fmt.Errorf("%d nodes: %w", n, failed)
			}
			defer func() { err = errors.Join(err, a.stop()) }()
			all[s][i] = &editedList{agent: a, client: client}
		}
	}
	for range turns {
		for _, lists := range all {
			for _, l := range lists {
				if err := l.measure(ctx); err != nil {
					return err
				}
			}
		}
	}
	b.columns()
	var cpu [2]pair[float64]
	for s, lists := range all {
		var took pair[float64]
		for i, l := range lists {
			took[i] = ms(median(l.took))
			cpu[s][i] = ms(median(l.cpu))
		}
		b.both(fmt.Sprint(sizes[s], " nodes, an edit"), took, "%.2f ms")
		b.both(fmt.Sprint(sizes[s], " nodes, processor time of the agent"), cpu[s], "%.2f ms")
	}
	b.bothAtMost("processor time, long list beside short", ratios(cpu[1], cpu[0]), 2, "%.2f times")
	b.note("(a node is added, changed and removed; medians of %d turns; the other nodes refuse connections)", turns)
	return nil
}

// startLeader starts an agent that is the only voter of a list of n nodes. The others have never registered.
func (b *bench) startLeader(ctx context.Context, v version, client *api.Client, n int) (*agentProcess, error) {
	closed, err := unusedPort()
	if err != nil {
		return nil, err
	}
	list, err := longList(n, closed)
	if err != nil {
		return nil, err
	}
	for i := 1; i < n; i++ {
		list[i].UID = ""
	}
	dir, err := os.MkdirTemp(b.dir, "leader")
	if err != nil {
		return nil, err
	}
	own := list[0]
	data := filepath.Join(dir, own.Name)
	if err := writeList(data, list); err != nil {
		return nil, err
	}
	if _, err := v.command(ctx, nil, "recover", "--force", "--data-dir", data, "--key-file", ""); err != nil {
		return nil, err
	}
	a, err := v.start(ctx, dir, own.Name, nil, "--listen", own.Addr(), "--watch", "1h")
	if err != nil {
		return nil, err
	}
	err = waitUntil(ctx, time.Minute, "the election and the first sweep", func() bool {
		self, err := client.Ping(ctx, a.addr, false)
		return err == nil && self.Leader == self.UID && self.NotOnline() != nil
	})
	if err != nil {
		return nil, errors.Join(err, a.stop())
	}
	return a, nil
}

// editedList is an agent, and what an edit has cost it in each turn.
type editedList struct {
	agent     *agentProcess
	client    *api.Client
	took, cpu []time.Duration
}

func (l *editedList) measure(ctx context.Context) error {
	const (
		cycles = 10
		edits  = 3 * cycles
	)
	began := time.Now()
	cpu, err := l.agent.cpuDuring(func() error {
		for range cycles {
			if err := l.cycle(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	l.took = append(l.took, time.Since(began)/edits)
	l.cpu = append(l.cpu, cpu/edits)
	return err
}

// cycle adds a node, changes it and removes it.
func (l *editedList) cycle(ctx context.Context) error {
	const fields = `"name":"extra","host":"127.2.0.1","port":"9"`
	edit := func(action awa.Action, data string) (awa.Node, error) {
		_, n, err := l.client.Edit(ctx, l.agent.addr, awa.Edit{Action: action, Data: []byte(data), Key: awa.NewUID()}, 0)
		return n, err
	}
	n, err := edit(awa.Create, "{"+fields+"}")
	if err != nil {
		return err
	}
	if _, err := edit(awa.Update, fmt.Sprintf(`{"id":%d,%s,"labels":{"rack":"a"}}`, n.ID, fields)); err != nil {
		return err
	}
	_, err = edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, n.ID))
	return err
}
