package cli

import (
	"errors"
	"fmt"
	"path/filepath"

	"are-we-alive/agent/admin/keycopy"
	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
)

// keyRefreshCmd is awa-agent key refresh.
type keyRefreshCmd struct {
	agentFiles
	keyFlag
	DataDir string `placeholder:"DIR" default:"${data_dir}" env:"AWA_DATA_DIR" help:"The agent's data directory."`
}

// Help returns the long description for --help.
func (c *keyRefreshCmd) Help() string {
	return "The service runs this at every start and reload. On a monitoring host, run it after you replace check.key. " +
		"It rewrites the check keys in /etc/are-we-alive and the key_file of check.json, and keeps their owners and " +
		"modes. It leaves a file alone that has none of this cluster's keys."
}

// Run brings the copies of the check key up to date.
func (c *keyRefreshCmd) Run(std streams) error {
	if file := awa.CheckKeyFile; c.KeyFile == nil && c.path() == "" && system.Exists(file) { // a monitoring host
		c.KeyFile = &file
	}
	return c.refresh(std, filepath.Dir(awa.CheckKeyFile))
}

// refresh rewrites the copies in dir. A copy that can't be written doesn't keep the others from getting the keys.
func (c *keyRefreshCmd) refresh(std streams, dir string) error {
	keys, err := c.keys()
	if err != nil {
		return err
	}
	if keys == nil { // the service also runs this for an agent without a key
		return printf(std.out, "There is no key, so there is nothing to refresh.\n")
	}
	formerIDs := daemon.LastKeyIDs(c.DataDir)
	var failures error
	for _, file := range keycopy.Find(dir) {
		result := "is up to date"
		switch {
		case file.IsCurrent(keys):
		case !file.BelongsTo(keys, formerIDs):
			result = "is unchanged, because its key " + file.Keys[0].ID() + " is unknown: see awa-agent doctor"
		default:
			if err := file.Rewrite(keys); err != nil {
				failures = errors.Join(failures, fmt.Errorf("can't refresh %s: %w", file.Path, err))
				continue
			}
			result = "now has the current keys"
		}
		failures = errors.Join(failures, printf(std.out, "%s %s.\n", file.Path, result))
	}
	return failures
}
