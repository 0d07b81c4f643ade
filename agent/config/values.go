package config

import (
	"encoding"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"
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

// flagValue converts a JSON value to the flag's command-line form.
func flagValue(f *kong.Flag, value json.RawMessage) (any, error) {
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
		if f.Tag.Has("number") {
			return string(value), nil
		}
	case []any:
		var parts []string
		if kind == reflect.Slice && !slices.ContainsFunc(v, notText) && json.Unmarshal(value, &parts) == nil {
			return strings.Join(parts, ","), nil
		}
	}
	return "", fmt.Errorf("must be %s, not %s", KeyType(f), value)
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

// Options returns what a kong parser needs for the tags of Settings: their variables, and the type span.
func Options() []kong.Option {
	return []kong.Option{vars(), kong.NamedMapper("span", kong.MapperFunc(readSpan))}
}

// readSpan reads a flag of type span: a duration, or whole days such as 7d.
func readSpan(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("time", &text); err != nil {
		return err
	}
	d, err := time.ParseDuration(text)
	if n, ok := WholeDays(text); ok {
		d, err = time.Duration(n)*24*time.Hour, nil
	}
	if err != nil {
		return fmt.Errorf("%q is not a time: use one such as 30m, 2h or 7d", text)
	}
	target.SetInt(int64(d))
	return nil
}

// WholeDays reads a number of days such as 7d.
func WholeDays(s string) (n int, ok bool) {
	digits, ok := strings.CutSuffix(s, "d")
	days, err := strconv.ParseUint(digits, 10, 16)
	return int(days), ok && err == nil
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
