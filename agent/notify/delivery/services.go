package delivery

import (
	"cmp"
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
	// parts are the optional parts of a URL that the service uses. The others are ignored.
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
		googleChatRequests}
	return map[string]service{
		"bark":       {":KEY@HOST", selfHosted | withLogin | withPath, configured(barkRequests)},
		"discord":    {"TOKEN@WEBHOOKID", withUser | withPath, configured(discordRequests)},
		"generic":    {"HOST/PATH", selfHosted | withLogin | withPath, genericRequests},
		"googlechat": googleChat,
		"gotify":     {"HOST/TOKEN", selfHosted | withPath, configured(gotifyRequests, "extras")},
		"hangouts":   googleChat,
		"ifttt":      {"KEY?events=EVENT", 0, configured(iftttRequests)},
		"join":       {"shoutrrr:KEY@join?devices=DEVICE", withLogin, configured(joinRequests)},
		"lark":       {"open.larksuite.com/TOKEN", withPath, configured(larkRequests)},
		"matrix":     {"USER:PASSWORD@HOST?rooms=ROOM", selfHosted | withLogin, configured(matrixRequests)},
		"mattermost": {"HOST/TOKEN", selfHosted | withUser | withPath, configured(mattermostRequests)},
		"notifiarr":  {"KEY?channel=CHANNEL", 0, configured(notifiarrRequests)},
		"ntfy":       {"HOST/TOPIC", selfHosted | withLogin | withPath, configured(ntfyRequests)},
		"opsgenie":   {"api.opsgenie.com/KEY", withPort | withPath, configured(opsgenieRequests)},
		"pagerduty":  {"events.pagerduty.com/KEY", withPort | withPath, pagerDutyRequests},
		"pushbullet": {"TOKEN/DEVICE", withPath | withFragment, configured(pushbulletRequests)},
		"pushover":   {"shoutrrr:TOKEN@USERKEY", withLogin, configured(pushoverRequests, "retry", "expire")},
		"rocketchat": {"HOST/ID/TOKEN/CHANNEL", selfHosted | withUser | withPath | withFragment, configured(rocketChatRequests)},
		"signal":     {"HOST:PORT/SENDER/RECIPIENT", selfHosted | withLogin | withPath, configured(signalRequests)},
		"slack":      {"hook:TEAM-BOT-TOKEN@webhook", withLogin | withPath, configured(slackRequests)},
		"teams":      {"HOST/PATH?QUERY", withUser | withPort | withPath, teamsRequests},
		"telegram":   {"TOKEN@telegram?chats=CHAT", withLogin, configured(telegramRequests)},
		"wecom":      {"KEY", 0, configured(weComRequests)},
		"zulip":      {"BOT%40DOMAIN:KEY@HOST?stream=STREAM", selfHosted | withLogin, configured(zulipRequests)},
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

	ignored *ignoredParts
}

// requests returns the requests that deliver a text. The error continues a sentence whose subject is the URL.
func (u URL) requests(text Text, ignored *ignoredParts) ([]request, error) {
	name := u.service()
	s, known := services()[name]
	if !known {
		return nil, u.unknownService()
	}
	m := message{Text: text.escaped(escapeFor(name)), secret: u, scheme: "https", ignored: ignored}
	requests, err := m.requests(s)
	if err != nil {
		return nil, fmt.Errorf("is not a URL for %s: %w. The usual form is %s://%s", name, ignored.explain(err),
			name, s.form)
	}
	return requests, nil
}

func (u URL) unknownService() error {
	if u.service() == "http" || u.service() == "https" {
		return u.noService()
	}
	all := append(slices.Collect(maps.Keys(services())), "smtp")
	all = slices.DeleteFunc(all, func(name string) bool { return name == "hangouts" })
	slices.Sort(all)
	return fmt.Errorf("names the unknown service %q: use %s", words.Clip(awa.CleanText(u.service())), words.Series(all, "or"))
}

// requests reads the URL into m, and has the service build its requests.
func (m message) requests(s service) ([]request, error) {
	var err error
	if m.url, err = url.Parse(m.secret.reveal()); err != nil {
		return nil, errors.New("it can't be read")
	}
	m.query = parseQuery(m.url, m.ignored)
	if err := m.readScheme(); err != nil {
		return nil, err
	}
	m.ignoreUnusedParts(s.parts)
	if port, err := strconv.ParseUint(cmp.Or(m.url.Port(), "443"), 10, 16); err != nil || port == 0 {
		return nil, errors.New("the port must be from 1 to 65535")
	}
	m.readTitle()
	m.readDisableTLS(s.parts)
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
	switch name := m.secret.service(); {
	case slices.Contains([]string{name, "generic+https", "teams+https"}, m.url.Scheme):
	case m.url.Scheme == "generic+http":
		m.scheme = "http"
	case name == "generic":
		m.ignored.add("the scheme after +", "start the URL with generic+https://")
	case name == "notifiarr":
		_, rest, found := strings.Cut(m.url.Path, "/passthrough/")
		if !found {
			return errors.New("it is not a passthrough address of notifiarr.com")
		}
		m.ignoreOtherHost("notifiarr.com")
		m.url.Host, _, _ = strings.Cut(rest, "/")
		m.url.Path = ""
	default:
		return fmt.Errorf("the scheme %s is not supported", words.Clip(m.url.Scheme))
	}
	return nil
}

// ignoreUnusedParts notes the parts of the URL that the service doesn't use.
func (m message) ignoreUnusedParts(used parts) {
	if m.url.Fragment != "" && used&withFragment == 0 {
		m.ignored.addFragment()
	}
	if password, _ := m.url.User.Password(); password != "" && used&withPassword == 0 {
		m.ignored.add("the password", removeIt)
	}
	if m.url.User.Username() != "" && used&withUser == 0 {
		m.ignored.add("the user name", removeIt)
	}
	if m.url.Port() != "" && used&withPort == 0 {
		m.ignored.add("the port", removeIt)
		m.url.Host = m.url.Hostname()
	}
	if len(m.segments()) > 0 && used&withPath == 0 {
		m.ignored.add("the path", removeIt)
	}
}

// readTitle applies the key title, and removes it from the query.
func (m *message) readTitle() {
	if prefix := m.take("title"); prefix != "" {
		prefix = words.Shorten(awa.CleanText(prefix), maxPrefix)
		m.Title = words.Shorten(prefix+": "+m.Title, MaxTitle)
	}
}

// readDisableTLS applies the key disabletls, and removes it from the query.
func (m *message) readDisableTLS(used parts) {
	plain, ok := parseYes(cmp.Or(m.take("disabletls"), "no"))
	switch {
	case !ok:
		m.ignored.addKey("disabletls", "use yes or no")
	case !plain, m.scheme == "http":
	case used&plainHTTP == 0, strings.Contains(m.url.Scheme, "+"):
		m.ignored.addKey("disabletls", removeIt)
	default:
		m.scheme = "http"
	}
}

// segments returns the parts of the URL's path.
func (m message) segments() []string { return items([]string{m.url.Path}, "/") }

// at returns the address of a path on the URL's host.
func (m message) at(path string) string {
	return (&url.URL{Scheme: m.scheme, Host: m.url.Host, Path: path}).String()
}

// ignoreOtherHost notes a server's name in the URL of a service whose messages always go to host.
func (m message) ignoreOtherHost(host string) {
	if strings.Contains(m.url.Host, ".") && m.url.Host != host {
		m.ignored.add("the host", "write "+host+", where the messages go")
	}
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
