package delivery

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"are-we-alive/test/support/testaid"
)

const (
	smtpTestLogin = smtpTestUser + ":" + smtpTestPassword + "@"
	smtpTestQuery = "/?from=awa@example.org&to=pager+key@example.org"
)

// smtpCase is a session with an smtpServer.
type smtpCase struct {
	server    smtpServer
	authority string // default: smtpTestLogin and example.com if the server has auth, otherwise only example.com
	keys      string
	untrusted bool

	fails       string // a part of the error; "" means that the mail is sent
	unconfirmed bool
	hears       string // a pattern for the commands
	neverHears  string
}

func (c smtpCase) run(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	authority := "example.com"
	if c.server.auth != "" {
		authority = smtpTestLogin + authority
	}
	u := mailURL(t, "smtp://"+cmp.Or(c.authority, authority)+smtpTestQuery+c.keys)
	session, err := u.smtpSession()
	testaid.NoError(t, err)
	address, roots, commands := c.server.start(t)
	session.address = address
	if !c.untrusted {
		session.roots = roots
	}
	if c.server.answer == smtpSilence {
		short := testaid.Stretch(200 * time.Millisecond)
		session.limits = mailLimits{step: short, confirm: short, quit: short, total: mailWithin}
	}
	err = session.send(t.Context(), Test("web1"))
	heard := commands()
	mailWantError(t, u, err, c.fails)
	if errors.Is(err, ErrUnconfirmed) != c.unconfirmed {
		t.Errorf("the error is %v, want unconfirmed: %t", err, c.unconfirmed)
	}
	if err == nil && strings.Count(heard, "\n.\n") != 1 {
		t.Errorf("the mail counts as sent after:\n%s", heard)
	}
	if !regexp.MustCompile("(?s)" + c.hears).MatchString(heard) {
		t.Errorf("the commands don't match %q:\n%s", c.hears, heard)
	}
	if c.neverHears != "" && strings.Contains(heard, c.neverHears) {
		t.Errorf("the commands include %q:\n%s", c.neverHears, heard)
	}
}

// mailWantError checks that err begins with u, contains want and has no secret. If want is "", err must be nil.
func mailWantError(t *testing.T, u URL, err error, want string) {
	t.Helper()
	if want == "" {
		testaid.NoError(t, err)
		return
	}
	if err == nil {
		t.Fatalf("the mail counts as sent, want %q", want)
	}
	t.Log(err)
	if !strings.HasPrefix(err.Error(), u.String()) || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %q, want %q", err, want)
	}
	const encodedLogin = "AHJvYm90AGh1c2hodXNo"
	for _, secret := range []string{smtpTestUser, smtpTestPassword, encodedLogin, "pager"} {
		if strings.Contains(err.Error(), secret) {
			t.Errorf("the error %q contains %q", err, secret)
		}
	}
}

func TestSMTPSession_sends(t *testing.T) {
	for name, c := range map[string]smtpCase{
		"STARTTLS":     {hears: `STARTTLS.*FROM:<awa@example.org>.*TO:<pager\+key@example.org>\nDATA\n.\nQUIT`},
		"no TLS":       {server: smtpServer{noStartTLS: true}, neverHears: "EHLO localhost"},
		"TLS is off":   {keys: "&usestarttls=no", neverHears: "STARTTLS"},
		"implicit TLS": {server: smtpServer{implicitTLS: true, auth: "PLAIN"}, authority: smtpTestLogin + "example.com:465"},
		"no check":     {untrusted: true, keys: "&skiptlsverify=yes"},
		"clienthost":   {keys: "&clienthost=web1.test", hears: "^EHLO web1.test\nSTARTTLS\nEHLO web1.test\n"},
		"recipients":   {keys: "&to=b@example.org", hears: "TO:<pager.*TO:<b@"},

		"PLAIN is first": {server: smtpServer{auth: "CRAM-MD5 LOGIN PLAIN"}, hears: "AUTH PLAIN"},
		"only LOGIN":     {server: smtpServer{auth: "LOGIN XOAUTH2"}, hears: "AUTH LOGIN"},
		"only CRAM-MD5":  {server: smtpServer{auth: "CRAM-MD5"}},
		"auth=login":     {server: smtpServer{auth: "PLAIN LOGIN"}, keys: "&auth=login", hears: "AUTH LOGIN"},
		"auth=oauth2":    {server: smtpServer{auth: "LOGIN XOAUTH2"}, keys: "&auth=OAuth2", hears: "AUTH XOAUTH2"},
		"auth=crammd5":   {server: smtpServer{auth: "CRAM-MD5", noStartTLS: true}, keys: "&auth=crammd5"},
		"local password": {server: smtpServer{auth: "LOGIN", noStartTLS: true}, authority: smtpTestLogin + "127.0.0.1"},

		"hang-up at QUIT": {server: smtpServer{at: "QUIT", answer: smtpHangUp}},
		"silence at QUIT": {server: smtpServer{at: "QUIT", answer: smtpSilence}},
		"421 at QUIT":     {server: smtpServer{at: "QUIT", answer: "421 closing"}},
	} {
		t.Run(name, c.run)
	}
}

func TestSMTPSession_failsAtEveryStep(t *testing.T) {
	for _, at := range []string{"greeting", "EHLO", "STARTTLS", "AUTH", "MAIL", "RCPT", "DATA", "."} {
		for answer, want := range map[string]string{smtpSilence: "no answer", smtpHangUp: "hung up",
			"421 closing": "for now (421 closing)", "451 later": "for now (451 later)", "554 never": "(554 never): "} {
			c := smtpCase{server: smtpServer{auth: "LOGIN", at: at, answer: answer}, fails: want}
			unanswered := answer == smtpSilence || answer == smtpHangUp
			if at == "." && unanswered {
				c.fails = "may deliver it"
				c.unconfirmed = true
			}
			t.Run(at+" "+answer, c.run)
		}
	}
}

func TestSMTPSession_namesTheRemedy(t *testing.T) {
	const implicit = "&encryption=implicittls"
	const wrong = smtpTestUser + ":wrongly@example.com"
	login := smtpServer{auth: "LOGIN XOAUTH2"}
	unencrypted := smtpServer{auth: "PLAIN LOGIN CRAM-MD5 XOAUTH2", noStartTLS: true}
	mute := smtpServer{implicitTLS: true, at: "handshake", answer: smtpSilence}
	for name, c := range map[string]smtpCase{
		"untrusted":          {server: login, untrusted: true, fails: "add its CA", neverHears: "AUTH"},
		"untrusted implicit": {server: smtpServer{implicitTLS: true}, keys: implicit, untrusted: true, fails: "add its CA"},
		"another name":       {authority: "mail.test", fails: "example.com, not mail.test. Use a name from"},
		"port without TLS":   {keys: implicit, fails: "set encryption=explicittls"},
		"port with TLS":      {server: mute, fails: "set encryption=implicittls"},
		"no handshake":       {server: mute, keys: implicit, fails: "at the TLS handshake"},
		"STARTTLS required":  {server: unencrypted, keys: "&requirestarttls=yes", fails: "remove requirestarttls"},

		"exposed password": {server: unencrypted, fails: "needs encryption: use port 587", neverHears: "AUTH"},
		"exposed token":    {server: unencrypted, keys: "&auth=oauth2", fails: "needs encryption", neverHears: "AUTH"},
		"TLS is off":       {server: login, keys: "&usestarttls=no", fails: "remove usestarttls=no", neverHears: "AUTH"},
		"wrong password":   {server: login, authority: wrong, fails: "check the user and the password"},
		"wrong token":      {server: login, authority: wrong, keys: "&auth=oauth2", fails: "token hasn't expired"},
		"AUTH required":    {server: login, authority: "example.com", fails: "add USER:PASSWORD@"},
		"auth=none":        {server: login, keys: "&auth=none", fails: "remove auth=none"},
		"AUTH not offered": {authority: smtpTestLogin + "example.com", fails: "it offers no AUTH"},
		"other mechanism":  {server: login, keys: "&auth=plain", fails: "it offers only LOGIN, XOAUTH2"},
		"echoed login":     {server: smtpServer{auth: "PLAIN", at: "AUTH", answer: smtpEcho}, fails: "AUTH PLAIN …"},

		"name":      {server: smtpServer{at: "EHLO", answer: "504 need a full name"}, fails: "set clienthost"},
		"sender":    {server: smtpServer{at: "MAIL", answer: "553 not yours"}, fails: "set from", hears: "QUIT"},
		"recipient": {server: smtpServer{at: "RCPT", answer: smtpEcho}, fails: "the recipient pa…@example.org (500"},

		"HTTP answer": {server: smtpServer{at: "greeting", answer: "HTTP/1.1 200 OK"}, fails: "that it is a mail port"},
		"endless answer": {server: smtpServer{at: "greeting", answer: strings.Repeat("220-more\r\n", smtpMaxRead/9)},
			fails: "too long"},
	} {
		t.Run(name, c.run)
	}
}

func TestURL_sendMail_noNetwork(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	u := mailURL(t, "smtp://"+smtpTestLogin+testaid.FreeAddr(t)+smtpTestQuery)
	mailWantError(t, u, u.sendMail(t.Context(), nil, Test("web1")), "connection refused")
}

// An HTTP server waits for a request, so this also tests the limit for the whole session.
func TestSMTPSession_httpServer(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	server := httptest.NewServer(nil)
	defer server.Close()
	u := mailURL(t, "smtp://"+smtpTestLogin+server.Listener.Addr().String()+smtpTestQuery)
	session, err := u.smtpSession()
	testaid.NoError(t, err)
	session.limits.step = time.Hour
	session.limits.total = testaid.Stretch(200 * time.Millisecond)
	mailWantError(t, u, session.send(t.Context(), Test("web1")), "that it is a mail port")
}

func TestURL_sendMail_endsWithContext(t *testing.T) {
	for at, want := range map[string]string{"RCPT": "no answer", ".": "may deliver it", "QUIT": ""} {
		t.Run(at, func(t *testing.T) {
			defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			server := smtpServer{noStartTLS: true, at: at, answer: smtpSilence, reached: cancel}
			address, _, commands := server.start(t)
			u := mailURL(t, "smtp://"+address+smtpTestQuery)
			began := time.Now()
			mailWantError(t, u, u.sendMail(ctx, nil, Test("web1")), want)
			if time.Since(began) > 10*time.Second {
				t.Error("the session outlived its context")
			}
			commands()
		})
	}
}

func TestSMTPClientName(t *testing.T) {
	for _, c := range []struct{ hostname, ip, want string }{
		{"web1.example.org", "192.0.2.1", "web1.example.org"},
		{"localhost.localdomain", "192.0.2.1", "[192.0.2.1]"},
		{"web1", "192.0.2.1", "[192.0.2.1]"},
		{"web_1", "192.0.2.1", "[192.0.2.1]"},
		{"", "2001:db8::1", "[IPv6:2001:db8::1]"},
	} {
		got := smtpClientName(c.hostname, &net.TCPAddr{IP: net.ParseIP(c.ip)})
		if got != c.want {
			t.Errorf("%q at %s is %s, want %s", c.hostname, c.ip, got, c.want)
		}
	}
}

func TestFullHostname(t *testing.T) {
	canonical := func(_ context.Context, name string) (string, error) {
		if name == "unknown" {
			return "", &net.DNSError{IsNotFound: true}
		}
		return name + ".example.org.", nil
	}
	for name, want := range map[string]string{"web1": "web1.example.org", "a.test": "a.test", "unknown": "unknown"} {
		if got := fullHostname(t.Context(), name, canonical); got != want {
			t.Errorf("fullHostname(%q) = %q, want %q", name, got, want)
		}
	}
}
