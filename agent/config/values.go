package config

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"

	"are-we-alive/agent/checks"
	"are-we-alive/pkg/words"
)

// Key returns a flag's main key in the configuration file, or "" if the file can't set it. See also spellings.
func Key(f *kong.Flag) string {
	switch {
	case f.Name == "config", f.Name == "help", f.Name == "version":
		return ""
	case f.Tag.Has("key"):
		return f.Tag.Get("key")
	}
	return strings.ReplaceAll(f.Name, "-", "_")
}

// byKey returns the flags that the file can set, by their keys.
func byKey(flags []*kong.Flag) map[string]*kong.Flag {
	all := map[string]*kong.Flag{}
	for _, f := range flags {
		all[Key(f)] = f
	}
	delete(all, "")
	return all
}

// KeyType describes the JSON types that a flag's key accepts.
func KeyType(f *kong.Flag) string {
	switch {
	case f.Tag.Has("accepts"):
		return f.Tag.Get("accepts")
	case f.Tag.Has("number"):
		return "a number or a string"
	case f.Target.Kind() == reflect.Bool:
		return "true or false"
	case f.Target.Kind() == reflect.Slice:
		return "a string or an array of strings"
	case f.Target.Kind() == reflect.Map:
		return labelsType
	}
	return "a string"
}

// setJSON is like set, for a value of the file.
func (c *Config) setJSON(f *kong.Flag, value json.RawMessage) error {
	if f.Target.Kind() == reflect.Map {
		return c.addLabels(value)
	}
	text, err := flagText(f, value)
	if err != nil {
		return err
	}
	return c.set(f, text)
}

// set parses a flag of c from its command-line form. It leaves out wrong entries, and ignores a wrong value. The
// other settings of c must be valid. The error continues a sentence whose subject is the key.
func (c *Config) set(f *kong.Flag, text string) error {
	switch entries := f.Target.Addr().Interface().(type) {
	case *channels:
		return entries.Setting.UnmarshalText([]byte(text))
	case *checks.Config:
		return entries.UnmarshalText([]byte(text))
	}
	before := c.Settings
	f.Target.SetZero()
	err := c.decode(f, text)
	if err != nil {
		c.Settings = before
	}
	return err
}

// decode sets a flag that has a single value, and checks it.
func (c *Config) decode(f *kong.Flag, text string) error {
	if secret, ok := f.Target.Addr().Interface().(encoding.TextUnmarshaler); ok {
		if err := secret.UnmarshalText([]byte(text)); err != nil {
			return err
		}
	} else if err := f.Parse(kong.Scan().PushTyped(text, kong.FlagValueToken), f.Target); err != nil {
		return fmt.Errorf("is wrong: %w", cmp.Or(errors.Unwrap(err), err)) // without the name of the flag
	}
	switch {
	case f.Enum != "" && !f.EnumMap()[text]:
		return fmt.Errorf("must be one of %s", strings.Join(f.EnumSlice(), ", "))
	case f.Tag.Type == "span" && f.HasDefault && f.Target.IsZero():
		return errors.New("must not be 0: leave it out for the default")
	}
	if _, err := c.Daemon().WrongOption(); err != nil {
		return fmt.Errorf("is wrong: %w", err)
	}
	return nil
}

// flagText converts a JSON value to the flag's command-line form.
func flagText(f *kong.Flag, value json.RawMessage) (string, error) {
	var v any
	if err := json.Unmarshal(value, &v); err != nil {
		return "", errors.New("can't be read")
	}
	if f.Tag.Has("entries") {
		if text, isText := v.(string); isText {
			return text, nil
		}
		return string(value), nil
	}
	kind := f.Target.Kind()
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
		if f.Tag.Has("number") {
			return string(value), nil
		}
	case []any:
		var parts []string
		if kind == reflect.Slice && !slices.ContainsFunc(v, notText) && json.Unmarshal(value, &parts) == nil {
			return strings.Join(parts, ","), nil
		}
	}
	return "", fmt.Errorf("must be %s, not %s", KeyType(f), shown(value))
}

// shown returns a value for an error. It omits the contents of arrays and objects, which are often commands or URLs.
func shown(value json.RawMessage) string {
	switch value[0] {
	case '[':
		return "[...]"
	case '{':
		return "{...}"
	}
	return string(value)
}

// Options returns what a kong parser needs for the tags of Settings: their variables, and the type span.
func Options() []kong.Option {
	return []kong.Option{WithVars(vars()), kong.NamedMapper("span", kong.MapperFunc(readSpan)),
		kong.WithBeforeReset(hideWrongVariables)}
}

// WithVars returns an option that defines ${…} variables for tags. One whose name begins with "help_" must be a whole
// help text. WithVars inserts those texts itself, because kong scans all of its variables again for each flag, which
// would be most of the work of a short command.
func WithVars(vars kong.Vars) kong.Option {
	texts, others := map[string]string{}, kong.Vars{}
	for name, value := range vars {
		if strings.HasPrefix(name, "help_") {
			texts["${"+name+"}"] = value
		} else {
			others[name] = value
		}
	}
	insertTexts := kong.PostBuild(func(k *kong.Kong) error {
		return kong.Visit(k.Model, func(part kong.Visitable, next kong.Next) error {
			switch part := part.(type) {
			case *kong.Node:
				part.Help = cmp.Or(texts[part.Help], part.Help)
			case *kong.Value:
				part.Help = cmp.Or(texts[part.Help], part.Help)
			}
			return next(nil)
		})
	})
	return kong.OptionFunc(func(k *kong.Kong) error { return errors.Join(others.Apply(k), insertTexts.Apply(k)) })
}

// readSpan reads a flag of type span, which is a duration that can have days.
func readSpan(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("time", &text); err != nil {
		return err
	}
	d, err := words.ParseDuration(text)
	if err != nil {
		return err
	}
	reflect.Indirect(target).SetInt(int64(d))
	return nil
}

// KeyPath returns *named if it is set, otherwise usual if that file exists, otherwise "". An unreadable file counts as
// existing, because a server that has a key is meant to use it.
func KeyPath(named *string, usual string) string {
	if named != nil {
		return *named
	}
	if _, err := os.Lstat(usual); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return usual
}
