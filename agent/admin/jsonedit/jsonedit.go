// Package jsonedit changes members of a valid JSON object, and keeps the rest of its text as the user wrote it.
package jsonedit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
)

// Insert adds a first member. value is JSON.
func Insert(object []byte, key, value string) []byte {
	line := fmt.Sprintf("%q: %s", key, value)
	head, rest, _ := bytes.Cut(object, []byte("{"))
	body := bytes.TrimLeft(rest, " \t\r\n")
	blank := string(rest[:len(rest)-len(body)])
	if body[0] == '}' {
		return fmt.Appendf(nil, "%s{%s%s", head, line, body)
	}
	return fmt.Appendf(nil, "%s{%s%s,%s%s", head, blank, line, cmp.Or(blank, " "), body)
}

// Set sets the value of a member. If the key is repeated, it sets the last value, which is the one that counts.
func Set(object []byte, key, value string) ([]byte, error) {
	found, err := Find(object, key)
	if err != nil || len(found) == 0 {
		return object, err
	}
	return found[len(found)-1].Replace(object, value), nil
}

// Value is the value of a member, with its place in the text.
type Value struct {
	JSON []byte
	end  int
}

// Replace returns object with v replaced by value. That invalidates the offsets of later values.
func (v Value) Replace(object []byte, value string) []byte {
	return slices.Concat(object[:v.end-len(v.JSON)], []byte(value), object[v.end:])
}

// Find returns the values of the members that have one of some keys.
func Find(object []byte, keys ...string) (found []Value, err error) {
	start := max(0, bytes.IndexByte(object, '{'))
	members := json.NewDecoder(bytes.NewReader(object[start:]))
	if _, err := members.Token(); err != nil {
		return nil, err
	}
	for members.More() {
		token, err := members.Token()
		if err != nil {
			return nil, err
		}
		var value json.RawMessage
		if err := members.Decode(&value); err != nil {
			return nil, err
		}
		if key, _ := token.(string); slices.Contains(keys, key) {
			found = append(found, Value{value, start + int(members.InputOffset())})
		}
	}
	return found, nil
}
