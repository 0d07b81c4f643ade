package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/store"
)

// backupCmd is awa-agent backup.
type backupCmd struct {
	askFlags
	File string `arg:"" help:"File to write; it must not exist. - is standard output."`
}

// standard is the file name for standard input or standard output.
const standard = "-"

// readBackup reads a backup from file, or from stdin if file is "-".
func readBackup(file string, stdin io.Reader) (awa.ChangeSet, error) {
	if file == standard {
		return store.ReadBackupFrom(stdin, "standard input")
	}
	return store.ReadBackup(file)
}

// Run saves the list.
func (c *backupCmd) Run(ctx context.Context, std streams) error {
	first, err := c.page(ctx, 0)
	if err != nil {
		return err
	}
	page, of, name := first.Changes, first, ""
	write, says, to := store.CreateBackup, std.out, c.File
	if c.File == standard {
		says, to = std.err, "standard output"
		write = func(_ string, of awa.ChangeSet, next func() ([]awa.Change, error)) error {
			return store.StreamBackup(std.out, of, next)
		}
	}
	err = write(c.File, of, func() ([]awa.Change, error) {
		changes := page
		if len(changes) == 0 {
			return nil, fmt.Errorf("the agent says its state is %d and returns fewer changes", of.State)
		}
		for _, c := range changes {
			name = cmp.Or(c.ClusterName(), name)
		}
		at := changes[len(changes)-1].ID
		if page = nil; at >= of.State {
			return changes, nil
		}
		more, err := c.page(ctx, at)
		if err == nil && (more.Cluster != of.Cluster || more.History != of.History) {
			err = fmt.Errorf("the node list was replaced during the backup (now %s, before %s): try again",
				more.History, of.History)
		}
		page = more.Changes
		return changes, err
	})
	if err != nil {
		return err
	}
	cluster := of.Cluster
	if name != "" {
		cluster = name + " (" + cluster + ")"
	}
	return printf(says, "Saved the list of cluster %s at state %d to %s.\n", cluster, of.State, to)
}

// page fetches the next page of changes after change at. Each page has its own timeout, so a list of any length can be
// saved.
func (c *backupCmd) page(ctx context.Context, at uint64) (set awa.ChangeSet, err error) {
	err = c.read(ctx, func(ctx context.Context, client *api.Client, addr string) error {
		set, err = client.Sync(ctx, addr, awa.Position{State: at}, 0)
		return err
	})
	return set, err
}
