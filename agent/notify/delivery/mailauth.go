package delivery

import (
	"errors"
	"net/netip"
	"net/smtp"
	"slices"
	"strings"
)

// mechanism returns the SASL mechanism for a server that offers some. If none fits, it returns PLAIN, which some
// servers accept without offering it.
func (s *mailSettings) mechanism(offered []string) string {
	if s.auth != smtpAuto {
		return s.auth
	}
	for _, name := range []string{smtpPlain, smtpLogin, smtpCRAMMD5} {
		if slices.Contains(offered, name) {
			return name
		}
	}
	return smtpPlain
}

// needsEncryption reports whether logging in without TLS would expose the password to the network. CRAM-MD5 sends only
// a hash, but a hash can be cracked, so only the URL can choose it for an unencrypted connection, never the server.
func (s *mailSettings) needsEncryption() bool {
	ip, _ := netip.ParseAddr(s.host)
	local := ip.IsLoopback() || strings.EqualFold(s.host, "localhost")
	return !local && s.auth != smtpCRAMMD5
}

// authFor returns the client's side of a mechanism.
func (s *mailSettings) authFor(mechanism string) smtp.Auth {
	switch mechanism {
	case smtpCRAMMD5:
		return smtp.CRAMMD5Auth(s.user, s.password)
	case smtpLogin:
		return &smtpAuth{mechanism: mechanism, replies: []string{s.user, s.password}}
	case smtpOAuth2: // a server that refuses the token sends a challenge, and gives its reason after an empty reply
		return &smtpAuth{mechanism: mechanism, initial: s.bearer(), replies: []string{""}}
	}
	return &smtpAuth{mechanism: mechanism, initial: s.plain()}
}

func (s *mailSettings) plain() string { return "\x00" + s.user + "\x00" + s.password }

func (s *mailSettings) bearer() string {
	return "user=" + s.user + "\x01auth=Bearer " + s.password + "\x01\x01"
}

// smtpAuth is a mechanism with fixed replies. It ignores the prompts, whose wording differs between servers.
type smtpAuth struct {
	mechanism string
	initial   string
	replies   []string
}

// Start implements smtp.Auth.
func (a *smtpAuth) Start(*smtp.ServerInfo) (string, []byte, error) {
	return a.mechanism, []byte(a.initial), nil
}

// Next implements smtp.Auth.
func (a *smtpAuth) Next(_ []byte, more bool) ([]byte, error) {
	if !more {
		return nil, nil
	}
	if len(a.replies) == 0 {
		return nil, errors.New("the server asks for more than a user and a password")
	}
	reply := a.replies[0]
	a.replies = a.replies[1:]
	return []byte(reply), nil
}
