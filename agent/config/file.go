package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"

	"are-we-alive/agent/host/command"
	"are-we-alive/agent/notify"
	"are-we-alive/pkg/conf"
)

// ServiceUser is the user of the service, which owns the cluster key.
const ServiceUser = "_awa-agent"

// File is a decoded configuration file. It doesn't change after ReadFile.
type File struct {
	Path string // "" if there is no file
	// Fields are the members of the file as written, for commands that edit it. They are nil if it wasn't read.
	Fields map[string]json.RawMessage

	Wrong   []Mistake    // values that stop the agent, sorted by key
	Ignored []Mistake    // values of second spellings that the agent ignores; see spelling
	Unknown []UnknownKey // sorted

	combined map[string]json.RawMessage // Fields, with second spellings added to their main keys
	values   map[string]any             // the usable values by main key, as kong takes them
}

// Mistake is a key whose value can't be used.
type Mistake struct {
	Key   string
	Cause string // a sentence without its subject, and without secrets
}

// UnknownKey is a key that matches no flag. That is not an error, because files written for the original program may
// contain such keys.
type UnknownKey struct {
	Key     string
	Nearest string // the key that was probably meant, or ""
}

// ReadFile reads and decodes the named file, or for "" the first default file that exists. Wrong values are not errors;
// the File lists them. If there is an error, the File has only its Path.
func ReadFile(named string) (*File, error) {
	path, fields, err := conf.ReadAgent(named)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w, or only the agent if it has passwords (chgrp %s, chmod 640)", err, ServiceUser)
	}
	f := &File{Path: path, Fields: fields}
	f.decode()
	return f, err
}

// orVariable returns named, or for "" the file that AWA_CONFIG names.
func orVariable(named string) string { return cmp.Or(named, os.Getenv("AWA_CONFIG")) }

// decode sorts the fields into usable values and mistakes.
func (f *File) decode() {
	flags := byKey(allFlags())
	f.Unknown = unknownKeys(f.Fields, flags)
	f.combined, f.Ignored = combineSpellings(f.Fields, flags)
	f.values = map[string]any{}
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		if f.combined[key] == nil {
			continue
		}
		value, err := flagValue(flags[key], f.combined[key])
		if err != nil {
			f.Wrong = append(f.Wrong, Mistake{key, err.Error()})
			continue
		}
		f.values[key] = value
	}
}

// valueFor returns the file's value for a flag. It returns nil if there is none, or if a variable overrides it.
func (f *File) valueFor(flag *kong.Flag) any {
	if hasVariable(flag) {
		return nil
	}
	return f.values[Key(flag)]
}

// hasVariable reports whether the environment sets a flag.
func hasVariable(flag *kong.Flag) bool {
	return slices.ContainsFunc(flag.Envs, func(name string) bool {
		_, isSet := os.LookupEnv(name)
		return isSet
	})
}

// resolve makes kong fill flags from the file. It fails for the first flag whose value in the file is wrong.
func (f *File) resolve(ctx *kong.Context, flags []*kong.Flag) error {
	for _, flag := range flags {
		if i := slices.IndexFunc(f.Wrong, func(m Mistake) bool { return m.Key == Key(flag) }); i >= 0 {
			return f.errorFor(f.Wrong[i])
		}
	}
	ctx.AddResolver(kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
		if !slices.Contains(flags, flag) {
			return nil, nil
		}
		return f.valueFor(flag), nil
	}))
	return nil
}

// ResolveKeys makes kong fill the flags for keys from the agent's file, in a command other than run.
func ResolveKeys(ctx *kong.Context, keys ...string) error {
	file, err := ReadFile(orVariable(""))
	if err != nil {
		return err
	}
	var flags []*kong.Flag
	for _, flag := range ctx.Flags() {
		if slices.Contains(keys, Key(flag)) {
			flags = append(flags, flag)
		}
	}
	return file.resolve(ctx, flags)
}

func (f *File) errorFor(m Mistake) error { return &valueError{f.Path, m} }

// String returns only the path, because the contents can have secrets.
func (f *File) String() string { return f.Path }

// Has reports whether the file sets key.
func (f *File) Has(key string) bool { return f.Fields[key] != nil }

// Text returns a string or number of the file. It returns "" if key is not set.
func (f *File) Text(key string) string { return unquoted(f.Fields[key]) }

// unquoted returns the content of a JSON string, and any other value as it is written.
func unquoted(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}

// NotifyTargets returns the targets of notify, from its variable or the file. Unlike the agent, it also fails for a
// wrong notify_url, so that a test of the notifications can't miss one.
func (f *File) NotifyTargets() ([]notify.Target, error) {
	if i := slices.IndexFunc(f.Ignored, func(m Mistake) bool { return m.Key == "notify_url" }); i >= 0 {
		return nil, f.errorFor(f.Ignored[i])
	}
	var c notify.Config
	value := cmp.Or(os.Getenv("AWA_NOTIFY"), unquoted(f.combined["notify"]))
	if err := c.UnmarshalText([]byte(value)); err != nil {
		return nil, fmt.Errorf("%s: notify %w", f.Path, err)
	}
	return c.Targets, nil
}

// LogIgnored logs the keys that have no effect.
func (f *File) LogIgnored(log *slog.Logger) {
	for _, k := range f.Unknown {
		attrs := []any{"file", f.Path, "key", k.Key}
		if k.Nearest != "" {
			attrs = append(attrs, "nearest", k.Nearest)
		}
		log.Warn("ignoring an unknown configuration key", attrs...)
	}
	for _, m := range f.Ignored {
		log.Warn("ignoring an invalid configuration key", "file", f.Path, "key", m.Key, "cause", m.Cause)
	}
}

// checkWriters refuses a file that names programs, if a user other than root and uid can change it. That user could
// run commands with access to the cluster key.
func (f *File) checkWriters(uid int) error {
	var key string
	switch {
	case f.Has("checks"):
		key = "checks"
	case f.Has("on_event") && string(f.Fields["on_event"]) != `""`:
		key = "on_event"
	default:
		return nil
	}
	path, err := filepath.Abs(f.Path)
	if err == nil {
		err = command.CheckOwners(path, uid)
	}
	if err != nil {
		return fmt.Errorf("the configuration has %s, and %w", key, err)
	}
	return nil
}

// unknownKeys returns the keys in fields that match no flag. A key that starts with # is a comment.
func unknownKeys(fields map[string]json.RawMessage, flags map[string]*kong.Flag) (all []UnknownKey) {
	known := slices.Sorted(maps.Keys(flags))
	for _, s := range spellings() {
		known = append(known, s.key)
	}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, key) && !strings.HasPrefix(key, "#") {
			all = append(all, UnknownKey{key, nearestKey(key, known)})
		}
	}
	return all
}

// nearestKey returns the known key that was probably meant, or "". key may be misspelled, be written as a flag, or lack
// the ending _url, _file or _dir.
func nearestKey(key string, known []string) string {
	key = strings.ReplaceAll(strings.TrimLeft(key, "-"), "-", "_")
	for _, ending := range []string{"", "_url", "_file", "_dir"} {
		if slices.Contains(known, key+ending) {
			return key + ending
		}
	}
	return conf.Nearest(key, known)
}
