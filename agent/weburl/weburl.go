// Package weburl writes the names of websites in their xn-- form, as browsers do. It is apart from package awa, so that
// check_awa does without the Unicode tables. It leaves the refusal of invalid names to awa.Website.Target.
package weburl

import (
	"net"
	"net/url"
	"strings"
	"unicode"

	"golang.org/x/net/idna"

	"are-we-alive/pkg/awa"
)

// Normalize returns site as the node list stores it: with the host names in URL and Connect in ASCII. All else stays as
// it was typed.
func Normalize(site awa.Website) awa.Website {
	site.Connect = ASCIIHost(site.Connect)
	u, err := url.Parse(site.URL)
	if err != nil || u.User != nil || ASCIIHost(u.Host) == u.Host {
		return site
	}
	scheme, rest, _ := strings.Cut(site.URL, "//")
	site.URL = scheme + "//" + ASCIIHost(u.Host)
	if end := strings.IndexAny(rest, "/?#"); end >= 0 {
		site.URL += rest[end:]
	}
	return site
}

// ASCIIHost returns a HOST or HOST:PORT in ASCII. It returns it unchanged if it is in ASCII already, or is not valid.
func ASCIIHost(addr string) string {
	if !strings.ContainsFunc(addr, func(r rune) bool { return r > unicode.MaxASCII }) {
		return addr
	}
	name, port, hasPort := strings.Cut(addr, ":")
	// Unlike idna.Lookup, browsers accept underscores, and hyphens anywhere.
	profile := idna.New(idna.MapForLookup(), idna.BidiRule(), idna.StrictDomainName(false), idna.CheckHyphens(false))
	ascii, err := profile.ToASCII(name)
	switch {
	case err != nil, awa.CheckHost(ascii) != nil: // some characters become a slash or a colon
		return addr
	case hasPort:
		return net.JoinHostPort(ascii, port)
	}
	return ascii
}
