package notify

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/delivery"
)

// Target is one entry of the notify setting: a URL and its options.
type Target struct {
	URL delivery.URL
	// After is how long a problem must last before it is sent.
	After time.Duration
	// Repeat is the interval between reminders of open problems. 0 means never.
	Repeat time.Duration
	// Resolved enables a message when a problem ends.
	Resolved bool
}

// Config is the notify setting. It implements encoding.TextUnmarshaler.
type Config struct{ Targets []Target }

// The bounds of a Config.
const (
	maxTargets           = 20
	maxAfter             = 24 * time.Hour
	minRepeat, maxRepeat = time.Minute, 31 * 24 * time.Hour
)

// String implements fmt.Stringer, without secrets.
func (c Config) String() string { return fmt.Sprint(c.Targets) }

// UnmarshalText parses a bare URL or JSON: a URL string, an object, or an array of these. Errors are one sentence
// about the setting and contain no secrets.
func (c *Config) UnmarshalText(text []byte) error {
	c.Targets = nil
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return nil
	}
	if !strings.ContainsRune(`["{`, rune(text[0])) { // a bare URL from the command line or the environment
		text, _ = json.Marshal(string(text))
	}
	var entries []json.RawMessage
	if text[0] != '[' {
		entries = []json.RawMessage{text}
	} else if json.Unmarshal(text, &entries) != nil {
		return errors.New("must be a delivery.URL, or an array of URLs and objects")
	}
	if len(entries) > maxTargets {
		return fmt.Errorf("has %d entries: at most %d are allowed", len(entries), maxTargets)
	}
	for i, entry := range entries {
		t, err := readTarget(entry)
		for _, t.URL = range t.URL.Each() {
			if err == nil && slices.ContainsFunc(c.Targets, func(o Target) bool { return o.URL.ID() == t.URL.ID() }) {
				err = errors.New("is there twice")
			}
			if err != nil {
				return fmt.Errorf("has a wrong entry: number %d %w", i+1, err)
			}
			c.Targets = append(c.Targets, t)
		}
	}
	return nil
}

// readTarget reads one entry.
func readTarget(entry json.RawMessage) (t Target, err error) {
	var text string
	fields := map[string]json.RawMessage{}
	if json.Unmarshal(entry, &text) == nil {
		fields["url"] = entry
	} else if json.Unmarshal(entry, &fields) != nil {
		return t, errors.New(`must be a delivery.URL, or an object such as {"url": "ntfy://ntfy.sh/TOPIC", "after": "2m"}`)
	}
	if json.Unmarshal(fields["url"], &text) != nil || text == "" {
		return t, errors.New("has no url")
	}
	if t.URL, err = delivery.ParseURL(text); err != nil {
		return t, fmt.Errorf("%w, such as ntfy://ntfy.sh/TOPIC", err)
	}
	if err := t.URL.Check(); err != nil {
		return t, err
	}
	// Every message to these services opens an incident, so a second message would not close the first.
	t.Resolved = !t.URL.HasIncidents()
	for key, value := range fields {
		wrong := error(nil)
		switch key {
		case "url":
		case "after":
			t.After, wrong = readTime(key, value, 0, maxAfter)
		case "repeat":
			t.Repeat, wrong = readTime(key, value, minRepeat, maxRepeat)
		case "resolved":
			if json.Unmarshal(value, &t.Resolved) != nil {
				wrong = errors.New("has a resolved that is not true or false")
			}
		default:
			if !strings.HasPrefix(key, "#") {
				wrong = fmt.Errorf("has the unknown key %q: use url, after, repeat and resolved", key)
			}
		}
		err = cmp.Or(err, wrong)
	}
	return t, err
}

// readTime reads a duration, which may be 0.
func readTime(key string, value json.RawMessage, least, most time.Duration) (time.Duration, error) {
	var text string
	err := json.Unmarshal(value, &text)
	d, wrong := time.ParseDuration(text)
	if err != nil || wrong != nil || d != 0 && d < least || d > most || d < 0 {
		return 0, fmt.Errorf("has a wrong %s: use a time up to %dh, such as \"10m\" or \"4h\"", key, int(most.Hours()))
	}
	return d, nil
}
