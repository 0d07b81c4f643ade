package cli

import (
	"context"
	"fmt"

	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// backupCmd is awa-agent backup.
type backupCmd struct {
	askFlags
	File string `arg:"" help:"File to write; it must not exist. - is standard output."`
}

// standard is the file name for standard input or standard output.
const standard = "-"

// Run saves the list.
func (c *backupCmd) Run(ctx context.Context, std streams) error {
	var at uint64 // the last change that was fetched
	fetch := func(ctx context.Context, client *api.Client, addr string) (awa.ChangeSet, error) {
		return client.Sync(ctx, addr, awa.Position{State: at}, 0)
	}
	of, err := ask(ctx, c.askFlags, awa.RoleCheck, fetch)
	if err != nil {
		return err
	}
	if of.OldList {
		warnOfOldList(std)
	}
	cluster := of.Cluster
	next := func() ([]awa.Change, error) { // each page has its own timeout, so a list of any length can be saved
		page, err := of, error(nil)
		if at > 0 {
			page, err = ask(ctx, c.askFlags, awa.RoleCheck, fetch)
		}
		switch {
		case err != nil:
			return nil, err
		case page.Cluster != of.Cluster || page.History != of.History:
			return nil, fmt.Errorf("the node list was replaced during the backup (now %s, before %s): try again",
				page.History, of.History)
		case len(page.Changes) == 0:
			return nil, fmt.Errorf("the agent says its state is %d and returns fewer changes", of.State)
		}
		for _, change := range page.Changes {
			if at = change.ID; change.ClusterName() != "" {
				cluster = change.ClusterName() + " (" + of.Cluster + ")"
			}
		}
		return page.Changes, nil
	}
	says, to := std.out, c.File
	if c.File == standard {
		says, to, err = std.err, "standard output", backup.Stream(std.out, of, next)
	} else {
		err = backup.Create(c.File, of, next)
	}
	if err != nil {
		return err
	}
	return printf(says, "Saved the list of cluster %s at state %d to %s.\n", cluster, of.State, to)
}
