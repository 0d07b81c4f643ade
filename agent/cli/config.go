package cli

import (
	"encoding"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"

	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/conf"
)

// BeforeResolve uses the configuration file for flags that are not set on the command line or in the environment.
func (c *runCmd) BeforeResolve(ctx *kong.Context) error {
	named := ""
	for _, f := range ctx.Flags() {
		if f.Name == "config" {
			named, _ = ctx.FlagValue(f).(string)
		}
	}
	path, fields, err := readConfig(named)
	if err != nil {
		return err
	}
	known := byKey(ctx.Flags())
	c.file, c.unknown = path, unknownKeys(path, fields, known)
	fields, c.ignored = combineSpellings(fields, known)
	if err := resolve(ctx, path, fields); err != nil {
		return err
	}
	uid := os.Geteuid()
	if c.uid != nil {
		uid = *c.uid
	}
	return checkWriters(path, fields, uid)
}

// checkWriters refuses a configuration that names programs, if a user other than root and uid can change it. That user
// could run commands with access to the cluster key.
func checkWriters(path string, fields map[string]json.RawMessage, uid int) error {
	var key string
	switch script := fields["on_event"]; {
	case fields["checks"] != nil:
		key = "checks"
	case script != nil && string(script) != `""`:
		key = "on_event"
	default:
		return nil
	}
	path, err := filepath.Abs(path)
	if err == nil {
		err = command.CheckOwners(path, uid)
	}
	if err != nil {
		return fmt.Errorf("the configuration has %s, and %w", key, err)
	}
	return nil
}

// warnOfKeys logs the keys of the configuration that have no effect.
func (c *runCmd) warnOfKeys(log *slog.Logger) {
	for _, k := range c.unknown {
		attrs := []any{"file", k.file, "key", k.key}
		if k.nearest != "" {
			attrs = append(attrs, "nearest", k.nearest)
		}
		log.Warn("a key of the configuration is not known, and is ignored", attrs...)
	}
	for _, k := range c.ignored {
		log.Warn("a key of the configuration is wrong, and is ignored", "file", c.file, "key", k.key, "cause", k.cause)
	}
}

// agentFiles makes a command read --data-dir and --key-file from the agent's configuration too, so that it uses the
// local agent's data and key.
type agentFiles struct{}

// BeforeResolve is called by kong.
func (agentFiles) BeforeResolve(ctx *kong.Context) error {
	path, fields, err := readConfig(os.Getenv("AWA_CONFIG"))
	if err != nil {
		return err
	}
	maps.DeleteFunc(fields, func(key string, _ json.RawMessage) bool { return key != "data_dir" && key != "key_file" })
	return resolve(ctx, path, fields)
}

// resolve makes kong fill flags from a configuration file.
func resolve(ctx *kong.Context, path string, fields map[string]json.RawMessage) (err error) {
	values := map[string]any{} // by the flag's name
	for _, f := range ctx.Flags() {
		key := configKey(f)
		if value, ok := fields[key]; ok && key != "" {
			if values[f.Name], err = configValue(f, value); err != nil {
				return fmt.Errorf("%s: %s %w", path, key, err)
			}
		}
	}
	ctx.AddResolver(kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, f *kong.Flag) (any, error) {
		value, ok := values[f.Name]
		if !ok || inEnvironment(f) {
			return nil, nil
		}
		return value, nil
	}))
	return nil
}

// usable returns the settings that awa-agent run would take from fields and the environment, without the wrong ones.
func usable(fields map[string]json.RawMessage) *runCmd {
	parser := newParser()
	known := byKey(runFlags(parser))
	fields, ignored := combineSpellings(fields, known)
	for key, f := range known {
		f.Reset() // to the variable or the default
		if value, err := configValue(f, fields[key]); err == nil && !inEnvironment(f) {
			f.Parse(kong.Scan().PushTyped(value, kong.FlagValueToken), f.Target)
		}
	}
	cmd := parser.Model.Target.Interface().(cli).Run
	cmd.ignored = ignored
	return &cmd
}

// runFlags returns the flags of awa-agent run.
func runFlags(parser *kong.Kong) []*kong.Flag {
	commands := parser.Model.Children
	return commands[slices.IndexFunc(commands, func(c *kong.Node) bool { return c.Name == "run" })].Flags
}

func inEnvironment(f *kong.Flag) bool {
	return slices.ContainsFunc(f.Envs, func(name string) bool {
		_, set := os.LookupEnv(name)
		return set
	})
}

// configKey returns a flag's main key in the configuration file, or "" if the file can't set it. See also spellings.
func configKey(f *kong.Flag) string {
	switch f.Name {
	case "config", "help", "version":
		return ""
	case "label":
		return "labels"
	case "notify-url":
		return "notify"
	}
	return strings.ReplaceAll(f.Name, "-", "_")
}

// byKey returns the flags that the file can set, by their keys.
func byKey(flags []*kong.Flag) map[string]*kong.Flag {
	all := map[string]*kong.Flag{}
	for _, f := range flags {
		all[configKey(f)] = f
	}
	delete(all, "")
	return all
}

// unknownKey is a configuration key that matches no flag.
type unknownKey struct{ file, key, nearest string }

// unknownKeys returns the keys in fields that match no flag. They are not errors, because files written for the
// original program may contain some. A key that starts with # is a comment.
func unknownKeys(file string, fields map[string]json.RawMessage, known map[string]*kong.Flag) (all []unknownKey) {
	words := slices.Sorted(maps.Keys(known))
	for _, s := range spellings() {
		words = append(words, s.key)
	}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(words, key) && !strings.HasPrefix(key, "#") {
			all = append(all, unknownKey{file, key, nearestKey(key, words)})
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

// readConfig is conf.ReadAgent, with advice for a file that has passwords.
func readConfig(named string) (path string, fields map[string]json.RawMessage, err error) {
	path, fields, err = conf.ReadAgent(named)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w, or only the agent if it has passwords (chgrp %s, chmod 640)", err, serviceUser)
	}
	return path, fields, err
}

// configValue converts a JSON value to the flag's command-line form.
func configValue(f *kong.Flag, value json.RawMessage) (any, error) {
	var v any
	if err := json.Unmarshal(value, &v); err != nil {
		return "", errors.New("can't be read")
	}
	if secret, ok := reflect.New(f.Target.Type()).Interface().(encoding.TextUnmarshaler); ok { // notify, checks
		text, isText := v.(string)
		if !isText {
			text = string(value)
		}
		return text, secret.UnmarshalText([]byte(text)) // its errors never quote the value, which may be secret
	}
	kind := f.Target.Kind()
	if kind == reflect.Map {
		return labelsValue(value)
	}
	notText := func(e any) bool { return reflect.ValueOf(e).Kind() != reflect.String }
	switch v := v.(type) {
	case bool:
		if kind == reflect.Bool {
			return fmt.Sprint(v), nil
		}
	case string:
		if kind != reflect.Bool {
			return v, nil
		}
	case float64:
		if f.Name == "my-port" {
			return string(value), nil
		}
	case []any:
		var parts []string
		if kind == reflect.Slice && !slices.ContainsFunc(v, notText) && json.Unmarshal(value, &parts) == nil {
			return strings.Join(parts, ","), nil
		}
	}
	return "", fmt.Errorf("must be %s, not %s", keyType(f), value)
}

// labelsValue converts labels to the form in which kong takes a map.
func labelsValue(value json.RawMessage) (any, error) {
	labels, err := readLabels(value)
	all := map[string]any{}
	for key, text := range labels {
		all[key] = text
	}
	return all, err
}

// keyType describes the JSON types that a flag's key accepts.
func keyType(f *kong.Flag) string {
	switch {
	case f.Target.Kind() == reflect.Bool:
		return "true or false"
	case f.Target.Kind() == reflect.Slice:
		return "a string or an array of strings"
	case f.Target.Kind() == reflect.Map:
		return labelsType
	case f.Name == "my-port":
		return "a number or a string"
	case f.Name == "checks":
		return "an object"
	case f.Name == "notify-url":
		return "a URL, or an array of URLs and objects"
	}
	return "a string"
}
