package delivery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// mailSettings is what an smtp URL says. The keys and their meaning are those of shoutrrr v0.13.2.
type mailSettings struct {
	host, port     string
	user, password string
	auth           string // a SASL mechanism, smtpAuto or smtpNoAuth

	implicitTLS     bool // TLS starts with the first byte
	startTLS        bool // use STARTTLS if the server offers it
	requireStartTLS bool // fail if startTLS is set and the server doesn't offer it
	skipTLSVerify   bool

	clientHost string        // the name in EHLO; "" means the host name
	timeout    time.Duration // for connecting; 0 means the default

	from, fromName string
	to             []string
	subject        string // precedes the title
	html           bool
}

// Values of mailSettings.auth.
const (
	smtpAuto    = "auto"
	smtpNoAuth  = "none"
	smtpPlain   = "PLAIN"
	smtpLogin   = "LOGIN"
	smtpCRAMMD5 = "CRAM-MD5"
	smtpOAuth2  = "XOAUTH2"
)

// checkMail validates an smtp URL without using the network. Errors quote no value.
func (u URL) checkMail(ignored *ignoredParts) error {
	if _, err := u.mailSettings(ignored); err != nil {
		return fmt.Errorf("is not a URL for smtp: %w", ignored.explain(err))
	}
	return nil
}

// eachRecipient splits an smtp URL into one URL per recipient, so that a refused address doesn't affect the others.
// Ledgers are stored under the hash of each URL, so its text must not change between releases.
func (u URL) eachRecipient() []URL {
	parsed, err := url.Parse(u.reveal())
	if err != nil {
		return []URL{u}
	}
	query := parsed.Query()
	recipients := mailTakeRecipients(query)
	if len(recipients) < 2 {
		return []URL{u}
	}
	var all []URL
	seen := map[string]bool{}
	for _, recipient := range recipients {
		if seen[recipient.address()] {
			continue
		}
		seen[recipient.address()] = true
		query.Set(recipient.key, recipient.value)
		parsed.RawQuery = query.Encode()
		query.Del(recipient.key)
		all = append(all, URL{secret: new(parsed.String()), unsplit: u.secret})
	}
	return all
}

// mailRecipient is one recipient as the query has it.
type mailRecipient struct{ key, value string }

func (r mailRecipient) address() string { return mailAddress(r.value) }

// mailLeadingPlus matches the lists in which an address can start with +, which a query decodes as a space: a single
// address, or the phone numbers of an SMS gateway. In other lists that + is only a space.
var mailLeadingPlus = regexp.MustCompile(`^ (\d|[^,]*$)`)

// mailTakeRecipients removes the recipients from query and returns them.
func mailTakeRecipients(query url.Values) (all []mailRecipient) {
	for _, key := range slices.Sorted(maps.Keys(query)) {
		if mailKey(key) != "to" {
			continue
		}
		for _, list := range query[key] {
			keepPlus := mailLeadingPlus.MatchString(list)
			for item := range strings.SplitSeq(list, ",") {
				value := strings.TrimSpace(item)
				if value == "" {
					continue
				}
				if keepPlus && strings.HasPrefix(item, " ") {
					value = " " + value
				}
				all = append(all, mailRecipient{key, value})
			}
		}
		query.Del(key)
	}
	return all
}

// mailName matches the start of "Name <address>".
var mailName = regexp.MustCompile(`^[^<@]+<`)

// mailAddress returns the address in a query's value, whose spaces were written as +. It leaves out a name.
func mailAddress(value string) string {
	value = mailName.ReplaceAllString(value, "")
	value = strings.Trim(strings.TrimRight(value, " "), "<>")
	return strings.ReplaceAll(value, " ", "+")
}

// mailKey returns the usual name of a query key.
func mailKey(key string) string {
	aliases := map[string]string{"fromaddress": "from", "toaddresses": "to", "title": "subject", "starttls": "usestarttls"}
	key = strings.ToLower(key)
	return cmp.Or(aliases[key], key)
}

// mailSettings parses an smtp URL.
func (u URL) mailSettings(ignored *ignoredParts) (mailSettings, error) {
	parsed, err := url.Parse(u.reveal())
	if err != nil {
		return mailSettings{}, errors.New("it can't be parsed")
	}
	s := mailSettings{
		host:     cmp.Or(parsed.Hostname(), "localhost"),
		port:     cmp.Or(parsed.Port(), "25"),
		user:     parsed.User.Username(),
		auth:     smtpAuto,
		startTLS: true,
	}
	s.password, _ = parsed.User.Password()
	port, portErr := strconv.ParseUint(s.port, 10, 16)
	s.implicitTLS = port == 465
	switch {
	case parsed.Scheme != "smtp":
		return s, errors.New("it must start with smtp://")
	case portErr != nil:
		ignored.add("the port", "use a number from 1 to 65535")
		s.port = "25"
	case port == 0:
		return s, errors.New("the port must be between 1 and 65535")
	}
	if parsed.Fragment != "" {
		ignored.addFragment()
	}
	if strings.Trim(parsed.Path, "/") != "" {
		ignored.add("the path", removeIt)
	}
	if err := s.setAll(readablePairs(parsed.RawQuery, ignored), ignored); err != nil {
		return s, err
	}
	if s.auth == smtpAuto && s.user == "" {
		s.auth = smtpNoAuth
	}
	return s, s.checkAddresses(ignored)
}

func (s *mailSettings) setAll(query url.Values, ignored *ignoredParts) error {
	for _, recipient := range mailTakeRecipients(query) {
		s.to = append(s.to, recipient.address())
	}
	values := url.Values{}
	for _, written := range slices.Sorted(maps.Keys(query)) {
		key := mailKey(written)
		values[key] = append(values[key], query[written]...)
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if err := s.set(key, ignored.first(key, values[key]), ignored); err != nil {
			return err
		}
	}
	return nil
}

// set applies one key. A wrong value for the login or for TLS is an error, because the default may protect less.
func (s *mailSettings) set(key, value string, ignored *ignoredParts) error {
	switch key {
	case "from":
		s.from = mailAddress(value)
		if mailName.MatchString(value) {
			ignored.add("the name in from", "put it in fromname")
		}
	case "fromname":
		s.fromName = value
	case "subject":
		s.subject = value
	case "auth":
		return s.setAuth(value)
	case "encryption":
		return s.setEncryption(value)
	case "usestarttls":
		return mailSetBool(&s.startTLS, key, value)
	case "requirestarttls":
		return mailSetBool(&s.requireStartTLS, key, value)
	case "skiptlsverify":
		return mailSetBool(&s.skipTLSVerify, key, value)
	case "usehtml":
		if mailSetBool(&s.html, key, value) != nil {
			ignored.addKey(key, "use yes or no")
		}
	case "clienthost":
		if strings.ContainsFunc(value, unicode.IsControl) {
			ignored.addKey(key, "use a host name")
		} else if !strings.EqualFold(value, "auto") {
			s.clientHost = value
		}
	case "timeout":
		timeout, err := time.ParseDuration(value) // without days, because the URL is stored and sent as it is
		if err != nil || timeout <= 0 {
			ignored.addKey(key, "use a duration, such as 30s")
			return nil
		}
		s.timeout = timeout
	default:
		ignored.addPair(key, value, "use from, fromname, to, subject, auth, encryption, usestarttls, "+
			"requirestarttls, skiptlsverify, usehtml, clienthost or timeout")
	}
	return nil
}

func (s *mailSettings) setAuth(value string) error {
	mechanisms := map[string]string{"auto": smtpAuto, "unknown": smtpAuto, "none": smtpNoAuth, "plain": smtpPlain,
		"login": smtpLogin, "crammd5": smtpCRAMMD5, "cram-md5": smtpCRAMMD5, "oauth2": smtpOAuth2}
	s.auth = mechanisms[strings.ToLower(value)]
	if s.auth == "" {
		return errors.New("auth must be auto, none, plain, login, crammd5 or oauth2")
	}
	return nil
}

func (s *mailSettings) setEncryption(value string) error {
	switch strings.ToLower(value) {
	case "auto": // the port decides
	case "implicittls":
		s.implicitTLS = true
	case "explicittls", "none": // usestarttls decides the rest
		s.implicitTLS = false
	default:
		return errors.New("encryption must be auto, implicittls, explicittls or none")
	}
	return nil
}

func mailSetBool(field *bool, key, value string) error {
	switch strings.ToLower(value) {
	case "yes", "y", "true", "1":
		*field = true
	case "no", "n", "false", "0":
		*field = false
	default:
		return fmt.Errorf("%s must be yes or no", key)
	}
	return nil
}

// checkAddresses refuses only what would break a command or a header. The server judges the rest: "root" can be valid.
func (s *mailSettings) checkAddresses(ignored *ignoredParts) error {
	breaks := func(r rune) bool { return unicode.IsControl(r) || strings.ContainsRune("<>,;", r) }
	unusable := func(address string) bool {
		return address == "" || strings.ContainsFunc(address, breaks) || strings.Count(address, "@") > 1
	}
	usable := slices.DeleteFunc(slices.Clone(s.to), unusable)
	switch {
	case s.from == "":
		return errors.New("the sender is missing: add from=ADDRESS")
	case len(s.to) == 0:
		return errors.New("the recipient is missing: add to=ADDRESS")
	case unusable(s.from):
		return errors.New("from must be one address, such as awa@example.org: put a name in fromname")
	case len(usable) == 0:
		return errors.New("to must be addresses, separated by commas")
	case len(usable) < len(s.to):
		ignored.add("a recipient that is not an address", "separate addresses with commas")
	}
	s.to = usable
	return nil
}

// server returns the address to connect to.
func (s *mailSettings) server() string { return net.JoinHostPort(s.host, s.port) }
