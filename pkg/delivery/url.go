package delivery

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"are-we-alive/pkg/awa"
)

// URL is an address that contains secrets. Printing it shows only its service and host. The text is behind a
// pointer, which fmt prints as a number, so it also stays hidden in unexported fields. The zero URL means no
// address.
type URL struct{ secret *string }

// ParseURL parses an address. Errors never quote it.
func ParseURL(text string) (URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || u.Scheme == "" || !strings.Contains(text, "://") {
		return URL{}, errors.New("is not a URL")
	}
	text = strings.TrimSpace(text)
	return URL{&text}, nil
}

// open returns the address with its secrets.
func (u URL) open() string {
	if u.secret == nil {
		return ""
	}
	return *u.secret
}

// IsZero reports whether there is no address.
func (u URL) IsZero() bool { return u.secret == nil }

// ID returns a hash of the address. It is the same on all agents and does not reveal the address.
func (u URL) ID() string {
	sum := sha256.Sum256([]byte("are-we-alive notify " + u.open()))
	return hex.EncodeToString(sum[:16])
}

// ScriptID returns the id of an on_event script as a channel, which is like that of a URL. Scripts with different paths
// are different channels.
func ScriptID(path string) string { return URL{&path}.ID() }

// service returns the scheme up to any "+": "generic" for generic+https.
func (u URL) service() string {
	scheme, _, _ := strings.Cut(u.open(), "://")
	scheme, _, _ = strings.Cut(scheme, "+")
	return strings.ToLower(scheme)
}

// HasIncidents reports whether the service opens an incident for each problem. See Text.Incident.
func (u URL) HasIncidents() bool { return u.service() == "opsgenie" || u.service() == "pagerduty" }

// CheckHTTP returns an error unless u is zero or an http or https URL.
func (u URL) CheckHTTP() error {
	if parsed, err := url.Parse(u.open()); !u.IsZero() && (err != nil || parsed.Host == "" || u.service() != "http" &&
		u.service() != "https") {
		return errors.New("must be a URL that starts with https:// or http://")
	}
	return nil
}

// hasHost are the services whose URL host is a server name. For other services it is a secret.
var hasHost = []string{"http", "https", "generic", "gotify", "matrix", "mattermost", "ntfy", "rocketchat", "signal", "smtp"}

// lists has, by service, the query keys that can name several recipients.
var lists = map[string][]string{"ifttt": {"events"}, "matrix": {"rooms", "room"}, "smtp": {"toaddresses", "to"},
	"telegram": {"chats", "channels"}}

// Each splits u into one URL per recipient. The library stops at the first recipient that the service rejects, so
// the others would get no message, or the same message at every retry.
func (u URL) Each() (all []URL) {
	parsed, err := url.Parse(u.open())
	if err != nil {
		return []URL{u}
	}
	query := parsed.Query()
	for key, values := range query {
		if !slices.Contains(lists[u.service()], strings.ToLower(key)) {
			continue
		}
		for one := range strings.SplitSeq(values[0], ",") {
			if one = strings.TrimSpace(one); one != "" {
				query.Set(key, one)
				parsed.RawQuery = query.Encode()
				text := parsed.String()
				all = append(all, URL{&text})
			}
		}
	}
	if len(all) < 2 {
		return []URL{u}
	}
	return all
}

// String returns the service, and the host unless it is secret: "ntfy://ntfy.sh/…".
func (u URL) String() string {
	if u.IsZero() {
		return ""
	}
	if parsed, err := url.Parse(u.open()); err == nil && slices.Contains(hasHost, u.service()) {
		return awa.CleanText(u.service() + "://" + parsed.Host + "/…")
	}
	return awa.CleanText(u.service() + "://…")
}

// MarshalText implements encoding.TextMarshaler like String.
func (u URL) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler, see ParseURL. An empty text is the zero URL.
func (u *URL) UnmarshalText(text []byte) (err error) {
	if *u = (URL{}); len(text) > 0 {
		*u, err = ParseURL(string(text))
	}
	return err
}

// anyURL matches URLs in a library's error text.
var anyURL = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://[^\s"']*`)

// hide removes secrets from text: every URL, and each part of u that could be a key. Parts shorter than 4
// characters are removed only if they are the password.
func (u URL) hide(text string) string {
	text = anyURL.ReplaceAllString(text, "…")
	parsed, err := url.Parse(u.open())
	if err != nil {
		return "…"
	}
	secrets, host := []string{}, ""
	if password, ok := parsed.User.Password(); ok {
		secrets = append(secrets, password, url.QueryEscape(password))
	}
	if slices.Contains(hasHost, u.service()) {
		host, parsed.Host = parsed.Hostname(), ""
	}
	between := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	user, _ := url.PathUnescape(parsed.User.String())
	texts := []string{user, parsed.Host, parsed.Path}
	for _, values := range parsed.Query() {
		texts = append(texts, values...)
	}
	for _, part := range strings.FieldsFunc(strings.Join(texts, "/"), between) {
		if len(part) >= 4 && !strings.Contains(host, part) {
			secrets = append(secrets, part)
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	for _, s := range secrets {
		if s != "" {
			text = strings.ReplaceAll(text, s, "…")
		}
	}
	return text
}
