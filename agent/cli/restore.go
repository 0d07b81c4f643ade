package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"are-we-alive/agent/admin/recovery"
	"are-we-alive/agent/config"
	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
)

// restoreCmd is awa-agent restore.
type restoreCmd struct {
	agentFiles
	keyFlag
	File    string `arg:"" help:"File that awa-agent backup wrote. - is standard input."`
	DataDir string `placeholder:"DIR" default:"${data_dir}" env:"AWA_DATA_DIR" help:"${help_restore_data_dir}"`
	Force   bool   `help:"Reset running agents to the backup too."`
}

// Run puts the list into an empty data directory.
func (c *restoreCmd) Run(ctx context.Context, std streams) error {
	file, _ := config.ReadFile(os.Getenv("AWA_CONFIG")) // on error, it has no keys
	if file.IsTrue(awa.KeyOutboundOnly) {
		return fmt.Errorf("%s has outbound_only, so no agent could fetch the list from this server, and nothing was "+
			"changed: restore the backup on a server that the others reach", file.Path)
	}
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
		return fmt.Errorf("the backup's cluster is running (%s), so nothing was changed: start the agent with --join "+
			"(--force resets all agents to the backup)", printable(strings.Join(running, ", ")))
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
	return printf(std.out, "Restored the node list in %s up to change %d (%s). This server is the only "+
		"voter.\nNext: start its agent, then the other agents, with their old data or with --join.\n", c.DataDir, set.State, h)
}

// readBackup reads a backup from file, or from stdin if file is "-".
func readBackup(file string, stdin io.Reader) (awa.ChangeSet, error) {
	if file == stdioName {
		return backup.ReadFrom(stdin, "standard input")
	}
	return backup.Read(file)
}
