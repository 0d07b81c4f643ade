package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"are-we-alive/pkg/conf"
)

// spellings returns the main key for each key that the file can have. The name of a flag is always one of them.
func spellings(flags map[string]*kong.Flag) map[string]string {
	all := map[string]string{}
	for key, flag := range flags {
		all[key] = key
		all[strings.ReplaceAll(flag.Name, "-", "_")] = key
	}
	return all
}

// nearestKey returns the key of spellings that was probably meant, or "". key may be misspelled, be written as a flag,
// lack the ending _url, _file or _dir, or be another form of the word. A match raises a warning, so short keys allow
// only one typo, and keys that were put out of use, as in _notify or //notify, match nothing.
func nearestKey(key string, spellings map[string]string) string {
	if strings.IndexAny(key, "_/") == 0 {
		return ""
	}
	key = strings.ToLower(strings.ReplaceAll(strings.Trim(key, "- "), "-", "_"))
	for _, ending := range []string{"", "_url", "_file", "_dir"} {
		if spellings[key+ending] != "" {
			return key + ending
		}
	}
	forms := map[string]string{
		"notification": "notify", "notifications": "notify", "notification_url": "notify", "notifier": "notify",
		"heartbeat": "heartbeat_url", "local_checks": "checks", "health_checks": "checks", "on_event_script": "on_event",
	}
	const longKey = 7
	typos := 1
	if len(key) >= longKey {
		typos = 2
	}
	known := slices.Concat(slices.Sorted(maps.Keys(spellings)), slices.Sorted(maps.Keys(forms)))
	nearest := conf.NearestWithin(key, known, typos)
	return cmp.Or(forms[nearest], nearest)
}
