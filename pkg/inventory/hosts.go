package inventory

import (
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// isHosts reports whether the first line is an address and names, as in hosts(5).
func isHosts(text string) bool {
	for _, line := range new(List).lines(text) {
		words := strings.Fields(line)
		return len(words) > 1 && isIP(words[0]) && awa.CheckName(words[1]) == nil && !isPorts(words[len(words)-1])
	}
	return false
}

func (l *List) readHosts(text string) {
	l.Format = "a hosts file"
	for at, line := range l.lines(text) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) < 2 || !isIP(words[0]) {
			l.problem(at, "%q is not an IP address followed by names", awa.Clip(line))
			continue
		}
		name := words[1]
		if short, _, _ := strings.Cut(name, "."); slices.Contains(words[2:], short) {
			name = short // the name that its agent would use
		}
		// If a name has several addresses, the first wins, as in the resolver.
		if _, known := l.byName[awa.NameKey(name)]; !known && !isBuiltIn(words[0], name) {
			l.add(Server{Name: name, Host: words[0], Line: at}, "")
		}
	}
}

// isBuiltIn reports whether an entry is a system default, such as localhost, or blocks a name.
func isBuiltIn(addr, name string) bool {
	return slices.Contains([]string{"127.0.0.1", "127.0.1.1", "::1"}, addr) || awa.CheckReachable(addr) != nil ||
		name == "localhost" || strings.HasPrefix(name, "ip6-") || strings.HasPrefix(name, "ipv6-")
}
