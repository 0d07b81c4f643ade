package delivery

import (
	"cmp"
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

// ownForm says how to write the URL of a service whose address is not accepted as it is.
type ownForm struct {
	name    string
	address string // a regular expression for HOST/PATH?QUERY, without the port
	form    string // ${1} is the address's first group, which must not match a secret
	hint    string // explains the placeholders
}

// ownForms returns the services that can be recognized by their addresses. The first match counts.
func ownForms() []ownForm {
	return []ownForm{
		{"Discord", `^(\w+\.)?discord(app)?\.com/`, "discord://TOKEN@WEBHOOKID",
			"the webhook's address has /webhooks/WEBHOOKID/TOKEN"},
		{"Google Chat", `^chat\.googleapis\.com/`,
			"googlechat://chat.googleapis.com/v1/spaces/SPACE/messages?key=KEY&token=TOKEN",
			"only the part before :// changes"},
		{"IFTTT", `^maker\.ifttt\.com/`, "ifttt://KEY?events=EVENT",
			"KEY follows /key/ or /use/, and EVENT is the event's name"},
		{"Jira Service Management", `^api\.atlassian\.com/jsm/ops/`, "opsgenie://api.atlassian.com" + jiraPath + "KEY",
			"KEY is the key of an API integration"},
		{"Join", `^joinjoaomgcd\.appspot\.com/`, "join://shoutrrr:KEY@join?devices=DEVICE",
			"KEY follows apikey=, and DEVICE follows deviceId="},
		{"Lark or Feishu", `^(open\.larksuite\.com|open\.feishu\.cn)/open-apis/bot/`, "lark://${1}/TOKEN",
			"TOKEN follows /hook/; if the bot checks signatures, add ?secret=SECRET"},
		{"Notifiarr", `^notifiarr\.com/`, "notifiarr://KEY?channel=CHANNEL",
			"KEY is the API key, and CHANNEL is the Discord channel's ID"},
		{"Opsgenie", `^[\w.-]+?(\.eu)?\.opsgenie\.com/`, "opsgenie://api${1}.opsgenie.com/KEY",
			"KEY is the key of an API integration"},
		{"PagerDuty", `^[\w-]+(\.eu)?\.pagerduty\.com/`, "pagerduty://events${1}.pagerduty.com/KEY",
			"KEY is the integration key, which has 32 characters"},
		{"Pushbullet", `^(\w+\.)?pushbullet\.com/`, "pushbullet://TOKEN", "TOKEN is the access token"},
		{"Pushover", `^(api\.)?pushover\.net/`, "pushover://shoutrrr:TOKEN@USERKEY", "TOKEN is the application's API token"},
		{"Slack", `^([\w-]+\.)?slack\.com/`, "slack://TOKEN@CHANNELID",
			"TOKEN is a bot's token; a webhook's https address works as it is"},
		{"Teams", `^(outlook\.office(365)?\.com/webhook|teams\.microsoft\.com)/`, "teams+https://HOST/PATH?QUERY",
			"create a webhook with Workflows, and use its address"},
		{"Telegram", `^(api\.telegram\.org|t\.me)/`, "telegram://TOKEN@telegram?chats=CHAT",
			`TOKEN is the bot's token without "bot", and CHAT is the chat's ID`},
		{"WeCom", `^qyapi\.weixin\.qq\.com/`, "wecom://KEY", "KEY follows key="},

		// These can be on any host.
		{"Gotify", `^gotify\.|^[^?]*/message\?(.*&)?token=`, "gotify://HOST/TOKEN",
			"HOST includes any port and path before /message, and TOKEN is the application's token"},
		{"Matrix", `^matrix\.(to/|[^/]+/\?)|^[^?]*/_matrix/client/`, MatrixPasswordForm,
			"HOST is your homeserver and ROOM has no #"},
		{"Mattermost", `^[^?]*/hooks/[a-z0-9]{26}/?\?`, "mattermost://HOST/hooks/TOKEN",
			"HOST includes any port and path before /hooks"},
		{"Rocket.Chat", `^[^/]+/hooks/\w{17,24}/\w{48}/?\?`, "rocketchat://HOST/ID/TOKEN", "ID and TOKEN follow /hooks/"},
		{"Signal", `^[^?]*/v2/send\?$`, "signal://HOST:PORT/SENDER/RECIPIENT",
			"SENDER and RECIPIENT are phone numbers with +"},
		{"Zulip", `^[^/]+\.zulipchat\.com/|^[^/]+/api/v1/external/`, "zulip://BOT%40DOMAIN:KEY@HOST?stream=STREAM",
			"BOT@DOMAIN is the bot's mail address, KEY is its API key, and STREAM is the channel"},
		{"Bark", `^(api\.day\.app/|bark\.)`, "bark://:KEY@HOST", "KEY is the first part of the path"},
		{"ntfy", `^ntfy\.`, "ntfy://HOST/TOPIC", "TOPIC is the path"},
	}
}

// noService returns the error for a plain web address. It continues a sentence whose subject is the URL.
func (u URL) noService() error {
	if advice := u.ownFormAdvice(); advice != "" {
		return errors.New("names no service: " + advice)
	}
	start := "names no service: start it with generic+" + u.service() + "://"
	ending := querySeparator(u.reveal()) + asJSON
	if strings.Contains(u.reveal(), "/hooks/") { // probably a chat that imitates Slack
		return fmt.Errorf("%s and end it with %s", start, ending)
	}
	return fmt.Errorf("%s to send plain text, and for JSON also end it with %s. For your own Bark, Gotify or ntfy server, "+
		"write bark://:KEY@HOST, gotify://HOST/TOKEN or ntfy://HOST/TOPIC", start, ending)
}

// ownFormAdvice says how to write the URL of the service that a web address belongs to, or returns "" if none is known.
func (u URL) ownFormAdvice() string {
	parsed, err := url.Parse(u.reveal())
	if err != nil {
		return ""
	}
	address := strings.ToLower(parsed.Hostname()) + cmp.Or(parsed.Path, "/") + "?" + parsed.RawQuery
	for _, own := range ownForms() {
		pattern := regexp.MustCompile(own.address)
		match := pattern.FindStringSubmatchIndex(address)
		if match == nil {
			continue
		}
		form := string(pattern.ExpandString(nil, own.form, address, match))
		scheme, _, _ := strings.Cut(form, "://")
		if parsed.Scheme == "http" && services()[scheme].parts&plainHTTP != 0 {
			form += querySeparator(form) + "disabletls=yes"
		}
		return fmt.Sprintf("for %s, write %s (%s)", own.name, form, own.hint)
	}
	return ""
}

// querySeparator returns the character that adds a key to a URL.
func querySeparator(address string) string {
	if strings.Contains(address, "?") {
		return "&"
	}
	return "?"
}
