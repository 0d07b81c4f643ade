package delivery

import (
	"cmp"
	"crypto/hmac"
	"crypto/md5"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// The account on an smtpServer.
const (
	smtpTestUser     = "robot"
	smtpTestPassword = "hushhush"
)

// What an smtpServer can do instead of answering.
const (
	smtpSilence  = "silence"
	smtpHangUp   = "hang up"
	smtpEcho     = "echo"
	smtpShutDown = "shut down" // answer 421, and hang up
)

// smtpServer is a mail server for one session, with a certificate for example.com.
type smtpServer struct {
	implicitTLS bool
	noStartTLS  bool
	onlyHELO    bool   // it accepts HELO even if it refuses EHLO
	auth        string // the mechanisms that it offers; if there are any, it requires a login
	// at is the command that gets answer instead of the usual one. "greeting", "handshake" and "." count as commands.
	at, answer string
	reached    func() // is called at that command, unless it is nil

	certificate tls.Certificate
	conn        net.Conn
	wire        *textproto.Conn
	encrypted   bool
	loggedIn    bool
	closeNotify bool     // the client has ended TLS properly
	heard       []string // the commands, with "." for a complete mail
}

// start returns the server's address, the pool that trusts it, and a function that waits until the client has closed the
// connection and returns the commands.
func (s *smtpServer) start(t *testing.T) (string, *x509.CertPool, func() string) {
	donor := httptest.NewTLSServer(nil)
	donor.Close()
	s.certificate = donor.TLS.Certificates[0]
	roots := x509.NewCertPool()
	roots.AddCert(donor.Certificate())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	done := make(chan struct{})
	go func() {
		defer close(done)
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		s.conn = conn
		s.wire = textproto.NewConn(conn)
		s.serve()
		io.Copy(io.Discard, conn)
	}()
	return listener.Addr().String(), roots, func() string {
		select {
		case <-done:
		case <-time.After(10 * time.Second):
			t.Fatal("the connection is still open")
		}
		return strings.Join(s.heard, "\n") + "\n"
	}
}

func (s *smtpServer) serve() {
	if s.implicitTLS && !s.encrypt() {
		return
	}
	if !s.misbehave("greeting", "") {
		s.wire.PrintfLine("220 example.com")
	}
	for {
		line, err := s.wire.ReadLine()
		if err != nil {
			s.closeNotify = s.encrypted && err == io.EOF
			return
		}
		s.heard = append(s.heard, line)
		verb, rest, _ := strings.Cut(line, " ")
		if !s.misbehave(verb, line) {
			s.obey(verb, rest)
		}
	}
}

// misbehave reports whether it has dealt with the command.
func (s *smtpServer) misbehave(verb, line string) bool {
	if verb == "HELO" && !s.onlyHELO {
		verb = "EHLO"
	}
	if verb != s.at {
		return false
	}
	if s.reached != nil {
		s.reached()
	}
	switch s.answer {
	case smtpSilence:
		io.Copy(io.Discard, s.conn)
	case smtpHangUp:
		s.conn.Close()
	case smtpShutDown:
		s.wire.PrintfLine("421 shutting down")
		s.conn.Close()
	case smtpEcho:
		s.wire.PrintfLine("500 what is %s", line)
	default:
		s.wire.PrintfLine("%s", s.answer)
	}
	return true
}

func (s *smtpServer) obey(verb, rest string) {
	switch {
	case verb == "EHLO":
		s.wire.PrintfLine("250-example.com")
		if !s.encrypted && !s.noStartTLS {
			s.wire.PrintfLine("250-STARTTLS")
		} else if s.auth != "" {
			s.wire.PrintfLine("250-AUTH %s", s.auth)
		}
		s.wire.PrintfLine("250-SMTPUTF8")
		s.wire.PrintfLine("250 8BITMIME")
	case verb == "STARTTLS":
		s.wire.PrintfLine("220 continue")
		s.encrypt()
	case verb == "AUTH":
		s.wire.PrintfLine("%s", s.logIn(rest))
	case verb == "MAIL" && s.auth != "" && !s.loggedIn:
		s.wire.PrintfLine("530 5.7.0 log in first")
	case verb == "DATA":
		s.wire.PrintfLine("354 continue")
		if _, err := s.wire.ReadDotBytes(); err != nil {
			return
		}
		s.heard = append(s.heard, ".")
		if !s.misbehave(".", "") {
			s.wire.PrintfLine("250 queued")
		}
	case verb == "QUIT":
		s.wire.PrintfLine("221 bye")
	default:
		s.wire.PrintfLine("250 ok")
	}
}

func (s *smtpServer) encrypt() bool {
	if s.misbehave("handshake", "") {
		return false
	}
	conn := tls.Server(strictConn{s.conn}, &tls.Config{Certificates: []tls.Certificate{s.certificate}})
	s.conn = conn
	s.wire = textproto.NewConn(conn)
	s.encrypted = conn.Handshake() == nil
	return s.encrypted
}

// logIn returns the final answer to AUTH.
func (s *smtpServer) logIn(arguments string) string {
	mechanism, encoded, _ := strings.Cut(arguments, " ")
	if !strings.Contains(s.auth, mechanism) {
		return "504 5.7.4 unknown mechanism"
	}
	initial, _ := base64.StdEncoding.DecodeString(encoded)
	switch mechanism {
	case "PLAIN":
		s.loggedIn = string(initial) == "\x00"+smtpTestUser+"\x00"+smtpTestPassword
	case "LOGIN":
		user := cmp.Or(string(initial), s.ask("User Name"))
		s.loggedIn = s.ask("Password") == smtpTestPassword && user == smtpTestUser
	case "CRAM-MD5":
		hash := hmac.New(md5.New, []byte(smtpTestPassword))
		hash.Write([]byte("<1@example.com>"))
		s.loggedIn = s.ask("<1@example.com>") == fmt.Sprintf("%s %x", smtpTestUser, hash.Sum(nil))
	case "XOAUTH2":
		s.loggedIn = string(initial) == "user="+smtpTestUser+"\x01auth=Bearer "+smtpTestPassword+"\x01\x01"
		if !s.loggedIn {
			s.ask(`{"status":"401"}`)
		}
	}
	if !s.loggedIn {
		return "535 5.7.8 wrong credentials"
	}
	return "235 welcome"
}

func (s *smtpServer) ask(challenge string) string {
	s.wire.PrintfLine("334 %s", base64.StdEncoding.EncodeToString([]byte(challenge)))
	line, _ := s.wire.ReadLine()
	reply, _ := base64.StdEncoding.DecodeString(line)
	return string(reply)
}
