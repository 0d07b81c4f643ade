package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
)

// Refusal describes an error of Reload for readers who may not see the file, such as visitors of the status page. It
// names the file and the place of the mistake. Unlike the error, it quotes nothing, because a secret can be pasted
// anywhere in the file.
func (c *Config) Refusal(err error) string {
	if syntax, ok := errors.AsType[*conf.SyntaxError](err); ok {
		return fmt.Sprintf("%s is not JSON at line %d, column %d", absolute(syntax.Path), syntax.Line, syntax.Column)
	}
	if wrong, ok := errors.AsType[*valueError](err); ok {
		return absolute(wrong.path) + " has a mistake in " + wrong.Key
	}
	if unreadable, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Sprintf("%s can't be read: %v", absolute(unreadable.Path), unreadable.Err)
	}
	if wrongKind, ok := errors.AsType[*awa.FileError](err); ok {
		return wrongKind.Error()
	}
	file, _ := ReadFile(c.ConfigFile) // if that fails now, the file has no keys to name
	path := cmp.Or(file.absolutePath(), "the configuration")
	if _, ok := errors.AsType[*command.Fault](err); ok {
		return path + " names programs, and other users can change it"
	}
	if key := file.unparsableKey(c.fixed); key != "" {
		return path + " has a mistake in " + key
	}
	return path + " has a mistake"
}

// RangeRefusal is like Refusal, for an error of daemon.Reconfigure with these settings. Those errors quote no text.
func (c *Config) RangeRefusal(err error) string {
	return fmt.Sprintf("%s: %v", c.File.absolutePath(), err)
}

// unparsableKey returns the first key whose value kong refuses, or "". It skips the keys in fixed. kong's own error has
// the key only as part of a sentence.
func (f *File) unparsableKey(fixed []string) string {
	flags := byKey(allFlags())
	for _, key := range slices.Sorted(maps.Keys(f.values)) {
		if slices.Contains(fixed, key) {
			continue
		}
		flag := flags[key]
		err := flag.Parse(kong.Scan().PushTyped(f.values[key], kong.FlagValueToken), flag.Target)
		isOutsideEnum := flag.Enum != "" && !flag.EnumMap()[flag.Target.String()]
		if err != nil || isOutsideEnum {
			return key
		}
	}
	return ""
}

// valueError is the error for a Mistake in a file.
type valueError struct {
	path string
	Mistake
}

// Error implements error.
func (e *valueError) Error() string { return fmt.Sprintf("%s: %s %s", e.path, e.Key, e.Cause) }
