package delivery

import (
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/smtp"
	"net/textproto"
	"strings"
	"unicode"
)

// smtpClient speaks the commands of SMTP (RFC 5321). A refusal is a *textproto.Error.
//
// It replaces smtp.Client, which hangs up on a refusing greeting, loses a 421 in answer to EHLO, and sends a stray "*"
// after a refused login.
type smtpClient struct {
	conn       net.Conn // a *tls.Conn once it is encrypted
	wire       *textproto.Conn
	extensions map[string]string // from the last EHLO, with their parameters, in upper case
}

// use makes conn the connection for all further commands. It drops unread answers, which TLS hasn't protected.
func (c *smtpClient) use(conn net.Conn) {
	c.conn = conn
	c.wire = textproto.NewConn(conn)
}

func (c *smtpClient) encrypt(config *tls.Config) error {
	encrypted := tls.Client(c.conn, config)
	c.use(encrypted)
	return encrypted.Handshake()
}

// ask sends a line and returns the answer. Its code must begin with the digits of want, unless want is 0.
func (c *smtpClient) ask(want int, line string) (code int, text string, err error) {
	if strings.ContainsAny(line, "\r\n") {
		return 0, "", smtpOwnError("an address or clienthost contains a line break: remove it from the URL")
	}
	if err := c.wire.PrintfLine("%s", line); err != nil {
		return 0, "", err
	}
	return c.wire.ReadResponse(want)
}

// command is like ask, for an answer whose text doesn't matter.
func (c *smtpClient) command(want int, line string) error {
	_, _, err := c.ask(want, line)
	return err
}

// hello sends EHLO and notes the extensions. If the server refuses it and stays connected, hello tries HELO.
func (c *smtpClient) hello(name string) error {
	const closing = 421
	c.extensions = map[string]string{}
	_, text, err := c.ask(250, "EHLO "+name)
	if code := refusalCode(err); code != 0 && code != closing {
		return c.command(250, "HELO "+name)
	}
	if err != nil {
		return err
	}
	_, extensions, _ := strings.Cut(strings.ToUpper(text), "\n") // the first line is the server's name
	for line := range strings.SplitSeq(extensions, "\n") {
		keyword, parameters, _ := strings.Cut(line, " ")
		c.extensions[keyword] = parameters
	}
	return nil
}

// authenticate logs in (RFC 4954).
func (c *smtpClient) authenticate(auth smtp.Auth) error {
	const accepted, challenged = 235, 334
	mechanism, reply, err := auth.Start(new(smtp.ServerInfo))
	if err != nil {
		return err
	}
	line := strings.TrimSpace("AUTH " + mechanism + " " + base64.StdEncoding.EncodeToString(reply))
	for {
		code, text, err := c.ask(challenged, line)
		if code == accepted {
			return nil
		}
		if err != nil {
			return err
		}
		challenge, err := base64.StdEncoding.DecodeString(text)
		if err == nil {
			reply, err = auth.Next(challenge, true)
		}
		if err != nil {
			c.command(501, "*") // cancels the login, so that QUIT is understood
			return smtpOwnError("the login failed: " + err.Error())
		}
		line = base64.StdEncoding.EncodeToString(reply)
	}
}

// mailFrom starts a mail. It asks for SMTPUTF8 only if an address needs that, because a relay bounces such a mail if the
// next server lacks the extension.
func (c *smtpClient) mailFrom(sender string, recipients []string) error {
	line := "MAIL FROM:<" + sender + ">"
	if _, offered := c.extensions["8BITMIME"]; offered {
		line += " BODY=8BITMIME"
	}
	needsUTF8 := strings.ContainsFunc(sender+strings.Join(recipients, ""), func(r rune) bool { return r > unicode.MaxASCII })
	if _, offered := c.extensions["SMTPUTF8"]; offered && needsUTF8 {
		line += " SMTPUTF8"
	}
	return c.command(250, line)
}
