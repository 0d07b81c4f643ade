package config

import (
	"encoding/json"
	"slices"

	"are-we-alive/pkg/words"
)

// Entry is an entry of the notify setting, by key.
type Entry map[string]json.RawMessage

// EntriesOf searches value, the JSON of the notify setting, and returns each valid entry that has the URL with the given
// id. If an entry has several URLs, the returned copy has only that one. The copies have their times without days,
// because other agents get them.
func EntriesOf(value []byte, id string) (found []Entry) {
	var entries []json.RawMessage
	if json.Unmarshal(value, &entries) != nil {
		entries = []json.RawMessage{value}
	}
	for _, text := range entries {
		t, urls, err := readTarget(text)
		if err != nil {
			continue
		}
		for _, url := range splitURLs(urls) {
			var c Setting
			if c.addURL(t, url) != nil || !slices.Contains(IDs(c.Targets), id) {
				continue
			}
			entry := Entry{}
			json.Unmarshal(text, &entry) // a bare URL has no other keys
			entry["url"], _ = json.Marshal(url)
			entry.rewriteDays()
			found = append(found, entry)
		}
	}
	return found
}

// rewriteDays rewrites the days in an entry's times as hours.
func (e Entry) rewriteDays() {
	for _, key := range []string{"after", "repeat"} {
		var text string
		if json.Unmarshal(e[key], &text) == nil {
			e[key], _ = json.Marshal(words.WithoutDays(text))
		}
	}
}
