package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/recovery"
)

// restoreCmd is awa-agent restore.
type restoreCmd struct {
	agentFiles
	keyFlag
	File    string `arg:"" help:"File that awa-agent backup wrote. - is standard input."`
	DataDir string `placeholder:"DIR" default:"${data_dir}" env:"AWA_DATA_DIR" help:"${help_restore_data_dir}"`
	Force   bool   `help:"Have agents that run follow the backup too, instead of the list that they hold."`
}

// Run puts the list into an empty data folder.
func (c *restoreCmd) Run(ctx context.Context, std streams) error {
	set, err := readBackup(c.File, std.in)
	if err != nil {
		return err
	}
	client, err := c.client(awa.RoleMember)
	if err != nil {
		return err
	}
	defer client.Close()
	ask := func(ctx context.Context, addr string) (awa.Self, error) { return client.Ping(ctx, addr, true) }
	running, epoch, err := recovery.Running(ctx, set, ask, c.Force)
	if err != nil {
		return err
	}
	if len(running) > 0 && !c.Force {
		return fmt.Errorf("the cluster of this backup runs (%s): start this agent with --join, and it gets the list from there; "+
			"nothing was changed (--force has all agents go back to the backup)", printable(strings.Join(running, ", ")))
	}
	set.History.Epoch = epoch
	if err := recovery.BecomeOwner(c.DataDir); err != nil {
		return err
	}
	h, err := recovery.Restore(c.DataDir, set)
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: run it as the user of the agent", err)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(std.out, "%s now holds the list at state %d as history %s, with this agent as its only voter. "+
		"Start this agent; the others follow it when they are started, with their old data or with empty folders and "+
		"--join.\n", c.DataDir, set.State, h)
	return err
}
