package inventory

import (
	"errors"
	"regexp"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// hasSecretURL reports whether a text has a URL with a login or a token. Such a text must not be quoted.
func hasSecretURL(text string) bool {
	for _, rest := range strings.Split(text, "://")[1:] {
		if _, _, err := (awa.Website{URL: "http://" + rest}).Target(); errors.Is(err, awa.ErrSecretInURL) {
			return true
		}
	}
	return false
}

// login matches a password before an @, or anything before the @ of a host with a path. An email address has neither.
var login = regexp.MustCompile(`:/?[^/\s,;|][^\s,;|]*@|[^/]@[\w.:-]+/`)

// mayHaveSecret is like hasSecretURL, but also for a URL whose scheme is missing or mistyped. It only decides what is
// quoted, and never whether a line is valid.
func mayHaveSecret(text string) bool {
	_, query, hasQuery := strings.Cut(text, "?")
	return hasSecretURL(text) || (hasQuery && hasSecretURL("://host/?"+query)) || login.MatchString(text)
}

func (l *List) lineMayHaveSecret(line int) bool {
	return line >= 1 && line <= len(l.rawLines) && mayHaveSecret(l.rawLines[line-1])
}

// shownCause returns why a line is invalid, unless the line has a secret: most causes quote a part of it.
func (l *List) shownCause(line int, why string) string {
	if !l.lineMayHaveSecret(line) {
		return why
	}
	return "it is invalid, and has a URL with a login or a token, which the node list must not have"
}

// shownName returns a name from a line as a note can have it. An invalid name can be a part of the line's secret.
func (l *List) shownName(line int, name string) string {
	if awa.CheckName(name) != nil && l.lineMayHaveSecret(line) {
		return "…"
	}
	return words.Clip(name)
}
