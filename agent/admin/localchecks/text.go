package localchecks

import (
	"bytes"
	"errors"
	"slices"

	"are-we-alive/agent/admin/jsonedit"
	"are-we-alive/agent/checks"
	"are-we-alive/pkg/conf"
)

// key is the key of the checks in the configuration. If it is repeated, its values add up.
const key = "checks"

// membersOf returns the checks in a configuration as they are written, with the wrong ones.
func membersOf(config []byte) (all []conf.Member) {
	values, _ := jsonedit.Find(config, key) // a broken file has no checks
	for _, v := range values {
		all = append(all, conf.Members(v.JSON)...)
	}
	return all
}

// Entries returns the valid checks of a configuration, by name.
func Entries(config []byte) map[string]checks.Entry {
	all := map[string]checks.Entry{}
	for _, m := range membersOf(config) {
		entry, err := checks.ReadEntry(m.Value)
		if err != nil {
			continue
		}
		if _, err := entry.Check(m.Key); err == nil {
			all[m.Key] = entry
		}
	}
	return all
}

// namesIn returns the names of the checks in a configuration. It omits an invalid name, which may be a command.
func namesIn(config []byte) (names []string) {
	for _, m := range membersOf(config) {
		if checks.IsName(m.Key) {
			names = append(names, m.Key)
		}
	}
	return names
}

// with returns a configuration that has exactly one check with this name. entry is JSON.
func with(config []byte, name, entry string) ([]byte, error) {
	if countOf(config, name) > 1 {
		var err error
		if config, err = without(config, name); err != nil {
			return nil, err
		}
	}
	values, err := jsonedit.Find(config, key)
	if err != nil {
		return nil, err
	}
	alone := jsonedit.Nested(config, name, entry)
	if len(values) == 0 {
		return jsonedit.Insert(config, key, alone), nil
	}
	for _, v := range values {
		if old := find(v.JSON, name); len(old) > 0 {
			return v.Replace(config, string(old[0].Replace(v.JSON, entry))), nil
		}
	}
	switch first := values[0]; {
	case isEmpty(first.JSON):
		return first.Replace(config, alone), nil
	case first.JSON[0] == '{':
		return first.Replace(config, string(jsonedit.Insert(first.JSON, name, entry))), nil
	}
	return nil, errors.New("checks is not an object: correct it, or delete it")
}

// without returns a configuration without the checks that have this name, and without the key if no other is left.
func without(config []byte, name string) ([]byte, error) {
	values, err := jsonedit.Find(config, key)
	for _, v := range slices.Backward(values) {
		object := v.JSON
		for old := find(object, name); len(old) > 0; old = find(object, name) {
			object = old[0].Delete(object)
		}
		switch {
		case len(object) == len(v.JSON):
		case isEmpty(object):
			config = v.Delete(config)
		default:
			config = v.Replace(config, string(object))
		}
	}
	return config, err
}

// countOf returns how many checks of a configuration have this name.
func countOf(config []byte, name string) int {
	return len(slices.DeleteFunc(namesIn(config), func(other string) bool { return other != name }))
}

// find returns the entries with this name in a value of checks, which may not be an object.
func find(value []byte, name string) []jsonedit.Value {
	if value[0] != '{' {
		return nil
	}
	found, _ := jsonedit.Find(value, name) // value was part of valid JSON
	return found
}

// isEmpty reports whether replacing a value loses nothing, not even a comment.
func isEmpty(value []byte) bool {
	return slices.Contains([]string{"{}", "[]", `""`, "null"}, string(bytes.Join(bytes.Fields(value), nil)))
}
