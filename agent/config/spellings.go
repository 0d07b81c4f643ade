package config

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
)

// spelling is the second key of a flag whose main key differs from its name.
type spelling struct {
	key, main string
	// combine returns one value with the contents of both keys. main is valid or nil, and second is valid.
	combine func(main, second json.RawMessage) (json.RawMessage, error)
}

func spellings() []spelling {
	return []spelling{{"label", "labels", combineLabels}, {"notify_url", "notify", combineNotify}}
}

// combineSpellings returns fields with the value of each second spelling added to its main key. A wrong value
// in a second spelling doesn't stop the agent, because released versions start with any value in these keys.
func combineSpellings(fields map[string]json.RawMessage, flags map[string]*kong.Flag) (
	combined map[string]json.RawMessage, ignored []Mistake) {
	combined = maps.Clone(fields)
	for _, s := range spellings() {
		flag, main, second := flags[s.main], fields[s.main], fields[s.key]
		if second == nil {
			continue
		}
		if _, err := flagValue(flag, main); main != nil && err != nil {
			continue // the caller reports it
		}
		_, err := flagValue(flag, second)
		var both json.RawMessage
		if err == nil {
			both, err = s.combine(main, second)
		}
		if err != nil {
			ignored = append(ignored, Mistake{s.key, err.Error()})
			continue
		}
		combined[s.main] = both
	}
	return combined, ignored
}

func combineLabels(main, second json.RawMessage) (json.RawMessage, error) {
	all, _ := readLabels(main)
	more, _ := readLabels(second)
	for _, key := range slices.Sorted(maps.Keys(more)) {
		if value, set := all[key]; set && value != more[key] {
			return nil, fmt.Errorf("has a different value for %s from labels: keep one of them", key)
		}
	}
	maps.Copy(more, all)
	if err := awa.CheckLabels(more); err != nil {
		return nil, fmt.Errorf("is wrong: %w", err)
	}
	return json.Marshal(more)
}

// labelsType describes the JSON types that readLabels accepts.
const labelsType = `an object of strings, "K=V", or an array of "K=V"`

// readLabels reads an object, "KEY=VALUE", or an array of those strings.
func readLabels(value json.RawMessage) (map[string]string, error) {
	labels := map[string]string{}
	var texts []string
	isValid := false
	switch {
	case bytes.HasPrefix(value, []byte("{")):
		isValid = json.Unmarshal(value, &labels) == nil
	case bytes.HasPrefix(value, []byte("[")):
		isValid = json.Unmarshal(value, &texts) == nil
	case bytes.HasPrefix(value, []byte(`"`)):
		texts = make([]string, 1)
		isValid = json.Unmarshal(value, &texts[0]) == nil
	}
	if !isValid {
		return nil, fmt.Errorf("must be %s, not %s", labelsType, value)
	}
	for _, text := range texts {
		key, value, err := awa.ParseLabel(text)
		if err != nil {
			return nil, fmt.Errorf("is wrong: %w", err)
		}
		if earlier, set := labels[key]; set && earlier != value {
			return nil, fmt.Errorf("has two values for %s: keep one of them", key)
		}
		labels[key] = value
	}
	return labels, nil
}

func combineNotify(main, second json.RawMessage) (json.RawMessage, error) {
	all := notifyEntries(main)
	for _, entry := range notifyEntries(second) {
		if !slices.ContainsFunc(all, func(other json.RawMessage) bool { return bytes.Equal(other, entry) }) {
			all = append(all, entry)
		}
	}
	both, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	if err := new(notify.Config).UnmarshalText(both); err != nil {
		return nil, fmt.Errorf("can't be combined with notify, because the combined list %w", err)
	}
	return both, nil
}

// notifyEntries returns the entries in a valid value of notify. The result is not nil.
func notifyEntries(value json.RawMessage) []json.RawMessage {
	entries := []json.RawMessage{}
	var text string
	switch {
	case len(bytes.TrimSpace(value)) == 0:
		return entries
	case json.Unmarshal(value, &entries) == nil:
		return entries
	case json.Unmarshal(value, &text) != nil:
		return []json.RawMessage{value}
	}
	// A string is read like the flag, so it can be empty or contain JSON.
	inner := bytes.TrimSpace([]byte(text))
	if len(inner) == 0 || json.Valid(inner) {
		return notifyEntries(inner)
	}
	return []json.RawMessage{value}
}
