package delivery

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Anyone who knows the address of a pager's or a chat's mail gateway can send to it, so the address is a key.

// gatewayDomains are the domains, with their subdomains, in which every address is a key.
var gatewayDomains = []string{"hc-ping.com", "ntfy.sh", "opsgenie.net", "pagerduty.com", "pomail.net", "signl4.com",
	"slack.com", "teams.ms", "victorops.com", "zapiermail.com"}

var (
	// addressWord matches a UUID, or else a word of an address.
	addressWord = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:alnum:]]+`)
	// addressRun matches the pieces of a word. "JohnSmith84" has three, and a random word many more.
	addressRun = regexp.MustCompile(`[0-9]+|[A-Z]+[a-z]*|[a-z]+`)
)

// maskAddress returns a mail address without what may be a key: "u7…@pomail.net". Most people's addresses stay whole.
func maskAddress(address string) string {
	const mostShown = 8
	name, domain, hasDomain := strings.Cut(address, "@")
	switch start, end := findKey(name); {
	case isGateway(domain):
		name = fmt.Sprintf("%.2s…", name)
	case start > 0:
		name = name[:start] + "…"
	case start == 0: // it may be a person's name after all, which half of it tells from others
		name = name[:min(end/2, mostShown)] + "…"
	}
	if !hasDomain {
		return name
	}
	return name + "@" + addressWord.ReplaceAllStringFunc(domain, func(word string) string {
		if looksRandom(word) {
			return "…"
		}
		return word
	})
}

func isGateway(domain string) bool {
	isWithin := func(gateway string) bool { return strings.HasSuffix("."+strings.ToLower(domain), "."+gateway) }
	return slices.ContainsFunc(gatewayDomains, isWithin)
}

// findKey returns the place of the first word that may be a key in the part of an address before the @, or -1, -1.
func findKey(name string) (start, end int) {
	const longerThanNames = 20
	for _, at := range addressWord.FindAllStringIndex(name, -1) {
		if word := name[at[0]:at[1]]; len(word) >= longerThanNames || looksRandom(word) {
			return at[0], at[1]
		}
	}
	return -1, -1
}

// looksRandom reports whether a word mixes letters and digits more than a name such as "team1ops" does.
func looksRandom(word string) bool {
	runs := len(addressRun.FindAllString(word, -1))
	return (len(word) >= 8 && runs >= 4) || (len(word) >= 16 && runs >= 3)
}
