package inventory

import (
	"errors"
	"strings"

	"are-we-alive/pkg/awa"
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

// shownCause returns why a line is invalid, unless the line has a secret: most causes quote a part of it.
func (l *List) shownCause(line int, why string) string {
	if line < 1 || line > len(l.rawLines) || !hasSecretURL(l.rawLines[line-1]) {
		return why
	}
	return "it is invalid, and has a URL with a login or a token, which the node list must not have"
}
