package delivery

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"are-we-alive/pkg/words"
)

// This file reads single keys of a URL's query. A value that can't be used is ignored.

// take removes a key from the query and returns its value. Case doesn't matter, except for a generic webhook, which
// gets the other spellings as its own keys.
func (m message) take(key string) string {
	var values []string
	for _, name := range slices.Sorted(maps.Keys(m.query)) {
		otherSpelling := strings.EqualFold(name, key) && m.secret.service() != "generic"
		if name == key || otherSpelling {
			values = append(values, m.query[name]...)
			delete(m.query, name)
		}
	}
	return m.ignored.first(key, values)
}

// drop removes a key that can't be used from the query, if it is there.
func (m message) drop(key, remedy string) {
	if m.query.Has(key) {
		m.ignored.addKey(key, remedy)
		m.query.Del(key)
	}
}

// number returns the value of a key if it is in a range, and otherwise fallback.
func (m message) number(key string, least, most, fallback int) int {
	value, err := strconv.Atoi(m.query.Get(key))
	if err != nil || value < least || value > most {
		m.drop(key, fmt.Sprintf("use a number from %d to %d", least, most))
		return fallback
	}
	return value
}

// choice returns the value of a key if it is one of valid, and otherwise fallback. Case doesn't matter.
func (m message) choice(key string, valid []string, fallback string) string {
	for _, value := range valid {
		if strings.EqualFold(value, m.query.Get(key)) {
			return value
		}
	}
	m.drop(key, "use "+words.Series(valid, "or"))
	return fallback
}

// object returns the value of a key if it is a JSON object, and otherwise nil.
func (m message) object(key string) object {
	var value object
	if json.Unmarshal([]byte(m.query.Get(key)), &value) != nil || value == nil {
		m.drop(key, "use a JSON object")
		return nil
	}
	return value
}
