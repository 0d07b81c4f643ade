package checks

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// The defaults and limits of a Check.
const (
	defaultInterval, minInterval, maxInterval = time.Minute, time.Second, 24 * time.Hour
	defaultTimeout                            = 30 * time.Second
	defaultAttempts, maxAttempts              = 3, 10
)

// Check is a command whose exit code reports this server's health.
type Check struct {
	Name     string
	Args     []string      // never empty
	Interval time.Duration // between two runs while it is OK
	Timeout  time.Duration // of one run, at most Interval
	Attempts int           // consecutive runs needed to confirm a new state

	patterns string // see commandLine
}

// Config is the value of checks in the configuration.
type Config struct {
	Checks []Check // sorted by name
}

// UnmarshalText parses a JSON object of checks. Its errors are worded to follow the word "checks". They never quote a
// command, which may contain a password.
func (c *Config) UnmarshalText(text []byte) error {
	var all map[string]json.RawMessage
	if json.Unmarshal(text, &all) != nil {
		return errors.New(`must be an object such as {"sshd": "systemctl is-active ssh"}`)
	}
	if len(all) > awa.MaxChecks {
		return fmt.Errorf("has %d entries: keep at most %d", len(all), awa.MaxChecks)
	}
	c.Checks = nil
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if strings.HasPrefix(name, "#") { // a comment, as at the top level of the file
			continue
		}
		check, err := parse(name, all[name])
		if err != nil {
			return fmt.Errorf("has an error in %q: %w", awa.Clip(name), err)
		}
		c.Checks = append(c.Checks, check)
	}
	return nil
}

// parse parses one check, given as a command line or as an object.
func parse(name string, value json.RawMessage) (c Check, err error) {
	if awa.CheckName(name) != nil || len(name) > awa.MaxCheckName {
		return c, fmt.Errorf("name it with 1 to %d letters, digits, dots, dashes and underscores", awa.MaxCheckName)
	}
	long := struct {
		Args              []string
		Interval, Timeout string
		Attempts          int
	}{Attempts: defaultAttempts}
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.DisallowUnknownFields()
	var text string
	var line commandLine
	if json.Unmarshal(value, &text) == nil {
		line, err = split(text)
		long.Args = line.words
	} else if decoder.Decode(&long) != nil {
		err = errors.New(`write a command, or {"args": ["PROGRAM"], "interval": "1m", "timeout": "30s", "attempts": 3}`)
	}
	switch {
	case err != nil:
		return c, err
	case len(long.Args) == 0 || long.Args[0] == "":
		return c, errors.New("name a program")
	case long.Attempts < 1 || long.Attempts > maxAttempts:
		return c, fmt.Errorf("set attempts to a number from 1 to %d", maxAttempts)
	}
	c = Check{Name: name, Args: long.Args, Attempts: long.Attempts, patterns: line.patterns}
	if c.Interval, err = parseTime("interval", long.Interval, defaultInterval, maxInterval); err == nil {
		c.Timeout, err = parseTime("timeout", long.Timeout, min(defaultTimeout, c.Interval), c.Interval)
	}
	return c, err
}

func parseTime(key, text string, usual, most time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(cmp.Or(text, usual.String()))
	if err != nil || d < minInterval || d > most {
		return 0, fmt.Errorf("set %s to a time from %v to %v, not %q", key, minInterval, most, awa.Clip(text))
	}
	return d, nil
}
