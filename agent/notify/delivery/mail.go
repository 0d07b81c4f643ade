package delivery

import (
	"cmp"
	"context"
	"crypto/fips140"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/smtp"
	"net/textproto"
	"os"
	"regexp"
	"strings"
	"time"
)

const (
	// mailWithin is how long sendMail takes at most.
	mailWithin = 60 * time.Second
	// smtpMaxRead limits what a server can send in one session, in bytes. Package smtp would keep an endless line.
	smtpMaxRead = 1 << 20
)

// mailLimits are the time limits of a session.
type mailLimits struct {
	step    time.Duration // for connecting, and for each command
	confirm time.Duration // for the answer to the complete mail, which a server may scan first
	quit    time.Duration // for the answer to QUIT, which changes nothing
	total   time.Duration
}

// smtpStep is a part of a session, named as errors show it.
type smtpStep string

const (
	smtpConnect   smtpStep = "the connection"
	smtpHandshake smtpStep = "the TLS handshake"
	smtpGreeting  smtpStep = "the greeting"
	smtpHello     smtpStep = "EHLO"
	smtpStartTLS  smtpStep = "STARTTLS"
	smtpLogIn     smtpStep = "the login"
	smtpSender    smtpStep = "the sender"
	smtpRecipient smtpStep = "the recipient"
	smtpData      smtpStep = "DATA"
	smtpConfirm   smtpStep = "the mail"
)

// smtpSession sends one mail over a connection of its own. It drives package smtp step by step, so that each step has
// its own time limit and its own remedy.
type smtpSession struct {
	mailSettings
	url     URL
	limits  mailLimits
	dial    Dial
	address string         // to connect to
	roots   *x509.CertPool // nil means the system's

	hostname string // of this server

	conn   net.Conn // below any TLS
	client *smtp.Client

	// These explain a failure.
	step      smtpStep
	began     time.Time // of the step
	offered   []string  // SASL mechanisms
	recipient string
}

// sendMail sends a plain text to an smtp URL, and returns nil once the server has accepted it. If the server got the
// whole mail but didn't answer, the error wraps ErrUnconfirmed. Errors contain no secrets.
//
// One refused recipient stops the mail for all, so split the URL with eachRecipient first.
func (u URL) sendMail(ctx context.Context, dial Dial, text Text) error {
	session, err := u.smtpSession()
	if err != nil {
		return fmt.Errorf("%s: %w", u, err)
	}
	session.dial = dial
	if session.clientHost == "" {
		hostname, _ := os.Hostname() // smtpClientName replaces ""
		session.hostname = fullHostname(ctx, hostname, net.DefaultResolver.LookupCNAME)
	}
	return session.send(ctx, text)
}

func (u URL) smtpSession() (*smtpSession, error) {
	settings, err := u.mailSettings(new(ignoredParts))
	if err != nil {
		return nil, err
	}
	limits := mailLimits{
		step:    max(15*time.Second, settings.timeout),
		confirm: max(45*time.Second, settings.timeout),
		quit:    time.Second,
		total:   mailWithin,
	}
	return &smtpSession{mailSettings: settings, url: u, limits: limits, address: settings.server()}, nil
}

func (s *smtpSession) send(ctx context.Context, text Text) error {
	ctx, cancel := context.WithTimeout(ctx, s.limits.total)
	defer cancel()
	if err := s.run(ctx, text); err != nil {
		return fmt.Errorf("%s: %w", s.url, s.explain(err))
	}
	return nil
}

func (s *smtpSession) run(ctx context.Context, text Text) error {
	s.step = smtpConnect
	s.began = time.Now()
	dialing, cancel := context.WithTimeout(ctx, cmp.Or(s.timeout, s.limits.step))
	defer cancel()
	conn, err := s.dial.orDefault()(dialing, "tcp", s.address)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	s.conn = &smtpLimitedConn{Conn: conn}

	if err := s.greet(); err != nil {
		return err
	}
	err = s.submit(text)
	_, refused := errors.AsType[*textproto.Error](err)
	if err == nil || refused {
		conn.SetDeadline(time.Now().Add(s.limits.quit))
		s.client.Quit() // a courtesy: the server has already decided
	}
	return err
}

func (s *smtpSession) submit(text Text) error {
	if err := s.secure(); err != nil {
		return err
	}
	if err := s.logIn(); err != nil {
		return err
	}
	if err := s.addressMail(); err != nil {
		return err
	}
	return s.transfer(s.message(text, time.Now()))
}

// begin starts a step and its time limit.
func (s *smtpSession) begin(step smtpStep, limit time.Duration) {
	s.step = step
	s.began = time.Now()
	s.conn.SetDeadline(s.began.Add(limit)) // if the connection is closed, the step fails
}

func (s *smtpSession) greet() (err error) {
	conn := s.conn
	if s.implicitTLS {
		s.begin(smtpHandshake, s.limits.step)
		encrypted := tls.Client(conn, s.tlsConfig())
		if err := encrypted.Handshake(); err != nil {
			return err
		}
		conn = encrypted
	}
	s.begin(smtpGreeting, s.limits.step)
	s.client, err = smtp.NewClient(conn, s.host)
	if err != nil {
		return err
	}
	s.begin(smtpHello, s.limits.step)
	return s.client.Hello(cmp.Or(s.clientHost, smtpClientName(s.hostname, conn.LocalAddr())))
}

func (s *smtpSession) tlsConfig() *tls.Config {
	return &tls.Config{ServerName: s.host, RootCAs: s.roots, InsecureSkipVerify: s.skipTLSVerify}
}

// secure switches to TLS if the URL and the server allow it. If that fails, it never continues without TLS.
func (s *smtpSession) secure() error {
	if s.implicitTLS || !s.startTLS {
		return nil
	}
	offered, _ := s.client.Extension("STARTTLS")
	switch {
	case offered:
		s.begin(smtpStartTLS, s.limits.step)
		return s.client.StartTLS(s.tlsConfig())
	case s.requireStartTLS:
		return smtpOwnError("the server doesn't offer STARTTLS: use port 587 or 465, or remove requirestarttls")
	}
	return nil
}

func (s *smtpSession) logIn() error {
	if s.auth == smtpNoAuth {
		return nil
	}
	_, encrypted := s.client.TLSConnectionState()
	exposed := !encrypted && s.needsEncryption()
	switch {
	case exposed && s.startTLS:
		return smtpOwnError("the server doesn't offer STARTTLS, and the password needs encryption: " +
			"use port 587 or 465, or remove the user and the password")
	case exposed:
		return smtpOwnError("the password needs encryption: remove usestarttls=no")
	}
	s.begin(smtpLogIn, s.limits.step)
	_, offered := s.client.Extension("AUTH")
	s.offered = strings.Fields(strings.ToUpper(offered))
	mechanism := s.mechanism(s.offered)
	if mechanism == smtpCRAMMD5 && fips140.Enforced() { // MD5 would panic
		return smtpOwnError("GODEBUG=fips140=only forbids CRAM-MD5: use auth=plain with TLS, or fips140=on")
	}
	return s.client.Auth(s.authFor(mechanism))
}

func (s *smtpSession) addressMail() error {
	s.begin(smtpSender, s.limits.step)
	if err := s.client.Mail(s.from); err != nil {
		return err
	}
	for _, recipient := range s.to {
		s.recipient = recipient
		s.begin(smtpRecipient, s.limits.step)
		if err := s.client.Rcpt(recipient); err != nil {
			return err
		}
	}
	return nil
}

// transfer sends the mail and waits for the server to accept it. It doesn't use Client.Data, whose error is the same
// for a mail that was cut short and one that wasn't confirmed.
func (s *smtpSession) transfer(message []byte) error {
	s.begin(smtpData, s.limits.step)
	wire := s.client.Text
	if err := wire.PrintfLine("DATA"); err != nil {
		return err
	}
	if _, _, err := wire.ReadResponse(354); err != nil {
		return err
	}
	w := wire.DotWriter()
	if _, err := w.Write(message); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	s.begin(smtpConfirm, s.limits.confirm)
	_, _, err := wire.ReadResponse(250)
	return err
}

// fullHostname adds the domain to a short host name, as hostname -f does. If that fails, it returns the name as it is.
func fullHostname(ctx context.Context, name string, canonical func(context.Context, string) (string, error)) string {
	if strings.Contains(name, ".") {
		return name
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the alarm may be about the name server
	defer cancel()
	full, err := canonical(ctx, name)
	if err != nil {
		return name
	}
	return strings.TrimSuffix(full, ".")
}

// smtpDomain matches the names that servers accept in EHLO. Strict ones refuse a name without a domain.
var smtpDomain = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9-]*(\.[A-Za-z0-9-]+)+$`)

// smtpClientName returns the name for EHLO: the host name, or the local address if the name is useless (RFC 5321, 4.1.4).
func smtpClientName(hostname string, local net.Addr) string {
	first, _, _ := strings.Cut(hostname, ".")
	if first != "localhost" && smtpDomain.MatchString(hostname) {
		return hostname
	}
	ip := local.(*net.TCPAddr).IP
	if ip.To4() == nil {
		return "[IPv6:" + ip.String() + "]"
	}
	return "[" + ip.String() + "]"
}

// smtpLimitedConn is a connection that fails after it has read smtpMaxRead bytes.
type smtpLimitedConn struct {
	net.Conn
	read int
}

// Read implements io.Reader.
func (c *smtpLimitedConn) Read(b []byte) (int, error) {
	if c.read >= smtpMaxRead {
		return 0, errors.New("the answer is too long")
	}
	n, err := c.Conn.Read(b)
	c.read += n
	return n, err
}
