package doctor

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"are-we-alive/agent/checks"
	"are-we-alive/pkg/words"
)

// pendingSettings names the keys of the configuration that the running agent has not applied. It is silent if this user
// can't read the agent's record of them, or there is none.
func pendingSettings(ctx context.Context, e *exam) []Finding {
	instance := e.local().self.Instance
	if e.Pending == nil || e.Broken || len(e.Mistakes) > 0 || !e.local().runs() || instance == "" {
		return nil
	}
	pending, err := e.Pending()
	if err != nil || pending.Instance != instance {
		return e.otherDataDir()
	}
	var found []Finding
	if len(pending.Restart) > 0 {
		found = e.needsRestart(Warning, e.waitFor("a restart", pending.Restart))
	}
	unreported := slices.DeleteFunc(pending.Reload, func(key string) bool { return e.hasOwnFault(ctx, key) })
	if len(unreported) > 0 {
		found = append(found, e.reload(Warning(e.waitFor("a reload", unreported), "Reload the file"))...)
	}
	return found
}

func (e *exam) waitFor(step string, keys []string) string {
	return "The agent needs " + step + " to apply " + words.First(keys, len(keys)) + " from " + e.configName()
}

// hasOwnFault reports whether another inspection reports a key that waits for a reload.
func (e *exam) hasOwnFault(ctx context.Context, key string) bool {
	switch key {
	case "checks":
		return slices.ContainsFunc(e.Checks, func(c checks.Check) bool {
			_, isKnown := e.resultOf(c)
			return !isKnown
		})
	case string(NotifyKey), string(OnEventKey), string(HeartbeatKey):
		hasBadScript := e.OnEvent != "" && e.scriptFault(ctx) != nil
		return hasBadScript || isFault(loadedChannels(ctx, e))
	}
	return false
}

// otherDataDir warns if the running agent doesn't use the data directory of the configuration. The remedy is more than
// a restart, after which the agent would have lost its node list.
func (e *exam) otherDataDir() []Finding {
	if e.Settings["data_dir"] == nil && !e.unit().ours {
		return nil // an agent that was started by hand usually has --data-dir
	}
	if _, err := e.Stored(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil // it is in use, or this user can't tell
	}
	return Warning("The running agent doesn't use "+e.DataDir+", the data_dir of "+e.configName(),
		"Unless a flag or a variable overrides data_dir, stop the agent, move its files to "+e.DataDir+", and start it")
}

// otherSettings describes how an agent that doesn't answer at the configured port differs from the configuration.
func (e *exam) otherSettings() string {
	if e.Pending != nil {
		if pending, err := e.Pending(); err == nil && len(pending.Restart) > 0 {
			return "It has not applied " + words.First(pending.Restart, len(pending.Restart))
		}
	}
	return "It runs with a different configuration"
}
