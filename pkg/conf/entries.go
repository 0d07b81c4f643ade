package conf

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// Member is a key of a JSON object, with its value.
type Member struct {
	Key   string
	Value json.RawMessage
}

// Members returns the members of a JSON object in order. Unlike a map, it keeps repeated keys. It omits comments, which
// are the keys that start with #. It returns nil for anything but an object.
func Members(object []byte) (all []Member) {
	decoder := json.NewDecoder(bytes.NewReader(object))
	if start, _ := decoder.Token(); start != json.Delim('{') {
		return nil
	}
	for decoder.More() {
		token, _ := decoder.Token()
		key, isKey := token.(string)
		m := Member{Key: key}
		if !isKey || decoder.Decode(&m.Value) != nil {
			return nil
		}
		if !strings.HasPrefix(key, "#") {
			all = append(all, m)
		}
	}
	return all
}

// Repeated returns the first key that has two different values, or "".
func Repeated(members []Member) string {
	seen := map[string]json.RawMessage{}
	for _, m := range members {
		if earlier, ok := seen[m.Key]; ok && !bytes.Equal(earlier, m.Value) {
			return m.Key
		}
		seen[m.Key] = m.Value
	}
	return ""
}

// Misspelled returns the first key that is not known but resembles a known key, or "". Such a key is not a secret.
func Misspelled(members []Member, known []string) string {
	for _, m := range members {
		if !slices.Contains(known, m.Key) && Nearest(m.Key, known) != "" {
			return m.Key
		}
	}
	return ""
}

// EntryError is a mistake in one entry of a setting that has several. Anyone may read Entry and Key.
type EntryError struct {
	Entry string // its name, or its position, such as "entry 2"
	Key   string // a misspelled or repeated key of the entry, or ""
	Err   error  // continues a sentence whose subject is the setting
}

// Error implements error.
func (e *EntryError) Error() string { return e.Err.Error() }
