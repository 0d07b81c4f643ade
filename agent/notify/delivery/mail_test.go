package delivery

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"net/textproto"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"are-we-alive/test/support/testaid"
)

const (
	smtpTestLogin = smtpTestUser + ":" + smtpTestPassword + "@"
	smtpTestQuery = "/?from=awa@example.org&to=pager+k3y9x7qa@example.org"
)

// smtpCase is a session with an smtpServer.
type smtpCase struct {
	server    smtpServer
	authority string // default: smtpTestLogin and example.com if the server has auth, otherwise only example.com
	keys      string
	untrusted bool
	onlyTests bool // the session is that of URL.Connect

	fails       string // a part of the error; "" means that the mail is sent
	quotes      string // the server's words, which only Detailed may have
	temporary   bool   // the server has answered with an error that is not a refusal
	unconfirmed bool
	brokenOff   bool   // the session can't end with QUIT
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
		session.limits = mailLimits{step: short, quit: short, total: MaxSend}
	}
	if c.onlyTests {
		err = session.test(t.Context())
	} else {
		err = session.send(t.Context(), Test("web1"))
	}
	heard := commands()
	c.checkEnd(t, err, heard)
	mailWantError(t, u, err, c.fails)
	if want := c.fails != "" && !c.temporary && !c.brokenOff; IsRefusal(err) != want {
		t.Errorf("the error is %v, want a refusal: %t", err, want)
	}
	if c.quotes != "" {
		wantQuote(t, err, c.quotes)
	}
	if errors.Is(err, ErrUnconfirmed) != c.unconfirmed {
		t.Errorf("the error is %v, want unconfirmed: %t", err, c.unconfirmed)
	}
	if err == nil && !c.onlyTests && strings.Count(heard, "\n.\n") != 1 {
		t.Errorf("the mail counts as sent after:\n%s", heard)
	}
	if !regexp.MustCompile("(?s)" + c.hears).MatchString(heard) {
		t.Errorf("the commands don't match %q:\n%s", c.hears, heard)
	}
	if c.neverHears != "" && strings.Contains(heard, c.neverHears) {
		t.Errorf("the commands include %q:\n%s", c.neverHears, heard)
	}
}

// checkEnd checks that the session has ended politely, or that err admits that it hasn't.
func (c *smtpCase) checkEnd(t *testing.T, err error, heard string) {
	t.Helper()
	if errors.Is(err, ErrBrokenOff) != c.brokenOff {
		t.Errorf("the error is %v, want broken off: %t", err, c.brokenOff)
	}
	if c.brokenOff || slices.Contains([]string{smtpSilence, smtpHangUp, smtpShutDown}, c.server.answer) {
		return
	}
	if !strings.HasSuffix(heard, "QUIT\n") || strings.Count(heard, "QUIT") != 1 {
		t.Errorf("want one QUIT at the end:\n%s", heard)
	}
	if challenged := strings.HasPrefix(c.server.answer, "334"); strings.Contains(heard, "\n*\n") != challenged {
		t.Errorf("want * only in answer to a challenge:\n%s", heard)
	}
	if c.server.encrypted && !c.server.closeNotify {
		t.Error("TLS has ended without close_notify")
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
	got := Detailed(err)
	t.Log(got)
	if !strings.HasPrefix(got, u.String()) || !strings.Contains(got, want) {
		t.Errorf("the error is %q, want %q", got, want)
	}
	const encodedLogin = "AHJvYm90AGh1c2hodXNo"
	for _, secret := range []string{smtpTestUser, smtpTestPassword, encodedLogin, "k3y9x7qa"} {
		if strings.Contains(strings.ToLower(got+err.Error()), strings.ToLower(secret)) {
			t.Errorf("the error %q contains %q", got, secret)
		}
	}
}

func TestSMTPSession_sends(t *testing.T) {
	for name, c := range map[string]smtpCase{
		"STARTTLS":     {hears: `STARTTLS.*FROM:<awa@example.org>.*TO:<pager\+k3y9x7qa@example.org>\nDATA\n.\nQUIT`},
		"no TLS":       {server: smtpServer{noStartTLS: true}, neverHears: "EHLO localhost"},
		"TLS is off":   {keys: "&usestarttls=no", neverHears: "STARTTLS"},
		"implicit TLS": {server: smtpServer{implicitTLS: true, auth: "PLAIN"}, authority: smtpTestLogin + "example.com:465"},
		"no check":     {untrusted: true, keys: "&skiptlsverify=yes"},
		"clienthost":   {keys: "&clienthost=web1.test", hears: "^EHLO web1.test\nSTARTTLS\nEHLO web1.test\n"},
		"recipients":   {keys: "&to=b@example.org", hears: "TO:<pager.*TO:<b@"},

		"ASCII addresses":   {keys: "&fromname=M%C3%BCller", neverHears: "SMTPUTF8"},
		"address with UTF8": {keys: "&to=m%C3%BCller@example.org", hears: "SMTPUTF8\nRCPT"},

		"PLAIN is first": {server: smtpServer{auth: "CRAM-MD5 LOGIN PLAIN"}, hears: "AUTH PLAIN"},
		"only LOGIN":     {server: smtpServer{auth: "LOGIN XOAUTH2"}, hears: "AUTH LOGIN"},
		"only CRAM-MD5":  {server: smtpServer{auth: "CRAM-MD5"}},
		"auth=login":     {server: smtpServer{auth: "PLAIN LOGIN"}, keys: "&auth=login", hears: "AUTH LOGIN"},
		"auth=oauth2":    {server: smtpServer{auth: "LOGIN XOAUTH2"}, keys: "&auth=OAuth2", hears: "AUTH XOAUTH2"},
		"auth=crammd5":   {server: smtpServer{auth: "CRAM-MD5", noStartTLS: true}, keys: "&auth=crammd5"},
		"local password": {server: smtpServer{auth: "LOGIN", noStartTLS: true}, authority: smtpTestLogin + "127.0.0.1"},

		"only HELO":       {server: smtpServer{onlyHELO: true, at: "EHLO", answer: "502 what"}, hears: "HELO.*org>\nRCPT"},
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
			"421 closing": "for now (421 closing)", "451 later": "for now (451 later)", "554 never": "(554 never): ",
			smtpShutDown: "for now (421 shutting down)"} {
			c := smtpCase{server: smtpServer{auth: "LOGIN", at: at, answer: answer}, fails: want}
			unanswered := answer == smtpSilence || answer == smtpHangUp
			c.brokenOff = unanswered
			c.temporary = strings.HasPrefix(want, "for now")
			if at == "STARTTLS" && c.temporary {
				c.fails = strings.TrimPrefix(want, "for now")
				c.temporary = false
			}
			c.quotes = map[string]string{"451 later": "later", "554 never": "never"}[answer]
			if at == "." && unanswered {
				c.fails = "may deliver it"
				c.unconfirmed = true
			}
			t.Run(at+" "+answer, c.run)
		}
	}
}

func TestSMTPSession_namesTheRemedy(t *testing.T) {
	const wrong = smtpTestUser + ":wrongly@example.com"
	login := smtpServer{auth: "LOGIN XOAUTH2"}
	unencrypted := smtpServer{auth: "PLAIN LOGIN CRAM-MD5 XOAUTH2", noStartTLS: true}
	for name, c := range map[string]smtpCase{
		"STARTTLS required": {server: unencrypted, keys: "&requirestarttls=yes", fails: "remove requirestarttls"},

		"exposed password": {server: unencrypted, fails: "needs encryption: use port 587", neverHears: "AUTH"},
		"exposed token":    {server: unencrypted, keys: "&auth=oauth2", fails: "needs encryption", neverHears: "AUTH"},
		"TLS is off":       {server: login, keys: "&usestarttls=no", fails: "remove usestarttls=no", neverHears: "AUTH"},
		"wrong password":   {server: login, authority: wrong, fails: "check the user and the password"},
		"wrong token":      {server: login, authority: wrong, keys: "&auth=oauth2", fails: "token hasn't expired"},
		"AUTH required":    {server: login, authority: "example.com", fails: "add USER:PASSWORD@"},
		"auth=none":        {server: login, keys: "&auth=none", fails: "remove auth=none"},
		"AUTH not offered": {authority: smtpTestLogin + "example.com", fails: "it offers no AUTH"},
		"other mechanism":  {server: login, keys: "&auth=plain", fails: "doesn't offer PLAIN", quotes: "LOGIN, XOAUTH2"},
		"shouted login": {server: smtpServer{auth: "PLAIN", at: "AUTH", answer: "535 HUSHHUSH AHJVYM90AGH1C2HODXNO no"},
			fails: "(535 … … no)"},
		"endless login": {server: smtpServer{auth: "PLAIN", at: "AUTH", answer: "334 "}, fails: "asks for more"},
		"echoed login":  {server: smtpServer{auth: "PLAIN", at: "AUTH", answer: smtpEcho}, fails: "AUTH PLAIN …"},

		"name":   {server: smtpServer{at: "EHLO", answer: "504 need a full name"}, fails: "set clienthost"},
		"sender": {server: smtpServer{at: "MAIL", answer: "553 not yours"}, fails: "set from", hears: "QUIT"},
		"recipient": {server: smtpServer{at: "RCPT", answer: smtpEcho}, fails: "the recipient pager+…@example.org (500",
			quotes: "example.org"},
	} {
		t.Run(name, c.run)
	}
}

func TestSMTPSession_breaksOff(t *testing.T) {
	const implicit = "&encryption=implicittls"
	login := smtpServer{auth: "LOGIN"}
	mute := smtpServer{implicitTLS: true, at: "handshake", answer: smtpSilence}
	for name, c := range map[string]smtpCase{
		"untrusted":          {server: login, untrusted: true, fails: "add its CA", neverHears: "AUTH"},
		"untrusted implicit": {server: smtpServer{implicitTLS: true}, keys: implicit, untrusted: true, fails: "add its CA"},
		"another name":       {authority: "mail.test", fails: "not mail.test. Use a name from", quotes: "example.com"},
		"port without TLS":   {keys: implicit, fails: "set encryption=explicittls"},
		"port with TLS":      {server: mute, fails: "set encryption=implicittls"},
		"no handshake":       {server: mute, keys: implicit, fails: "at the TLS handshake"},
		"HTTP answer": {server: smtpServer{at: "greeting", answer: "HTTP/1.1 200 OK"}, fails: "that it is a mail port",
			quotes: "HTTP/1.1"},
		"endless answer": {server: smtpServer{at: "greeting", answer: strings.Repeat("220-more\r\n", smtpMaxRead/9)},
			fails: "too long"},
	} {
		c.brokenOff = true
		t.Run(name, c.run)
		c.onlyTests = true
		t.Run(name+" in a test", c.run)
	}
}

func TestSMTPSession_test(t *testing.T) {
	const hello = `EHLO \S+\n`
	const plain = "^" + hello + "QUIT\n$"
	const upgraded = "^" + hello + "STARTTLS\n" + hello + "QUIT\n$"
	unencrypted := smtpServer{auth: "PLAIN", noStartTLS: true}
	for name, c := range map[string]smtpCase{
		"STARTTLS":     {hears: upgraded},
		"no login":     {server: smtpServer{auth: "PLAIN"}, hears: upgraded},
		"no check":     {untrusted: true, keys: "&skiptlsverify=yes", hears: upgraded},
		"no TLS":       {server: smtpServer{noStartTLS: true}, hears: plain},
		"TLS is off":   {keys: "&usestarttls=no", hears: plain},
		"implicit TLS": {server: smtpServer{implicitTLS: true}, authority: "example.com:465", hears: plain},

		"busy":            {server: smtpServer{at: "greeting", answer: "421 too many connections"}},
		"closing at EHLO": {server: smtpServer{at: "EHLO", answer: smtpShutDown}},
		"hang-up at QUIT": {server: smtpServer{at: "QUIT", answer: smtpHangUp}},

		"banned":            {server: smtpServer{at: "greeting", answer: "554 no"}, fails: "(554 no)", hears: "^QUIT\n$"},
		"name":              {server: smtpServer{at: "EHLO", answer: "504 no"}, fails: "set clienthost"},
		"STARTTLS refused":  {server: smtpServer{at: "STARTTLS", answer: "454 later"}, fails: "refused STARTTLS (454"},
		"STARTTLS required": {server: unencrypted, keys: "&requirestarttls=yes", fails: "remove requirestarttls"},
		"exposed password":  {server: unencrypted, fails: "needs encryption", hears: plain},
		"no greeting":       {server: smtpServer{at: "greeting", answer: smtpSilence}, fails: "no answer", brokenOff: true},
	} {
		c.onlyTests = true
		t.Run(name, c.run)
	}
}

// Postscreen delays its greeting by 6 s, and bans a client that speaks first.
func TestURL_Connect_awaitsTheGreeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, heard := talking(func(r *bufio.Reader, w io.Writer) {
			conn := w.(net.Conn)
			io.WriteString(w, "220-wait\r\n")
			conn.SetReadDeadline(time.Now().Add(6 * time.Second))
			if _, err := r.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("the client doesn't wait for the greeting (%v)", err)
			}
			conn.SetReadDeadline(time.Time{})
			io.WriteString(w, "220 mail.test\r\n")
			r.ReadString('\n')
			io.WriteString(w, "250 mail.test\r\n")
		})
		testaid.NoError(t, mustParse(t, "smtp://mail.test:25"+mailQuery+"&clienthost=web1.test").Connect(t.Context(), dial))
		if got := <-heard; got != "mail.test:25QUIT\r\n" {
			t.Errorf("the address and the last command are %q", got)
		}
	})
}

// Exim looks its caller up before it greets, which takes up to 20 s while a name server hangs.
func TestURL_sendMail_timeLimits(t *testing.T) {
	u := mailURL(t, "smtp://mail.test"+mailQuery+"&clienthost=web1.test")
	slow := func(greeting, hello time.Duration) Dial {
		dial, _ := talking(func(r *bufio.Reader, w io.Writer) {
			answer := func(after time.Duration, text string) {
				time.Sleep(after)
				io.WriteString(w, text+"\r\n")
				r.ReadString('\n')
			}
			answer(greeting, "220 mail.test")
			answer(hello, "250 mail.test")
			answer(0, "250 sender")
			answer(0, "250 recipient")
			io.WriteString(w, "354 continue\r\n")
			textproto.NewReader(r).ReadDotBytes()
			answer(0, "250 queued")
			io.WriteString(w, "221 bye\r\n")
		})
		return dial
	}
	unanswered := func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	for name, c := range map[string]struct {
		greeting, hello time.Duration // 0 and 0 mean that the connection is never made
		fails           string
		takes           time.Duration
	}{
		"slow greeting": {greeting: 44 * time.Second, takes: 44 * time.Second},
		"slow EHLO":     {hello: 44 * time.Second, takes: 44 * time.Second},
		"no greeting":   {greeting: 46 * time.Second, fails: "no answer within 45 s", takes: 45 * time.Second},
		"all is slow":   {greeting: 40 * time.Second, hello: 40 * time.Second, fails: "EHLO", takes: time.Minute},
		"no connection": {fails: "Check the host", takes: 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dial := Dial(unanswered)
				if c.greeting+c.hello > 0 {
					dial = slow(c.greeting, c.hello)
				}
				began := time.Now()
				mailWantError(t, u, u.sendMail(t.Context(), dial, Test("web1")), c.fails)
				if took := time.Since(began); took != c.takes {
					t.Errorf("the session took %s, want %s", took, c.takes)
				}
				time.Sleep(time.Minute) // of the fake clock, so that the server ends
			})
		})
	}
}

func TestURL_Connect_noMailSession(t *testing.T) {
	err := mustParse(t, "smtp://me:geheim@mail.test"+mailQuery).Connect(t.Context(), failing(syscall.ECONNREFUSED))
	wantFailure(t, err, "connection refused")
	if errors.Is(err, ErrBrokenOff) {
		t.Error("a session that never began counts as broken off")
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
