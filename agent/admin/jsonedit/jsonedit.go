// Package jsonedit changes members of a valid JSON object, and keeps the rest of its text as the user wrote it.
package jsonedit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Insert adds a first member. value is JSON.
func Insert(object []byte, key, value string) []byte {
	line := fmt.Sprintf("%q: %s", key, value)
	head, rest, _ := bytes.Cut(object, []byte("{"))
	blank := blankOf(object)
	body := rest[len(blank):]
	if body[0] == '}' {
		return fmt.Appendf(nil, "%s{%s%s", head, line, body)
	}
	return fmt.Appendf(nil, "%s{%s%s,%s%s", head, blank, line, cmp.Or(blank, " "), body)
}

// Nested returns an object with one member, indented to be a value in parent.
func Nested(parent []byte, key, value string) string {
	blank := blankOf(parent)
	last := strings.LastIndexByte(blank, '\n')
	if last < 0 {
		return fmt.Sprintf("{\n    %q: %s\n  }", key, value)
	}
	indent := blank[last+1:]
	newline := "\n"
	if strings.Contains(blank, "\r") {
		newline = "\r\n"
	}
	return fmt.Sprintf("{%s%q: %s%s}", newline+indent+indent, key, value, newline+indent)
}

// space has the white space of JSON.
const space = " \t\r\n"

// blankOf returns the white space after an object's opening brace.
func blankOf(object []byte) string {
	_, rest, _ := bytes.Cut(object, []byte("{"))
	return string(rest[:len(rest)-len(bytes.TrimLeft(rest, space))])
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
	// start is the offset of the member's key, and end the offset after its value.
	start, end int
}

// Replace returns object with v replaced by value. That invalidates the offsets of later values.
func (v Value) Replace(object []byte, value string) []byte {
	return slices.Concat(object[:v.end-len(v.JSON)], []byte(value), object[v.end:])
}

// Delete returns object without v's member. That invalidates the offsets of later values.
func (v Value) Delete(object []byte) []byte {
	head, rest := object[:v.start], object[v.end:]
	if next, hasNext := bytes.CutPrefix(bytes.TrimLeft(rest, space), []byte(",")); hasNext {
		return slices.Concat(head, bytes.TrimLeft(next, space))
	}
	head = bytes.TrimRight(head, space+",")
	if bytes.HasSuffix(head, []byte("{")) {
		rest = bytes.TrimLeft(rest, space)
	}
	return slices.Concat(head, rest)
}

// Find returns the values of the members that have one of some keys.
func Find(object []byte, keys ...string) (found []Value, err error) {
	start := max(0, bytes.IndexByte(object, '{'))
	members := json.NewDecoder(bytes.NewReader(object[start:]))
	if _, err := members.Token(); err != nil {
		return nil, err
	}
	for members.More() {
		keyAt := start + int(members.InputOffset())
		keyAt += bytes.IndexByte(object[keyAt:], '"')
		token, err := members.Token()
		if err != nil {
			return nil, err
		}
		var value json.RawMessage
		if err := members.Decode(&value); err != nil {
			return nil, err
		}
		if key, _ := token.(string); slices.Contains(keys, key) {
			found = append(found, Value{JSON: value, start: keyAt, end: start + int(members.InputOffset())})
		}
	}
	return found, nil
}
