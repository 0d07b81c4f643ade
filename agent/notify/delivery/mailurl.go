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

	"are-we-alive/pkg/awa"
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
func (u URL) checkMail() error {
	if _, err := u.mailSettings(); err != nil {
		return fmt.Errorf("is not a URL for smtp: %w", err)
	}
	return nil
}

// eachRecipient splits an smtp URL into one URL per recipient, so that a refused address doesn't affect the others.
// Ledgers are stored under the hash of each URL, so its text must not change between releases.
func (u URL) eachRecipient() []URL {
	parsed, err := url.Parse(u.open())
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
		all = append(all, URL{new(parsed.String())})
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

// mailAddress returns the address in a query's value, whose spaces were written as +.
func mailAddress(value string) string {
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
func (u URL) mailSettings() (mailSettings, error) {
	parsed, err := url.Parse(u.open())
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
	query, queryErr := url.ParseQuery(parsed.RawQuery)
	switch {
	case parsed.Scheme != "smtp":
		return s, errors.New("it must start with smtp://")
	case parsed.Fragment != "":
		return s, errors.New("it contains a #: write %23 instead")
	case strings.Trim(parsed.Path, "/") != "":
		return s, errors.New("it has a path: remove it, or write %2F for a / in the password")
	case portErr != nil, port == 0:
		return s, errors.New("the port must be between 1 and 65535")
	case queryErr != nil:
		return s, errors.New("it contains a ; or a stray %: separate recipients with commas, and write %3B or %25 in text")
	}
	if err := s.setAll(query); err != nil {
		return s, err
	}
	if s.auth == smtpAuto && s.user == "" {
		s.auth = smtpNoAuth
	}
	return s, s.checkAddresses()
}

func (s *mailSettings) setAll(query url.Values) error {
	for _, recipient := range mailTakeRecipients(query) {
		s.to = append(s.to, recipient.address())
	}
	seen := map[string]string{}
	for _, written := range slices.Sorted(maps.Keys(query)) {
		key := mailKey(written)
		for _, value := range query[written] {
			if err := s.set(key, value); err != nil {
				return err
			}
			earlier, repeated := seen[key]
			if repeated && earlier != value {
				return fmt.Errorf("%s has two values: remove one", key)
			}
			seen[key] = value
		}
	}
	return nil
}

func (s *mailSettings) set(key, value string) error {
	switch key {
	case "from":
		s.from = mailAddress(value)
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
		return mailSetBool(&s.html, key, value)
	case "clienthost":
		if strings.ContainsFunc(value, unicode.IsControl) {
			return errors.New("clienthost must be a host name")
		}
		if !strings.EqualFold(value, "auto") {
			s.clientHost = value
		}
	case "timeout":
		timeout, err := time.ParseDuration(value)
		if err != nil || timeout <= 0 {
			return errors.New("timeout must be a duration, such as 30s")
		}
		s.timeout = timeout
	default:
		return fmt.Errorf("the key %q is unknown: use from, fromname, to, subject, auth, encryption, usestarttls, "+
			"requirestarttls, skiptlsverify, usehtml, clienthost or timeout", awa.Clip(awa.CleanText(key)))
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
func (s *mailSettings) checkAddresses() error {
	breaks := func(r rune) bool { return unicode.IsControl(r) || strings.ContainsRune("<>,;", r) }
	unusable := func(address string) bool {
		return address == "" || strings.ContainsFunc(address, breaks) || strings.Count(address, "@") > 1
	}
	switch {
	case s.from == "":
		return errors.New("the sender is missing: add from=ADDRESS")
	case len(s.to) == 0:
		return errors.New("the recipient is missing: add to=ADDRESS")
	case unusable(s.from):
		return errors.New("from must be one address, such as awa@example.org: put a name in fromname")
	case slices.ContainsFunc(s.to, unusable):
		return errors.New("to must be addresses without names, separated by commas")
	}
	return nil
}

// server returns the address to connect to.
func (s *mailSettings) server() string { return net.JoinHostPort(s.host, s.port) }
