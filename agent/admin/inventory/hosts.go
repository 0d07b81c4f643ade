package inventory

import (
	"fmt"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// isHosts reports whether the first line, or most lines, are an address and names, as in hosts(5).
func isHosts(text string) bool {
	all, matching := 0, 0
	for _, line := range new(List).lines(text) {
		fields := strings.Fields(line)
		all++
		if len(fields) > 1 && isIP(fields[0]) && awa.CheckHost(fields[1]) == nil && !isPorts(fields[len(fields)-1]) {
			matching++
		}
		if all == 1 && matching == 1 {
			return true
		}
	}
	return 2*matching > all
}

// hostsEntry is a line of a hosts file.
type hostsEntry struct {
	line  int
	addr  string
	names []string // the canonical name, then the aliases
}

// readHosts reads a hosts file. A server gets a name that no other server has, so that a shared alias loses none.
func (l *List) readHosts(text string) {
	l.Format = "a hosts file"
	servers, further := distinctServers(l.hostsEntries(text))
	owners := map[string]int{} // how many servers have a name
	for _, e := range servers {
		for _, key := range e.keys() {
			owners[key]++
		}
	}
	for _, e := range servers {
		name := e.nodeName(owners)
		if _, taken := l.byName[awa.NameKey(name)]; taken {
			further = append(further, e.String())
			continue
		}
		l.add(Server{Name: name, Host: e.addr, Line: e.line}, "")
	}
	if len(further) > 0 {
		l.Ignored = append(l.Ignored, "all but the first address of a name: "+words.Some(further))
	}
	if len(l.Skipped) > 0 {
		l.explainTable(new(List).rowsOf(text))
	}
	l.refuseIfMostlyInvalid()
}

// hostsEntries returns the lines of a hosts file that name other servers.
func (l *List) hostsEntries(text string) (entries []hostsEntry) {
	var local []string
	for at, line := range l.lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		isOnlyName := len(fields) > 0 && !likeAddress.MatchString(line) && !strings.Contains(line, ":")
		switch {
		case isOnlyName && l.leavesOut(Server{Name: line, Line: at}):
		case len(fields) < 2 || !isIP(fields[0]) || hasSecretURL(line):
			l.problem(at, "%q is not an IP address followed by names", words.Clip(line))
		case isSystemName(fields[1]):
		case isLocalOrBlocked(fields[0]):
			local = append(local, l.shownName(at, fields[1]))
		default:
			entries = append(entries, hostsEntry{line: at, addr: fields[0], names: fields[1:]})
		}
	}
	if len(local) > 0 {
		l.Ignored = append(l.Ignored, "names with a loopback or placeholder address: "+words.Some(local))
	}
	return entries
}

// distinctServers returns the first entry of each server, and describes the entries that give one a further address.
func distinctServers(entries []hostsEntry) (servers []hostsEntry, further []string) {
	first := map[string]hostsEntry{} // by name, as the resolver finds it
	for _, e := range entries {
		earlier, known := first[awa.NameKey(e.names[0])]
		if known && e.repeats(earlier) {
			if e.addr != earlier.addr {
				further = append(further, e.String())
			}
			continue
		}
		servers = append(servers, e)
		for _, key := range e.keys() {
			if _, known := first[key]; !known {
				first[key] = e
			}
		}
	}
	return servers, further
}

// repeats reports whether e is the same server as an earlier entry that has e's canonical name.
func (e hostsEntry) repeats(earlier hostsEntry) bool {
	isDualStack := strings.Contains(e.addr, ":") != strings.Contains(earlier.addr, ":")
	if isDualStack || e.addr == earlier.addr {
		return true
	}
	known := earlier.keys()
	hasNewName := slices.ContainsFunc(e.keys(), func(key string) bool {
		_, found := slices.BinarySearch(known, key)
		return !found
	})
	return !hasNewName && strings.EqualFold(e.names[0], earlier.names[0])
}

// nodeName returns the first valid name that only this server has, or otherwise its canonical name. The short form of
// the canonical name comes first if it is an alias, because the server's agent would use it.
func (e hostsEntry) nodeName(owners map[string]int) string {
	names := e.names
	short, _, _ := strings.Cut(names[0], ".")
	if slices.Contains(names[1:], short) {
		names = append([]string{short}, names...)
	}
	for _, name := range names {
		if owners[awa.NameKey(name)] == 1 && awa.CheckName(name) == nil {
			return name
		}
	}
	return e.names[0]
}

// keys returns the normalized names, sorted and each once.
func (e hostsEntry) keys() []string {
	keys := make([]string, len(e.names))
	for i, name := range e.names {
		keys[i] = awa.NameKey(name)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func (e hostsEntry) String() string {
	return fmt.Sprintf("%s in line %d", words.Clip(e.names[0]), e.line)
}

// isSystemName reports whether operating systems put a name into every hosts file.
func isSystemName(name string) bool {
	isIPv6Default := strings.HasPrefix(name, "ip6-") || strings.HasPrefix(name, "ipv6-")
	return isIPv6Default || slices.Contains([]string{"localhost", "localhost.localdomain", "broadcasthost"}, name)
}

// isLocalOrBlocked reports whether an address stands for the server itself, or blocks a name.
func isLocalOrBlocked(addr string) bool {
	return slices.Contains([]string{"127.0.0.1", "127.0.1.1", "::1"}, addr) || awa.CheckReachable(addr) != nil
}
