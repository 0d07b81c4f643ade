package checks

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
)

// The defaults and limits of a Check.
const (
	DefaultInterval, minInterval, maxInterval = time.Minute, time.Second, 24 * time.Hour
	DefaultTimeout                            = 30 * time.Second
	DefaultAttempts, maxAttempts              = 3, 10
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

// UnmarshalText adds the valid checks of a JSON object, and joins a *conf.EntryError for each mistake. Errors are
// worded to follow the word "checks". They never quote a command, which may contain a password.
func (c *Config) UnmarshalText(text []byte) error {
	if json.Unmarshal(text, new(map[string]json.RawMessage)) != nil {
		return errors.New(`must be an object such as {"web": "systemctl is-active nginx"}`)
	}
	var wrong []error
	for i, m := range conf.Members(text) {
		key, err := c.addEntry(m.Key, m.Value)
		if err == nil {
			continue
		}
		entry := m.Key
		if !IsName(entry) { // it may be a command
			entry = fmt.Sprintf("entry %d", i+1)
		}
		err = fmt.Errorf("has an error in %s: %w", entry, err)
		wrong = append(wrong, &conf.EntryError{Entry: entry, Key: key, Err: err})
	}
	return errors.Join(wrong...)
}

// addEntry adds one check. If its name or one of its keys appears twice, the later value counts. key is the misspelled
// or repeated key that err is about, or "".
func (c *Config) addEntry(name string, value json.RawMessage) (key string, err error) {
	members := conf.Members(value)
	for i := range members {
		members[i].Key = strings.ToLower(members[i].Key) // as ReadEntry reads them
	}
	if key := conf.Misspelled(members, knownKeys()); key != "" {
		return key, fmt.Errorf("replace the key %q with command, args, interval, timeout or attempts", key)
	}
	check, err := parse(name, value)
	if err != nil {
		return "", err
	}
	isTaken := slices.ContainsFunc(c.Checks, func(o Check) bool {
		return o.Name == name && !reflect.DeepEqual(o, check)
	})
	if !c.Put(check) {
		return "", fmt.Errorf("keep at most %d checks", awa.MaxChecks)
	}
	if isTaken {
		return "", errors.New("two checks have this name, so rename one")
	}
	if key := conf.Repeated(members); key != "" {
		return key, fmt.Errorf("set %s only once", key)
	}
	return "", nil
}

// Put adds a check, or replaces the one with its name. It reports whether there was room.
func (c *Config) Put(check Check) bool {
	i, found := slices.BinarySearchFunc(c.Checks, check, func(a, b Check) int { return cmp.Compare(a.Name, b.Name) })
	switch {
	case found:
		c.Checks[i] = check
	case len(c.Checks) == awa.MaxChecks:
		return false
	default:
		c.Checks = slices.Insert(c.Checks, i, check)
	}
	return true
}

// knownKeys returns the keys of a check that is given as an object.
func knownKeys() []string { return []string{"command", "args", "interval", "timeout", "attempts"} }

func isUnknown(m conf.Member) bool { return !slices.Contains(knownKeys(), strings.ToLower(m.Key)) }

// IsName reports whether a check can have this name.
func IsName(name string) bool { return awa.CheckName(name) == nil && len(name) <= awa.MaxCheckName }

// parse parses one check, given as a command line or as an object.
func parse(name string, value json.RawMessage) (Check, error) {
	entry, err := ReadEntry(value)
	if err != nil && IsName(name) {
		return Check{}, err
	}
	return entry.Check(name)
}
