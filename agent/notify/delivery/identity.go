package delivery

import (
	"net/url"
	"slices"
)

// shortIDLength is how much of a channel's id people see.
const shortIDLength = 8

// hasIssuedToken are the services whose URL always has a long random token that the readers of a message don't know.
var hasIssuedToken = []string{"discord", "googlechat", "gotify", "mattermost", "opsgenie", "pagerduty", "pushover",
	"rocketchat", "slack", "teams", "telegram"}

// ShowsID reports whether a test message names the id of u. An id is an unsalted hash, so its reader could test guesses of
// a password that a person has chosen.
func (u URL) ShowsID() bool {
	if u.service() == "ntfy" { // its readers know the topic
		parsed, err := url.Parse(u.reveal())
		return err == nil && parsed.User == nil && parsed.RawQuery == ""
	}
	return slices.Contains(hasIssuedToken, u.service())
}

// TestText returns a Text that tests delivery to u.
func (u URL) TestText(agent string) Text {
	t := Test(agent)
	if u.ShowsID() {
		t.Body += "\nIts id in awa-agent notify list is " + u.ID()[:shortIDLength] + "."
	}
	return t
}

// ServiceHost returns the host of the service, also if a proxy leads there. It is "" if u is invalid.
func (u URL) ServiceHost() string {
	if service := u.endpoint(); service != nil {
		return service.Hostname()
	}
	return ""
}
