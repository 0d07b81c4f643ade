package delivery

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// URL is an address that contains secrets. Printing it shows only its service and host. The text is behind a
// pointer, which fmt prints as a number, so it also stays hidden in unexported fields. The zero URL means no
// address.
type URL struct {
	secret  *string
	unsplit *string // the address that Each took this one from, or nil

	login *login // shared by all copies, and by the results of Each
}

// ParseURL parses an address. Errors never quote it.
func ParseURL(text string) (URL, error) {
	text = strings.TrimSpace(text)
	u := URL{secret: &text, login: new(login)}
	parsed, err := url.Parse(text)
	unreadable := err != nil && strings.Contains(text, "@")
	switch {
	case !strings.Contains(text, "://"):
		return URL{}, errors.New("is not a URL")
	case unreadable, err == nil && u.hasCutPassword(parsed):
		return URL{}, errors.New("is not a URL: in its user name and password, write # as %23, / as %2F, ? as %3F, " +
			"% as %25, @ as %40 and a space as %20 to get a valid one")
	case err != nil || parsed.Scheme == "":
		return URL{}, errors.New("is not a URL")
	}
	return u, nil
}

// hasCutPassword reports whether a #, / or ? in the password has ended the host early. Such a URL can be valid, as
// ntfy://me:12#34@host/topic is, but would show and send a part of the password to the wrong place.
func (u URL) hasCutPassword(parsed *url.URL) bool {
	_, hasPassword := parsed.User.Password()
	if !hasPassword && !strings.Contains(parsed.Host, ":") {
		return false
	}
	path := parsed.EscapedPath()
	webhooks := []string{"http", "https", "generic", "mattermost", "rocketchat", "teams"}
	pathTakesAt := slices.Contains(webhooks, u.service())
	looksLikeServer := strings.ContainsAny(parsed.Host, ".[") || parsed.Hostname() == "localhost"
	if looksLikeServer && path != "" {
		return !pathTakesAt && hostAfterAt.MatchString(path)
	}
	if pathTakesAt {
		path, _, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	}
	firstKey, _, hasValue := strings.Cut(parsed.RawQuery, "=")
	firstKey, _, _ = strings.Cut(firstKey, "&")
	cutAtHash := !hasValue && strings.Contains(parsed.EscapedFragment(), "@")
	return hostAfterAt.MatchString(path) || hostAfterAt.MatchString(firstKey) || cutAtHash
}

// hostAfterAt matches an @ that doesn't start a path segment or a key, as those of chat users and headers do.
var hostAfterAt = regexp.MustCompile(`[^/]@|^/@`)

// parseQuery is like parsed.Query, but keeps the values that have a semicolon.
func parseQuery(parsed *url.URL, ignored *ignoredParts) url.Values {
	return readablePairs(strings.ReplaceAll(parsed.RawQuery, ";", "%3B"), ignored)
}

// readablePairs returns a query without the pairs that have a semicolon or a stray %.
func readablePairs(rawQuery string, ignored *ignoredParts) url.Values {
	for pair := range strings.SplitSeq(rawQuery, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if strings.Contains(pair, ";") {
			ignored.addPair(key, value, "write ; as %3B, and separate recipients with commas")
		} else if _, err := url.QueryUnescape(pair); err != nil {
			ignored.addPair(key, value, "write % as %25")
		}
	}
	query, _ := url.ParseQuery(rawQuery) // its error is about the pairs above
	return query
}

// reveal returns the address with its secrets.
func (u URL) reveal() string {
	if u.secret == nil {
		return ""
	}
	return *u.secret
}

// IsZero reports whether there is no address.
func (u URL) IsZero() bool { return u.secret == nil }

// ID returns a hash of the address. It is the same on all agents and does not reveal the address.
func (u URL) ID() string {
	sum := sha256.Sum256([]byte("are-we-alive notify " + u.reveal()))
	return hex.EncodeToString(sum[:16])
}

// ScriptID returns the id of an on_event script as a channel, which is like that of a URL. Scripts with different paths
// are different channels.
func ScriptID(path string) string { return URL{secret: &path}.ID() }

// scheme returns the scheme in lower case.
func (u URL) scheme() string {
	scheme, _, _ := strings.Cut(u.reveal(), "://")
	return strings.ToLower(scheme)
}

// service returns the scheme up to any "+": "generic" for generic+https.
func (u URL) service() string {
	name, _, _ := strings.Cut(u.scheme(), "+")
	return name
}

// Scheme returns the name of the service as String has it, such as "slack" or "smtp".
func (u URL) Scheme() string { return u.service() }

// HasIncidents reports whether the service opens an incident for each problem. See Text.Incident.
func (u URL) HasIncidents() bool { return u.service() == "opsgenie" || u.service() == "pagerduty" }

// CheckHTTP returns an error unless u is zero or an http or https URL.
func (u URL) CheckHTTP() error {
	if u.IsZero() {
		return nil
	}
	parsed, err := url.Parse(u.reveal())
	isHTTP := u.service() == "http" || u.service() == "https"
	if err != nil || parsed.Host == "" || !isHTTP {
		return errors.New("must be a URL that starts with https:// or http://")
	}
	return nil
}

// hasHost are the services whose URL host is a server name. For other services it is a secret.
var hasHost = []string{"http", "https", "generic", "gotify", "matrix", "mattermost", "ntfy", "rocketchat", "signal", "smtp"}

// lists has, by service, the query keys that can name several recipients.
var lists = map[string][]string{"ifttt": {"events"}, "matrix": {"rooms", "room"}, "telegram": {"chats", "channels"}}

// Each splits u into one URL per recipient. Otherwise a recipient that the service rejects would make the others get the
// same message at every retry.
func (u URL) Each() []URL {
	if u.service() == "smtp" {
		return u.eachRecipient()
	}
	return u.split(lists[u.service()])
}

// split returns one URL for each item in the lists of these query keys. Their texts must not change, because ledgers are
// stored under their IDs.
func (u URL) split(keys []string) (all []URL) {
	parsed, err := url.Parse(u.reveal())
	if err != nil {
		return []URL{u}
	}
	query := parseQuery(parsed, new(ignoredParts))
	rest := maps.Clone(query)
	maps.DeleteFunc(rest, func(key string, _ []string) bool { return slices.Contains(keys, strings.ToLower(key)) })
	for _, key := range slices.Sorted(maps.Keys(query)) {
		if rest.Has(key) {
			continue
		}
		for _, recipient := range items(query[key], ",") {
			one := maps.Clone(rest)
			one.Set(key, recipient)
			parsed.RawQuery = one.Encode()
			text := parsed.String()
			all = append(all, URL{secret: &text, unsplit: u.secret, login: u.login})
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
	if parsed, err := url.Parse(u.reveal()); err == nil && slices.Contains(hasHost, u.service()) {
		return awa.CleanText(u.service() + "://" + parsed.Host + "/…")
	}
	return awa.CleanText(u.service() + "://…")
}

// MarshalText implements encoding.TextMarshaler like String.
func (u URL) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler, see ParseURL. An empty text is the zero URL.
func (u *URL) UnmarshalText(text []byte) (err error) {
	*u = URL{}
	if len(text) > 0 {
		*u, err = ParseURL(string(text))
	}
	return err
}
