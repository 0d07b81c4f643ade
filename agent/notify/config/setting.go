// Package config reads the notify setting: which URLs are told, of what, and when. Package notify does the telling.
package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// Target is one entry of the notify setting: a URL and its options.
type Target struct {
	URL delivery.URL
	// After is how long a problem must last before it is sent.
	After time.Duration
	// Repeat is the interval between reminders of open problems. 0 means never.
	Repeat time.Duration
	// Resolved is set if a message is also sent when a problem ends.
	Resolved bool
	// Routes has one route for each configuration entry with this URL. Routes only select new alarms: once an alarm is
	// sent, its updates and its recovery are sent too.
	Routes Routes
	// IsShared is set for a channel that all agents have; see package shared.
	IsShared bool
}

// IDs returns the ids of the targets' URLs.
func IDs(targets []Target) []string {
	ids := make([]string, len(targets))
	for i, t := range targets {
		ids[i] = t.URL.ID()
	}
	return ids
}

// Setting is the notify setting. It implements encoding.TextUnmarshaler.
type Setting struct{ Targets []Target }

// The limits of the notify setting.
const (
	// MaxTargets limits the entries of the setting, and the channels of a cluster.
	MaxTargets = 20
	maxAfter   = 24 * time.Hour
	minRepeat  = time.Minute
	maxRepeat  = 31 * 24 * time.Hour
)

// String implements fmt.Stringer, without secrets.
func (c Setting) String() string { return fmt.Sprint(c.Targets) }

// UnmarshalText adds the valid entries of a bare URL or of JSON: a URL string, an object, or an array of these. It
// joins a *conf.EntryError for each wrong entry. Each error is one sentence about the setting, without secrets.
func (c *Setting) UnmarshalText(text []byte) error {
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
	} else if err := json.Unmarshal(text, &entries); err != nil {
		return errors.New("must be a URL, or an array of URLs and objects")
	}
	var wrong []error
	if len(entries) > MaxTargets {
		wrong = append(wrong, fmt.Errorf("has %d entries: at most %d are allowed", len(entries), MaxTargets))
		entries = entries[:MaxTargets]
	}
	for i, entry := range entries {
		if key, err := c.addEntry(entry); err != nil {
			place := fmt.Sprintf("entry %d", i+1)
			err = fmt.Errorf("has a mistake: %s %w", place, err)
			wrong = append(wrong, &conf.EntryError{Entry: place, Key: key, Err: err})
		}
	}
	return errors.Join(wrong...)
}

// entryKeys are the valid keys of an entry of the notify setting. An error must not quote any other key carelessly,
// because it may be a misplaced URL or token.
var entryKeys = []string{"url", "label", "except_label", "severity", "after", "repeat", "resolved"}

// addEntry adds the valid URLs of an entry. If a key appears twice, the later value counts. key is a misspelled or
// repeated key of a wrong entry, or "".
func (c *Setting) addEntry(entry json.RawMessage) (key string, err error) {
	members := conf.Members(entry)
	t, urls, err := readTarget(entry)
	if err != nil {
		return conf.Misspelled(members, entryKeys), err
	}
	for _, url := range splitURLs(urls) {
		err = cmp.Or(err, c.addURL(t, url))
	}
	members = slices.DeleteFunc(members, func(m conf.Member) bool { return strings.HasPrefix(m.Key, "#") })
	if key := conf.Repeated(members); key != "" && err == nil {
		return key, fmt.Errorf("has %s twice: keep one, or write two entries", key)
	}
	return "", err
}

var (
	// nextURL matches a separator and the scheme after it.
	nextURL = regexp.MustCompile(`[,;\s]+([a-zA-Z][a-zA-Z0-9+]*)://`)
	// endsInLink matches a URL whose query ends with the start of a link, such as a web page or an action of ntfy. That
	// link belongs to the URL, and is not the next URL of a list.
	endsInLink = regexp.MustCompile(`(?is)(\?.*[,;\s]https?|[?&]actions=[^&]*)://$`)
)

// splitURLs splits a string with several URLs. If the string were used as one URL, the first service would receive the
// secrets of the other services.
func splitURLs(text string) (urls []string) {
	text = strings.TrimSpace(text)
	start := 0
	for _, at := range nextURL.FindAllStringSubmatchIndex(text, -1) {
		if !endsInLink.MatchString(text[start:at[1]]) {
			urls = append(urls, text[start:at[0]])
			start = at[2]
		}
	}
	return append(urls, text[start:])
}

// addURL adds a target with the options of t for each recipient of a URL.
func (c *Setting) addURL(t Target, text string) error {
	url, err := delivery.ParseURL(text)
	if err != nil {
		return fmt.Errorf("%w, such as ntfy://ntfy.sh/TOPIC", err)
	}
	url = url.WithService()
	if err := url.Check(); err != nil {
		return err
	}
	for _, recipient := range url.Each() {
		t.URL = recipient
		if err := c.add(t); err != nil {
			return err
		}
	}
	return nil
}

// add adds a target that has one route. If a target with the same URL exists, it adds only the route to that target, so
// that nothing is sent twice.
func (c *Setting) add(t Target) error {
	i := slices.IndexFunc(c.Targets, func(o Target) bool { return o.URL.ID() == t.URL.ID() })
	if i < 0 {
		c.Targets = append(c.Targets, t)
		return nil
	}
	earlier := &c.Targets[i]
	if earlier.After != t.After || earlier.Repeat != t.Repeat || earlier.Resolved != t.Resolved {
		return errors.New("has the URL of an earlier entry: give both the same after, repeat and resolved")
	}
	if !slices.ContainsFunc(earlier.Routes, t.Routes[0].equal) {
		earlier.Routes = slices.Concat(earlier.Routes, t.Routes)
	}
	return nil
}

// readTarget returns the options of one entry, and the text of its url.
func readTarget(entry json.RawMessage) (t Target, url string, err error) {
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(entry, &url); err == nil {
		fields["url"] = entry
	} else if err := json.Unmarshal(entry, &fields); err != nil {
		return t, "", errors.New(`must be a URL, or an object such as {"url": "ntfy://ntfy.sh/TOPIC", "after": "2m"}`)
	}
	if err := json.Unmarshal(fields["url"], &url); err != nil || url == "" {
		return t, "", errors.New("has no url")
	}
	t = Target{Resolved: true, Routes: Routes{{}}}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if err := t.readOption(key, fields[key]); err != nil {
			return t, "", err
		}
	}
	if route := t.Routes[0]; !route.Covers(awa.Node{Labels: route.Labels}) {
		return t, "", errors.New("covers no node, because except_label leaves out all that label selects")
	}
	return t, url, nil
}

// readOption reads one key of an entry.
func (t *Target) readOption(key string, value json.RawMessage) (err error) {
	switch key {
	case "url": // readTarget has read it
	case "after":
		t.After, err = readDuration(key, value, 0, maxAfter)
	case "repeat":
		t.Repeat, err = readDuration(key, value, minRepeat, maxRepeat)
	case "resolved":
		if json.Unmarshal(value, &t.Resolved) != nil {
			err = errors.New("has an invalid resolved: use true or false")
		}
	case "label":
		t.Routes[0].Labels, err = readLabels(key, value)
	case "except_label":
		t.Routes[0].Except, err = readLabels(key, value)
	case "severity":
		t.Routes[0].CriticalOnly, err = readSeverity(value)
	default:
		if !strings.HasPrefix(key, "#") {
			err = unknownKey(key)
		}
	}
	return err
}

// shortWord matches the keys that can't be a URL or a token.
var shortWord = regexp.MustCompile(`^[a-z_]{1,12}$`)

// unknownKey returns the error about a key, which it quotes only if that is safe.
func unknownKey(key string) error {
	known := words.Series(entryKeys, "and")
	if shortWord.MatchString(key) || conf.Nearest(key, entryKeys) != "" {
		return fmt.Errorf("has the unknown key %q: use %s", key, known)
	}
	return fmt.Errorf("has an unknown key: use %s", known)
}

// readLabels reads "KEY=VALUE", or an array of those that must all match. option is the entry's key.
func readLabels(option string, value json.RawMessage) (map[string]string, error) {
	texts := make([]string, 1)
	err := json.Unmarshal(value, &texts[0])
	if err != nil { // not a string, so try an array
		err = json.Unmarshal(value, &texts)
	}
	if err != nil || len(texts) == 0 {
		return nil, errors.New(`has an invalid label: write "env=prod", or ["env=prod", "role=db"] to require both`)
	}
	labels := map[string]string{}
	for _, text := range texts {
		key, value, err := awa.ParseLabel(text)
		if err != nil {
			return nil, fmt.Errorf("has an invalid label: %w", err)
		}
		if earlier, ok := labels[key]; ok && earlier != value {
			if option == "except_label" {
				return nil, fmt.Errorf("has two values for the label %s in except_label, and no node can have both", key)
			}
			return nil, fmt.Errorf("has two values for the label %s: to select either, write one entry for each", key)
		}
		labels[key] = value
	}
	return labels, nil
}

// readSeverity reads an entry's minimum severity, and reports whether it is critical.
func readSeverity(value json.RawMessage) (criticalOnly bool, err error) {
	var text string
	if err := json.Unmarshal(value, &text); err == nil {
		switch awa.Severity(strings.ToLower(text)) {
		case awa.SeverityCritical:
			return true, nil
		case awa.SeverityWarning:
			return false, nil
		}
	}
	return false, errors.New(`has an invalid severity: use "critical", or "warning" for all problems`)
}

// readDuration parses the value of the option key as a duration, which must be 0 or between least and most.
func readDuration(key string, value json.RawMessage, least, most time.Duration) (time.Duration, error) {
	var text string
	jsonErr := json.Unmarshal(value, &text)
	d, parseErr := words.ParseDuration(text)
	isInRange := least <= d && d <= most
	isAllowed := d == 0 || isInRange
	if jsonErr != nil || parseErr != nil || !isAllowed {
		limits := fmt.Sprintf("up to %dh", int(most.Hours()))
		if least > 0 {
			limits = fmt.Sprintf("from %dm to %dh", int(least.Minutes()), int(most.Hours()))
		}
		return 0, fmt.Errorf("has an invalid %s: use a time %s, such as \"10m\" or \"4h\"", key, limits)
	}
	return d, nil
}
