package delivery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// service describes an HTTP service.
type service struct {
	// form is the usual URL, for errors.
	form string
	// parts are the optional parts of a URL that the service uses. The others are refused.
	parts parts
	build builder
}

// builder returns the requests that deliver a message, one for each recipient. It doesn't use the network. An error says
// what is wrong with the URL, without secrets.
type builder func(message) ([]request, error)

// parts is a set of optional parts of a URL.
type parts int

const (
	withUser parts = 1 << iota
	withPassword
	withPort
	withPath
	withFragment
	plainHTTP // the key disabletls

	withLogin  = withUser | withPassword
	selfHosted = withPort | plainHTTP
)

// services returns the HTTP services by scheme.
func services() map[string]service {
	googleChat := service{"chat.googleapis.com/v1/spaces/SPACE/messages?key=KEY&token=TOKEN", withPort | withPath,
		sendGoogleChat}
	return map[string]service{
		"bark":       {":KEY@HOST", selfHosted | withLogin | withPath, configured(sendBark)},
		"discord":    {"TOKEN@WEBHOOKID", withUser | withPath, configured(sendDiscord)},
		"generic":    {"HOST/PATH", selfHosted | withLogin | withPath, sendGeneric},
		"googlechat": googleChat,
		"gotify":     {"HOST/TOKEN", selfHosted | withPath, configured(sendGotify, "extras")},
		"hangouts":   googleChat,
		"ifttt":      {"KEY?events=EVENT", 0, configured(sendIFTTT)},
		"join":       {"shoutrrr:KEY@join?devices=DEVICE", withLogin, configured(sendJoin)},
		"lark":       {"open.larksuite.com/TOKEN", withPath, configured(sendLark)},
		"matrix":     {":TOKEN@HOST?rooms=ROOM", selfHosted | withLogin, configured(sendMatrix)},
		"mattermost": {"HOST/TOKEN", selfHosted | withUser | withPath, configured(sendMattermost)},
		"notifiarr":  {"KEY?channel=CHANNEL", 0, configured(sendNotifiarr)},
		"ntfy":       {"HOST/TOPIC", selfHosted | withLogin | withPath, configured(sendNtfy)},
		"opsgenie":   {"api.opsgenie.com/KEY", withPort | withPath, configured(sendOpsgenie)},
		"pagerduty":  {"events.pagerduty.com/KEY", withPort | withPath, sendPagerDuty},
		"pushbullet": {"TOKEN/DEVICE", withPath | withFragment, configured(sendPushbullet)},
		"pushover":   {"shoutrrr:TOKEN@USERKEY", withLogin, configured(sendPushover, "retry", "expire")},
		"rocketchat": {"HOST/ID/TOKEN/CHANNEL", selfHosted | withUser | withPath | withFragment, configured(sendRocketChat)},
		"signal":     {"HOST:PORT/SENDER/RECIPIENT", selfHosted | withLogin | withPath, configured(sendSignal)},
		"slack":      {"hook:TEAM-BOT-TOKEN@webhook", withLogin | withPath, configured(sendSlack)},
		"teams":      {"HOST/PATH?QUERY", withUser | withPort | withPath, sendTeams},
		"telegram":   {"TOKEN@telegram?chats=CHAT", withLogin, configured(sendTelegram)},
		"wecom":      {"KEY", 0, configured(sendWeCom)},
		"zulip":      {"BOT%40DOMAIN:KEY@HOST?stream=STREAM", selfHosted | withLogin, configured(sendZulip)},
	}
}

// maxPrefix limits the title= of a URL, in bytes, so that it leaves room for the headline.
const maxPrefix = 100

// message is a Text on its way to a URL.
type message struct {
	Text

	secret URL
	url    *url.URL
	query  url.Values // without title and disabletls, which mean the same for all services
	scheme string     // https or http
}

// requests returns the requests that deliver a text. The error continues a sentence whose subject is the URL.
func (u URL) requests(text Text) ([]request, error) {
	name := u.service()
	s, known := services()[name]
	if !known {
		return nil, u.unknownService()
	}
	m := message{Text: text, secret: u, scheme: "https"}
	requests, err := m.requests(s)
	if err != nil {
		return nil, fmt.Errorf("is not a URL for %s: %w. The usual form is %s://%s", name, err, name, s.form)
	}
	return requests, nil
}

func (u URL) unknownService() error {
	if u.service() == "http" || u.service() == "https" {
		return fmt.Errorf("names no service: for a webhook, start it with generic+%s://, or for Teams with teams+https://",
			u.service())
	}
	all := append(slices.Collect(maps.Keys(services())), "smtp")
	all = slices.DeleteFunc(all, func(name string) bool { return name == "hangouts" })
	slices.Sort(all)
	return fmt.Errorf("names the unknown service %q: use %s", awa.Clip(awa.CleanText(u.service())), awa.Series(all, "or"))
}

// requests reads the URL into m, and has the service build its requests.
func (m message) requests(s service) ([]request, error) {
	var err error
	if m.url, err = url.Parse(m.secret.open()); err != nil {
		return nil, errors.New("it can't be read")
	}
	if m.query, err = parseQuery(m.url); err != nil {
		return nil, err
	}
	if err := m.readScheme(); err != nil {
		return nil, err
	}
	if err := m.checkParts(s.parts); err != nil {
		return nil, err
	}
	if err := m.readCommonKeys(s.parts); err != nil {
		return nil, err
	}
	requests, err := s.build(m)
	if err != nil {
		return nil, err
	}
	for _, r := range requests {
		if _, err := r.build(context.Background()); err != nil {
			return nil, err
		}
	}
	return requests, nil
}

// readScheme reads the part after the "+" of a scheme, which says that the rest is a webhook's own address.
func (m *message) readScheme() error {
	switch m.url.Scheme {
	case m.secret.service(), "generic+https", "teams+https":
	case "generic+http":
		m.scheme = "http"
	case "notifiarr+https":
		key, found := strings.CutPrefix(m.url.Path, "/api/v1/notification/passthrough/")
		if !found || m.url.Host != "notifiarr.com" {
			return errors.New("it is not a passthrough address of notifiarr.com")
		}
		m.url.Host = strings.TrimSuffix(key, "/")
		m.url.Path = ""
	default:
		return fmt.Errorf("the scheme %s is not supported", awa.Clip(m.url.Scheme))
	}
	return nil
}

// checkParts refuses the parts of the URL that would have no effect.
func (m message) checkParts(used parts) error {
	password, _ := m.url.User.Password()
	port, err := strconv.ParseUint(m.url.Port(), 10, 16)
	hasPort := m.url.Port() != ""
	wrongPort := err != nil || port == 0
	switch {
	case m.url.Fragment != "" && used&withFragment == 0:
		return errors.New("the part after # would be ignored: write # as %23, or remove that part")
	case password != "" && used&withPassword == 0:
		return errors.New("the password would be ignored: remove it")
	case m.url.User.Username() != "" && used&withUser == 0:
		return errors.New("the user name would be ignored: remove it")
	case hasPort && used&withPort == 0:
		return errors.New("the port would be ignored: remove it")
	case hasPort && wrongPort:
		return errors.New("the port must be from 1 to 65535")
	case len(m.segments()) > 0 && used&withPath == 0:
		return errors.New("the path would be ignored: remove it")
	}
	return nil
}

// readCommonKeys applies title and disabletls, and removes them from the query.
func (m *message) readCommonKeys(used parts) error {
	prefix, err := m.take("title")
	if err != nil {
		return err
	}
	if prefix != "" {
		prefix = words.Shorten(awa.CleanText(prefix), maxPrefix)
		m.Title = words.Shorten(prefix+": "+m.Title, MaxTitle)
	}
	value, err := m.take("disabletls")
	if err != nil || value == "" {
		return err
	}
	plain, ok := parseYes(value)
	if !ok {
		return errors.New("disabletls must be yes or no")
	}
	hasScheme := strings.Contains(m.url.Scheme, "+")
	switch {
	case plain && used&plainHTTP == 0:
		return errors.New("the service needs TLS: remove disabletls")
	case plain && !hasScheme:
		m.scheme = "http"
	}
	return nil
}

// take removes a key from the query and returns its value. Case doesn't matter, except for a generic webhook, which
// gets the other spellings as its own keys.
func (m message) take(key string) (string, error) {
	var values []string
	for name := range m.query {
		otherSpelling := strings.EqualFold(name, key) && m.secret.service() != "generic"
		if name == key || otherSpelling {
			values = append(values, m.query[name]...)
			delete(m.query, name)
		}
	}
	if len(slices.Compact(values)) > 1 {
		return "", repeatedKey(key)
	}
	if len(values) == 0 {
		return "", nil
	}
	return values[0], nil
}

// segments returns the parts of the URL's path.
func (m message) segments() []string { return items([]string{m.url.Path}, "/") }

// at returns the address of a path on the URL's host.
func (m message) at(path string) string {
	return (&url.URL{Scheme: m.scheme, Host: m.url.Host, Path: path}).String()
}

// checkPlaceholder refuses a server's name in a URL whose host is only a word, because the messages go to host.
func (m message) checkPlaceholder(host string) error {
	if strings.Contains(m.url.Host, ".") && m.url.Host != host {
		return fmt.Errorf("the host would be ignored: messages go to %s", host)
	}
	return nil
}

// whole returns the headline and the body as one text.
func (m message) whole() string { return strings.TrimSuffix(m.Title+"\n"+m.Body, "\n") }

// details returns the body, or the headline if there is no body, for services that refuse an empty one.
func (m message) details() string {
	if m.Body == "" {
		return m.Title
	}
	return m.Body
}

// bySeverity returns the value for the severity of m.
func bySeverity[T any](m message, critical, normal, ok T) T {
	switch m.Severity {
	case awa.SeverityCritical:
		return critical
	case awa.SeverityOK:
		return ok
	}
	return normal
}
