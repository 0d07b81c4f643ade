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

// stdioName is the file name for standard input or standard output.
const stdioName = "-"

// Run saves the list.
func (c *backupCmd) Run(ctx context.Context, std streams) error {
	var lastID uint64 // the last change that was fetched
	fetch := func(ctx context.Context, client *api.Client, addr string) (awa.ChangeSet, error) {
		return client.Sync(ctx, addr, awa.Position{State: lastID}, 0)
	}
	first, err := ask(ctx, c.askFlags, awa.RoleCheck, fetch)
	if err != nil {
		return err
	}
	if first.OldList {
		warnOfOldList(std)
	}
	cluster := first.Cluster
	next := func() ([]awa.Change, error) { // each page has its own timeout, so a list of any length can be saved
		page := first
		var err error
		if lastID > 0 {
			page, err = ask(ctx, c.askFlags, awa.RoleCheck, fetch)
		}
		switch {
		case err != nil:
			return nil, err
		case page.Cluster != first.Cluster || page.History != first.History:
			return nil, fmt.Errorf("the node list was replaced during the backup (now %s, before %s): try again",
				page.History, first.History)
		case len(page.Changes) == 0:
			return nil, fmt.Errorf("the agent is at change %d, but returned fewer changes", first.State)
		}
		for _, change := range page.Changes {
			lastID = change.ID
			if change.ClusterName() != "" {
				cluster = change.ClusterName() + " (" + first.Cluster + ")"
			}
		}
		return page.Changes, nil
	}
	messages := std.out
	destination := c.File
	if c.File == stdioName {
		messages = std.err
		destination = "standard output"
		err = backup.Stream(std.out, first, next)
	} else {
		err = backup.Create(c.File, first, next)
	}
	if err != nil {
		return err
	}
	return printf(messages, "Saved the list of cluster %s at change %d to %s.\n", cluster, first.State, destination)
}
