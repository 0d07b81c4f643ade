package config

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/conf"
)

// Mistake is an entry of the configuration that the agent can't use as it is written.
type Mistake struct {
	Key  string // the main key of the setting
	Name string // the key, variable or flag, as written
	File string // "" for a variable or a flag
	// Entry and EntryKey are the place within the value, if it is known; see conf.EntryError.
	Entry, EntryKey string
	// Cause continues a sentence whose subject is Name. It never quotes a URL or a command, but can quote other values.
	Cause string

	Fatal      bool          // the agent can't start without this setting
	Misspelled bool          // Name only resembles a key
	Unsafe     command.Fault // set if other users can change File
}

// each returns a copy of m for each error in err, which can be nil or joined.
func (m Mistake) each(err error) (all []Mistake) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, one := range joined.Unwrap() {
			all = append(all, m.each(one)...)
		}
		return all
	}
	if err == nil {
		return nil
	}
	if wrong, ok := errors.AsType[*conf.EntryError](err); ok {
		m.Entry = wrong.Entry
		m.EntryKey = wrong.Key
	}
	m.Cause = err.Error()
	return []Mistake{m}
}

// Error implements error, for readers who may see the configuration.
func (m Mistake) Error() string {
	if m.File == "" {
		return m.Name + " " + m.Cause
	}
	return m.File + ": " + m.Name + " " + m.Cause
}

// place says where the mistake is. It quotes no value, because a secret can be pasted anywhere.
func (m Mistake) place() string {
	switch {
	case m.Misspelled:
		return fmt.Sprintf("%s (write %s)", m.Name, m.Key)
	case m.Unsafe.Remedy != "":
		return fmt.Sprintf("%s (%s)", m.Name, m.Unsafe.Brief())
	case m.EntryKey != "":
		return fmt.Sprintf("%s (%s, key %s)", m.Name, m.Entry, m.EntryKey)
	case m.Entry != "":
		return fmt.Sprintf("%s (%s)", m.Name, m.Entry)
	}
	return m.Name
}

// Warning describes the mistakes for readers who may not see the configuration, such as visitors of the status page.
// It returns "" if there are none.
func (c *Config) Warning() string {
	if len(c.Mistakes) == 0 {
		return ""
	}
	source := c.File.absolutePath()
	var places []string
	for _, m := range c.Mistakes {
		places = append(places, m.place())
		if m.File == "" {
			source = "the configuration"
		}
	}
	return source + " has a mistake in " + strings.Join(slices.Compact(places), ", ")
}

// LogMistakes logs the mistakes that the agent runs with, and the unknown keys.
func (c *Config) LogMistakes(log *slog.Logger) {
	for _, k := range c.File.Unknown {
		attrs := []any{"file", c.File.Path, "key", k.Key}
		if k.Nearest != "" {
			attrs = append(attrs, "nearest", k.Nearest)
		}
		log.Warn("ignoring an unknown configuration key", attrs...)
	}
	for _, m := range c.Mistakes {
		if !m.Misspelled {
			log.Warn("the configuration has a mistake", "error", m.Error())
		}
	}
	if c.OpenScript != nil {
		log.Warn("other users can choose the on_event script", "error", c.OpenScript)
	}
}

// Fatal returns the first mistake that keeps the agent from starting, or nil.
func (c *Config) Fatal() error {
	if i := slices.IndexFunc(c.Mistakes, func(m Mistake) bool { return m.Fatal }); i >= 0 {
		return c.Mistakes[i]
	}
	return nil
}

// WrongValue returns the first mistake in the value of a key, or nil.
func (c *Config) WrongValue(key string) error {
	if i := slices.IndexFunc(c.Mistakes, func(m Mistake) bool { return m.Key == key && !m.Misspelled }); i >= 0 {
		return c.Mistakes[i]
	}
	return nil
}
