package config

import (
	"bytes"
	"errors"
	"fmt"
	"maps"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// labelsType describes the JSON types that addLabels accepts.
const labelsType = `an object of strings, "K=V", or an array of "K=V"`

// addLabels adds the valid labels of an object, of "KEY=VALUE", or of an array of those strings.
func (s *Settings) addLabels(value json.RawMessage) error {
	var wrong []error
	texts := make([]string, 1)
	switch {
	case bytes.HasPrefix(value, []byte("{")):
		for _, m := range conf.Members(value) {
			var text string
			if json.Unmarshal(m.Value, &text) != nil {
				wrong = append(wrong, fmt.Errorf("must have a string for %q, not %s", words.Clip(m.Key), shown(m.Value)))
				continue
			}
			wrong = append(wrong, s.addLabel(m.Key, text))
		}
	case json.Unmarshal(value, &texts[0]) == nil, json.Unmarshal(value, &texts) == nil:
		for _, text := range texts {
			key, value, err := awa.ParseLabel(text)
			if err != nil {
				wrong = append(wrong, fmt.Errorf("is wrong: %w", err))
				continue
			}
			wrong = append(wrong, s.addLabel(key, value))
		}
	default:
		return fmt.Errorf("must be %s, not %s", labelsType, shown(value))
	}
	return errors.Join(wrong...)
}

// addLabel adds a label if it is valid. Of two values, the later one counts.
func (s *Settings) addLabel(key, value string) error {
	all := map[string]string{}
	maps.Copy(all, s.Label)
	earlier, isSet := all[key]
	all[key] = value
	if err := awa.CheckLabels(all); err != nil {
		return fmt.Errorf("is wrong: %w", err)
	}
	s.Label = all
	if isSet && earlier != value {
		return fmt.Errorf("has two values for %s: keep one of them", key)
	}
	return nil
}
