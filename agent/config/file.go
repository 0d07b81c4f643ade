package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"

	"are-we-alive/pkg/conf"
)

// ServiceUser is the user of the service, which owns the cluster key.
const ServiceUser = "_awa-agent"

// File is a decoded configuration file. It doesn't change after ReadFile.
type File struct {
	Path string // "" if there is no file
	// Fields are the members of the file as written, for commands that edit it. They are nil if it wasn't read.
	Fields map[string]json.RawMessage

	Unknown []UnknownKey // sorted

	mistakes []Mistake
	members  map[string][]conf.Member // by main key
	flags    map[string]*kong.Flag    // by main key; their targets have the usable values, or the defaults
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
	path, text, fields, err := conf.ReadAgentText(named)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w, or only the agent if it has passwords (chgrp %s, chmod 640)", err, ServiceUser)
	}
	f := &File{Path: path, Fields: fields}
	f.decode(conf.Members(text))
	return f, err
}

// orVariable returns named, or for "" the file that AWA_CONFIG names.
func orVariable(named string) string { return cmp.Or(named, os.Getenv("AWA_CONFIG")) }

// decode sorts the members of the file into usable values, mistakes and unknown keys.
func (f *File) decode(members []conf.Member) {
	values, flags := defaults()
	f.flags = flags
	f.members = map[string][]conf.Member{}
	known := spellings(flags)
	slices.SortStableFunc(members, func(a, b conf.Member) int { return cmp.Compare(a.Key, b.Key) })
	for _, m := range members {
		key := known[m.Key]
		if key == "" {
			f.Unknown = append(f.Unknown, UnknownKey{m.Key, nearestKey(m.Key, known)})
			continue
		}
		f.members[key] = append(f.members[key], m)
	}
	for _, key := range slices.Sorted(maps.Keys(f.members)) {
		f.decodeKey(values, key)
	}
	f.Unknown = slices.Compact(f.Unknown)
	for _, k := range f.Unknown {
		if k.Nearest != "" {
			f.mistakes = append(f.mistakes, Mistake{Key: known[k.Nearest], Name: k.Key, File: f.Path, Misspelled: true,
				Cause: "is not a setting: write " + k.Nearest})
		}
	}
}

// decodeKey sets one key of values. Entries add up; otherwise the last value counts.
func (f *File) decodeKey(values *Config, key string) {
	flag := f.flags[key]
	members := f.members[key]
	if !flag.Tag.Has("entries") {
		if conf.Repeated(members) != "" {
			f.mistakes = append(f.mistakes, Mistake{Key: key, Name: key, File: f.Path, Cause: "appears twice: keep one"})
		}
		members = members[len(members)-1:]
	}
	for _, m := range members {
		place := Mistake{Key: key, Name: m.Key, File: f.Path, Fatal: flag.Tag.Has("vital")}
		f.mistakes = append(f.mistakes, place.each(values.setJSON(flag, m.Value))...)
	}
}

// ResolveKeys makes kong fill the flags for keys from the agent's file, in a command other than run. The keys must be
// vital, and take strings.
func ResolveKeys(ctx *kong.Context, keys ...string) error {
	file, err := ReadFile(orVariable(""))
	if err != nil {
		return err
	}
	flags := byKey(ctx.Flags())
	for _, m := range file.mistakes {
		if m.Fatal && slices.Contains(keys, m.Key) && flags[m.Key] != nil {
			return m
		}
	}
	ctx.AddResolver(kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
		key := Key(flag)
		if !slices.Contains(keys, key) || !file.Has(key) || variableOf(flag) != "" {
			return nil, nil
		}
		return file.Text(key), nil
	}))
	return nil
}

// String returns only the path, because the contents can have secrets.
func (f *File) String() string { return f.Path }

// IsTrue reports whether the file turns a key on.
func (f *File) IsTrue(key string) bool { return f.Text(key) == "true" }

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
