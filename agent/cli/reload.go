package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// reloading is an agent that reloads its key file, checks and notification settings on SIGHUP. It reports other
// configuration changes, which need a restart.
type reloading struct {
	*daemon.Daemon
	cmd *runCmd
	log *slog.Logger
	// restart stops the agent so that it starts again in the same process.
	restart context.CancelCauseFunc
}

// errRestart is the cancellation cause when the agent restarts itself.
var errRestart = errors.New("restarting")

// Reload rereads the key file and the configuration. If either can't be read, its old values remain. If an agent
// without a key now finds a key file, it restarts, and Reload returns errRestart. Other errors are worded for
// the status line.
func (r reloading) Reload() error {
	reloadKeys := r.Daemon.Reload
	if r.cmd.noKey {
		reloadKeys = r.findKeys
	}
	err := reloadKeys()
	if errors.Is(err, errRestart) {
		return err
	}
	now, wrong := parseRun(r.cmd.args)
	if wrong == nil {
		wrong = r.cmd.newMistake(now)
	}
	if wrong == nil {
		wrong = r.Reconfigure(daemon.Config{Checks: now.Checks.Checks, OnEvent: now.OnEvent, OnEventRepeat: now.OnEventRepeat,
			Notify: now.Notify.Targets, Heartbeat: now.HeartbeatURL})
	}
	if wrong != nil {
		r.log.Error("the configuration can't be read again, and stays as it was", "error", wrong)
		return fmt.Errorf("not reloaded: %w", errors.Join(err, wrong))
	}
	now.warnOfKeys(r.log)
	if err != nil {
		err = fmt.Errorf("not reloaded: %w", err)
	}
	if changed := r.cmd.changedIn(now); changed != "" {
		r.log.Warn("the configuration has changed and needs a restart", "changed", changed,
			"remedy", "systemctl restart awa-agent")
		err = errors.Join(err, errors.New("changed, needs a restart: "+changed))
	}
	return err
}

// parseRun parses a command line of awa-agent run, with the current configuration file.
func parseRun(args []string) (*runCmd, error) { return parseRunAs(args, os.Geteuid()) }

// parseRunAs is like parseRun, for an agent that runs as user uid.
func parseRunAs(args []string, uid int) (*runCmd, error) {
	parser := newParser(kong.Writers(io.Discard, io.Discard))
	now := &parser.Model.Target.Addr().Interface().(*cli).Run
	now.uid = &uid
	if _, err := parser.Parse(args); err != nil {
		return nil, err
	}
	return now, nil
}

// newMistake returns an error if now ignores a key for a mistake that the agent didn't start with. Otherwise a typo in
// notify_url would take a working URL away.
func (c *runCmd) newMistake(now *runCmd) error {
	for _, k := range now.ignored {
		if !slices.Contains(c.ignored, k) {
			return fmt.Errorf("%s: %s %s", now.file, k.key, k.cause)
		}
	}
	return nil
}

// changedIn returns the changed configuration keys that need a restart.
func (c *runCmd) changedIn(now *runCmd) string {
	var keys []string
	reloaded := []string{"on_event", "on_event_repeat", "notify", "heartbeat_url", "checks"}
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		if !slices.Contains(reloaded, key) && now.settings[key] != c.settings[key] {
			keys = append(keys, key)
		}
	}
	return strings.Join(keys, ", ")
}

// findKeys restarts an agent without a key if a key file has appeared.
func (r reloading) findKeys() error {
	path := r.cmd.path()
	if path == "" {
		r.log.Warn("no key file found", "looked_for", awa.ClusterKeyFile)
		return nil
	}
	if _, err := trust.ReadFile(path, false); err != nil {
		r.log.Error("can't use the key file: continuing without a key", "error", err)
		return err
	}
	r.log.Info("found a key file: restarting", "file", path)
	r.restart(errRestart)
	return errRestart
}
