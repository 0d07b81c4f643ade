package store

import (
	"bytes"
	"encoding/json"
	"strconv"
	"unicode/utf8"

	"are-we-alive/pkg/awa"
)

// eventDecoder decodes stored events several times faster than a JSON library, which matters because a page reads all of
// them. It knows only the compact form that AppendEvents writes, and leaves anything else to encoding/json.
type eventDecoder struct {
	texts map[string]string // by their JSON; events repeat them, and share their memory
}

// maxTexts limits eventDecoder.texts, since the output of local checks can differ each time.
const maxTexts = 10_000

func newEventDecoder() *eventDecoder { return &eventDecoder{texts: map[string]string{}} }

// decode is like json.Unmarshal into an empty event.
func (d *eventDecoder) decode(data []byte, e *awa.Event) error {
	*e = awa.Event{}
	if d.decodeCompact(data, e) {
		return nil
	}
	*e = awa.Event{}
	return json.Unmarshal(data, e)
}

func (d *eventDecoder) decodeCompact(data []byte, e *awa.Event) bool {
	for separator := byte('{'); len(data) > 2 && data[0] == separator && data[1] == '"'; separator = ',' {
		key, rest, _ := bytes.Cut(data[2:], []byte{'"'})
		if len(rest) < 2 || rest[0] != ':' {
			return false
		}
		end := 1 + valueLength(rest[1:])
		if !d.setField(e, key, rest[1:end]) {
			return false
		}
		data = rest[end:]
		if string(data) == "}" {
			return true
		}
	}
	return false
}

// valueLength returns the length of the value that data begins with. It is wrong for nested values, which then fail to
// decode.
func valueLength(data []byte) int {
	switch data[0] {
	case '"':
		end := 1 + bytes.IndexByte(data[1:], '"')
		if data[max(end-1, 0)] != '\\' {
			return end + 1
		}
		for end = 1; end < len(data) && data[end] != '"'; end++ {
			if data[end] == '\\' {
				end++
			}
		}
		return min(end+1, len(data))
	case '[':
		return bytes.IndexByte(data, ']') + 1
	case '{':
		return bytes.IndexByte(data, '}') + 1
	}
	end := 0
	for end < len(data) && data[end] != ',' && data[end] != '}' {
		end++
	}
	return end
}

// setField reports whether it knows the key and could decode the value.
func (d *eventDecoder) setField(e *awa.Event, key, value []byte) bool {
	switch string(key) {
	case "id":
		return setNumber(&e.ID, value)
	case "node_id":
		return setNumber(&e.NodeID, value)
	case "at":
		return e.At.UnmarshalJSON(value) == nil
	case "until":
		return e.Until.UnmarshalJSON(value) == nil
	case "lasted_s":
		return e.Lasted.UnmarshalJSON(value) == nil
	case "away_s":
		return e.Away.UnmarshalJSON(value) == nil
	case "event":
		return setText(d, &e.Kind, value)
	case "node":
		return setText(d, &e.Node, value)
	case "verdict":
		return setText(d, &e.Verdict, value)
	case "before":
		return setText(d, &e.Before, value)
	case "why":
		return setText(d, &e.Why, value)
	case "cause":
		return setText(d, &e.Cause, value)
	case "detail":
		return setText(d, &e.Detail, value)
	case "check_state":
		return setText(d, &e.State, value)
	case "stop_reason":
		return setText(d, &e.StopReason, value)
	case "code":
		return setText(d, &e.Code, value)
	case "reason":
		return setText(d, &e.Reason, value)
	case "by":
		return setText(d, &e.By, value)
	case "crashed":
		e.Crashed = true
		return string(value) == "true"
	case "added":
		e.Added = true
		return string(value) == "true"
	case "killed":
		return json.Unmarshal(value, &e.Killed) == nil
	case "seen_by":
		return json.Unmarshal(value, &e.SeenBy) == nil
	}
	return false
}

func setNumber(to *uint64, value []byte) bool {
	n, err := strconv.ParseUint(string(value), 10, 64)
	*to = n
	return err == nil
}

func setText[T ~string](d *eventDecoder, to *T, value []byte) bool {
	text, known := d.texts[string(value)]
	if !known {
		if text, known = unquote(value); !known {
			return false
		}
		if len(d.texts) < maxTexts {
			d.texts[string(value)] = text
		}
	}
	*to = T(text)
	return true
}

// unquote decodes a JSON string.
func unquote(value []byte) (string, bool) {
	last := len(value) - 1
	if last < 1 || value[0] != '"' || value[last] != '"' {
		return "", false
	}
	if bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value) {
		return string(value[1:last]), true
	}
	var text string
	err := json.Unmarshal(value, &text)
	return text, err == nil
}
