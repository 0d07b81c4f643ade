package service

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"are-we-alive/agent/config"
	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// reloading is an agent that reloads its key file, checks and notification settings on SIGHUP. It reports other
// configuration changes, which need a restart.
type reloading struct {
	*daemon.Daemon
	cmd    *Service
	latest *config.Config // of the start or the last reload
	log    *slog.Logger
	// restart stops the agent so that it starts again in the same process.
	restart context.CancelCauseFunc
}

// errRestart is the cancellation cause when the agent restarts itself.
var errRestart = errors.New("restarting")

// Reload rereads the key file and the configuration. If either can't be read, its old values remain. If an agent
// without a key now finds a key file, it restarts, and Reload returns errRestart. Any other error names the
// keys that need a restart, for the status line. The agent reports awa.NotReloaded while either file has a mistake.
func (r *reloading) Reload() error {
	reloadKeys := r.Daemon.Reload
	if r.cmd.noKey {
		reloadKeys = r.findKeys
	}
	err := reloadKeys()
	if errors.Is(err, errRestart) {
		return err
	}
	var refusals []string
	if err != nil {
		refusals = append(refusals, err.Error()) // errors of package trust never quote the key file
	}
	now, err := r.latest.Reload()
	if err != nil {
		r.SetRefusal(strings.Join(append(refusals, config.Refusal(err)), "; "))
		r.log.Error("can't reload the configuration: keeping the old one", "error", err)
		return nil
	}
	r.latest = now
	r.Reconfigure(now.Daemon())
	if warning := now.Warning(); warning != "" {
		refusals = append(refusals, warning)
	}
	r.SetRefusal(strings.Join(refusals, "; "))
	r.noteApplied(now.File)
	now.LogMistakes(r.log)
	if changed := strings.Join(r.cmd.NeedsRestart(now), ", "); changed != "" {
		r.log.Warn("the configuration has changed and needs a restart", "changed", changed,
			"remedy", r.cmd.restartCommand())
		return errors.New("changed, needs a restart: " + changed)
	}
	return nil
}

// noteApplied records the agent's settings for awa-agent doctor. latest is the file of the start or the last reload.
func (r *reloading) noteApplied(latest *config.File) {
	if err := r.cmd.Applied(r.Instance(), latest).Save(r.cmd.DataDir); err != nil {
		r.log.Warn("can't record the settings, so doctor can't compare them", "error", err)
	}
}

// findKeys restarts an agent without a key if a key file has appeared.
func (r *reloading) findKeys() error {
	path := r.cmd.KeyPath()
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
