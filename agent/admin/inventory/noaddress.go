package inventory

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// A row has no address if the list has only its name. It may be a server that the name server knows, or a patch panel or
// a template that never answers. Only the user can tell, so Options.SkipNoAddress decides.

var (
	// noAddressWord matches what exports write instead of an address.
	noAddressWord = regexp.MustCompile(`(?i)^[<(]?(none|null|nil|n/?a|unknown|unassigned|dhcp|tbd|\?+|0\.0\.0\.0)?[>)]?$`)
	// fourNumbers matches an IPv4 address, which may be mistyped. Three numbers can be the name of a wall jack.
	fourNumbers = regexp.MustCompile(`\d+\.\d+\.\d+\.\d+`)
)

// lacksAddress reports whether the row of s has a name and no address.
func (s Server) lacksAddress() bool {
	host, _, _ := awa.ParseAddr(s.Name, 0)
	isNamedByAddress := isIP(host) || fourNumbers.MatchString(s.Name) || slices.ContainsFunc(strings.Fields(s.Name), isAddress)
	hasAddress := !noAddressWord.MatchString(s.Host) || slices.ContainsFunc(s.Hosts, isIP)
	return s.Name != "" && !strings.Contains(s.Name, "://") && !isNamedByAddress && !hasAddress
}

// leavesOut records whether the row of s has an address, and reports whether it is left out for lack of one.
func (l *List) leavesOut(s Server) bool {
	if !s.lacksAddress() {
		l.hasAddresses = true
		return false
	}
	l.namesOnly = append(l.namesOnly, l.shownName(s.Line, s.Name))
	if !l.options.SkipNoAddress {
		return false
	}
	s.Name = strings.Join(strings.Fields(s.Name), "-")
	s.Host = ""
	if named, _ := s.normalized(""); awa.CheckName(named.Name) == nil { // otherwise no node can have the name
		l.NoAddress = append(l.NoAddress, named)
	}
	return true
}

// excuseFullNames stops counting the full names among the rows without an address, unless they are left out.
func (l *List) excuseFullNames() {
	if !l.options.SkipNoAddress {
		l.namesOnly = slices.DeleteFunc(l.namesOnly, func(name string) bool { return strings.Contains(name, ".") })
	}
}

// canSkipNoAddress reports whether Options.SkipNoAddress would leave out some rows, but not all.
func (l *List) canSkipNoAddress() bool {
	return !l.options.SkipNoAddress && len(l.namesOnly) > 0 && l.hasAddresses
}

// reportNoAddress counts the rows without an address for the preview.
func (l *List) reportNoAddress() {
	rows := words.Count(len(l.namesOnly), "row") + " without an address"
	names := words.Some(l.namesOnly)
	switch {
	case l.canSkipNoAddress():
		l.Notes = append(l.Notes, fmt.Sprintf("found %s: %s. To leave out such rows instead of looking up their names, "+
			"add --skip-no-address", rows, names))
	case l.options.SkipNoAddress && len(l.namesOnly) > 0:
		l.Ignored = append(l.Ignored, rows+": "+names)
	}
}

// keepGroupsOfNoAddress adds the rows that were left out to l.Unaddressed, so that agents still get their groups.
func (l *List) keepGroupsOfNoAddress() {
	at := map[string]int{} // index in l.Unaddressed
	for _, s := range l.NoAddress {
		key := awa.NameKey(s.Name)
		if _, isServer := l.byName[key]; isServer {
			continue
		}
		if i, isRepeated := at[key]; isRepeated {
			l.Unaddressed[i].Absorb(s)
			continue
		}
		at[key] = len(l.Unaddressed)
		l.Unaddressed = append(l.Unaddressed, s)
	}
}
