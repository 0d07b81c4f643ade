package delivery

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
)

// IgnoredPart is a part of a URL that has no effect. It contains no secrets.
type IgnoredPart struct {
	Name   string // such as "the password"
	Remedy string // such as "remove it"
}

// Ignored returns the parts that have no effect in a URL that passes Check. For a result of Each, it returns those of
// the URL as it was written.
func (u URL) Ignored() []IgnoredPart {
	var ignored ignoredParts
	written := URL{secret: cmp.Or(u.unsplit, u.secret)}
	if written.check(&ignored) != nil {
		return nil
	}
	return ignored
}

// ignoredParts collects the parts without effect while a URL is read.
type ignoredParts []IgnoredPart

const removeIt = "remove it"

func (p *ignoredParts) add(name, remedy string) {
	if part := (IgnoredPart{Name: name, Remedy: remedy}); !slices.Contains(*p, part) {
		*p = append(*p, part)
	}
}

func (p *ignoredParts) addFragment() {
	p.add("the part after #", "write # as %23, or remove that part")
}

// addKey adds a key that the service knows.
func (p *ignoredParts) addKey(key, remedy string) { p.add("the key "+key, remedy) }

// keyName matches the keys that are safe to show, if they have a value. Any other key could be a token.
var keyName = regexp.MustCompile(`^[@$]?[A-Za-z_-]{1,24}[0-9]?$`)

// addPair adds a key as it was written, which can be any text.
func (p *ignoredParts) addPair(key, value, remedy string) {
	if value == "" || !keyName.MatchString(key) {
		p.add("a part of the query", remedy)
		return
	}
	p.addKey(key, remedy)
}

// first returns the first value of a key that takes only one, or "" if it has none. It adds any other value.
func (p *ignoredParts) first(key string, values []string) string {
	if len(values) == 0 {
		return ""
	}
	if slices.ContainsFunc(values, func(value string) bool { return value != values[0] }) {
		p.add("the second value of "+key, "keep one value")
	}
	return values[0]
}

// explain adds the first ignored part to an error, because that part often has what the URL lacks.
func (p *ignoredParts) explain(err error) error {
	if len(*p) == 0 {
		return err
	}
	part := (*p)[0]
	return fmt.Errorf("%w (%s is ignored: %s)", err, part.Name, part.Remedy)
}
