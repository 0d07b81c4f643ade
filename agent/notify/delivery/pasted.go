package delivery

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// The addresses of webhooks as their services show them, without the query.
var (
	slackWebhook   = regexp.MustCompile(`^hooks\.slack\.com/services/(\w+)/(\w+)/(\w+)/?$`)
	slackOther     = regexp.MustCompile(`^hooks\.slack(-gov)?\.com/`)
	discordWebhook = regexp.MustCompile(`^(?:\w+\.)?discord(?:app)?\.com/api(?:/v\d+)?/webhooks/(\d+)/([\w-]+)/?$`)
	teamsWebhook   = regexp.MustCompile(`^[^/]+\.(logic\.azure\.(com|us)|api\.powerplatform\.com|webhook\.office\.com)/` +
		`|/triggers/manual/paths/invoke$`) // Microsoft's national clouds have other hosts
	// jsonWebhook matches the webhook URLs of Google Chat, Mattermost and Rocket.Chat.
	jsonWebhook = regexp.MustCompile(`//chat\.googleapis\.com/|/hooks/`)
)

// asJSON is the query with which a generic URL sends what most chats expect.
const asJSON = "template=json&messagekey=text"

// WithService returns a pasted webhook of Slack, Discord or Teams in that service's form, so that both spellings are one
// channel. It returns any other URL unchanged.
func (u URL) WithService() URL {
	parsed, err := url.Parse(u.reveal())
	if err != nil || parsed.Scheme != "https" {
		return u
	}
	place := strings.TrimSuffix(strings.ToLower(parsed.Host), ":443") + parsed.Path
	query := strings.TrimSuffix("?"+parsed.RawQuery, "?")
	as := func(text string) URL { return URL{secret: &text, login: u.login} }
	if slackWebhook.MatchString(place) {
		slack := as(slackWebhook.ReplaceAllString(place, "slack://hook:$1-$2-$3@webhook") + query)
		if slack.Check() == nil { // the library knows only some lengths of token
			return slack
		}
	}
	switch {
	case slackOther.MatchString(place):
		parsed.RawQuery = strings.TrimPrefix(parsed.RawQuery+"&"+asJSON, "&")
		return as("generic+" + parsed.String())
	case discordWebhook.MatchString(place):
		return as(discordWebhook.ReplaceAllString(place, "discord://$2@$1") + query)
	case teamsWebhook.MatchString(place):
		return as("teams+" + u.reveal())
	}
	return u
}

// noService returns the error for a plain web address. It continues a sentence whose subject is the URL.
func (u URL) noService() error {
	ending := "?" + asJSON
	if strings.Contains(u.reveal(), "?") {
		ending = "&" + asJSON
	}
	switch {
	case strings.HasPrefix(u.reveal(), "https://ntfy."):
		return errors.New("names no service: write ntfy:// in place of https://")
	case jsonWebhook.MatchString(u.reveal()):
		return fmt.Errorf("names no service: start it with generic+%s:// and end it with %s", u.service(), ending)
	}
	return fmt.Errorf("names no service: start it with generic+%s:// to send plain text, and for JSON also end it with %s",
		u.service(), ending)
}
