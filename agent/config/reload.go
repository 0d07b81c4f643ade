package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"are-we-alive/agent/checks"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/files"
)

// Reload parses the command line again, with the current file. c is the result of the start or of the last reload. An
// entry with a mistake keeps the form that it has in c. Reload fails only if the file can't be read.
func (c *Config) Reload() (*Config, error) {
	now, err := Parse(c.args)
	if err != nil {
		return nil, err
	}
	for _, m := range now.Mistakes {
		// An entry that has been wrong since the start has no good form, and must not keep deleted entries alive.
		wasNeverGood := slices.Contains(c.Mistakes, m) && !slices.Contains(c.kept, m)
		if !wasNeverGood {
			now.keep(m, c)
			now.kept = append(now.kept, m)
		}
	}
	return now, nil
}

// keep takes the entries that a mistake may have cost from old.
func (c *Config) keep(m Mistake, old *Config) {
	switch m.Key {
	case "on_event":
		c.OnEvent = cmp.Or(c.OnEvent, old.OnEvent)
	case "on_event_repeat":
		c.OnEventRepeat = cmp.Or(c.OnEventRepeat, old.OnEventRepeat)
	case "heartbeat_url":
		c.HeartbeatURL = cmp.Or(c.HeartbeatURL, old.HeartbeatURL)
	case "ignore_mounts":
		if c.IgnoreMounts == nil {
			c.IgnoreMounts = old.IgnoreMounts
		}
	case "notify": // a channel has no name, so the wrong entry can be any that is missing
		for _, t := range old.Notify.Targets {
			if !slices.ContainsFunc(c.Notify.Targets, func(o notifyconfig.Target) bool { return o.URL.ID() == t.URL.ID() }) {
				c.Notify.Targets = append(c.Notify.Targets, t)
			}
		}
	case "checks":
		for _, check := range old.Checks.Checks {
			isMissing := !slices.ContainsFunc(c.Checks.Checks, func(o checks.Check) bool { return o.Name == check.Name })
			if check.Name == m.Entry || (m.KeepsAllChecks() && isMissing) {
				c.Checks.Put(check) // the mistake is reported whether or not there is room
			}
		}
	}
}

// KeepsAllChecks reports whether the mistake may have cost any check, so that a reload keeps those that are missing.
func (m Mistake) KeepsAllChecks() bool { return m.Key == "checks" && awa.CheckName(m.Entry) != nil }

// NeedsRestart returns the keys that have another valid value in now, and that a reload doesn't apply. They are sorted.
func (c *Config) NeedsRestart(now *Config) []string {
	var changed []string
	flags := byKey(allFlags())
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		isWrong := slices.ContainsFunc(now.Mistakes, func(m Mistake) bool { return m.Key == key })
		if !flags[key].Tag.Has("reload") && !isWrong && now.texts[key] != c.texts[key] {
			changed = append(changed, key)
		}
	}
	return changed
}

// Refusal is like Config.Warning, for an error of Reload.
func Refusal(err error) string {
	if syntax, ok := errors.AsType[*conf.SyntaxError](err); ok {
		return fmt.Sprintf("%s is not JSON at line %d, column %d", absolute(syntax.Path), syntax.Line, syntax.Column)
	}
	if unreadable, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Sprintf("%s can't be read: %v", absolute(unreadable.Path), unreadable.Err)
	}
	if wrongKind, ok := errors.AsType[*files.Error](err); ok {
		return wrongKind.Error()
	}
	return "the configuration can't be read"
}
