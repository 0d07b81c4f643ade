package checks

import (
	"regexp"
	"strings"
)

var (
	// fullSearch matches a call of pgrep up to its -f, and the pattern after it. The pattern has no quotes or one pair.
	fullSearch = regexp.MustCompile(`\b(pgrep(?: [^|;&]*?)? (?:-[acil]*f[acil]*|--full)) +` +
		`('[^']+'|"[^"$]+"|[\w/][\w./=:@-]*)(?:$|[\s|;&<>)])`)
	// narrowing matches the options of pgrep that leave out the shell.
	narrowing = regexp.MustCompile(` -(\w*[Ax]|-exact|-ignore-ancestors)`)
	// plainStart matches a pattern whose first character can be put in brackets.
	plainStart = regexp.MustCompile(`^[\w/][^"$\\]*$`)
)

// FindsOwnShell reports whether the pattern of a pgrep -f matches the shell that runs it. If brackets in the pattern
// prevent that, instead is the call of pgrep with them.
func (c Check) FindsOwnShell() (instead string, finds bool) {
	text := strings.Join(c.Args, " ")
	if !shellCall.MatchString(text) {
		return "", false
	}
	for _, m := range fullSearch.FindAllStringSubmatch(text, -1) {
		call, pattern := m[1], strings.Trim(m[2], `'"`)
		search, err := regexp.Compile(pattern)
		if err != nil || pattern == "" || narrowing.MatchString(call) || !search.MatchString(text) {
			continue
		}
		instead = call + ` "[` + pattern[:1] + "]" + pattern[1:] + `" `
		if !plainStart.MatchString(pattern) || search.MatchString(strings.Replace(text, m[0], instead, 1)) {
			return "", true
		}
		return strings.TrimSpace(instead), true
	}
	return "", false
}
