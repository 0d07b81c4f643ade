//go:build system

package upgrade

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// mockServices stands in for all notification services, on loopback. Its proxy leads all host names to it.
type mockServices struct {
	secure *httptest.Server
	plain  *httptest.Server // also the proxy
	mail   net.Listener
	caFile string

	mu       sync.Mutex
	messages []string
}

func newMockServices(t *testing.T) *mockServices {
	m := &mockServices{caFile: filepath.Join(t.TempDir(), "ca.pem")}
	certificate := servicesCertificate(t)
	write(t, m.caFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]})))
	m.secure = httptest.NewUnstartedServer(m)
	m.secure.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	m.secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	m.secure.StartTLS()
	t.Cleanup(m.secure.Close)
	m.plain = httptest.NewServer(m)
	t.Cleanup(m.plain.Close)
	m.mail = listen(t, "127.0.0.1", "0")
	go func() {
		for {
			conn, err := m.mail.Accept()
			if err != nil {
				return
			}
			go m.serveMail(textproto.NewConn(conn))
		}
	}()
	return m
}

func servicesCertificate(t *testing.T) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testaid.NoError(t, err)
	template := &x509.Certificate{
		NotAfter:    time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		DNSNames: strings.Fields(`chat.test discord.com chat.googleapis.com maker.ifttt.com joinjoaomgcd.appspot.com
			open.larksuite.com notifiarr.com api.opsgenie.com events.pagerduty.com api.pushbullet.com api.pushover.net
			hooks.slack.com slack.com acme.webhook.office.com api.telegram.org qyapi.weixin.qq.com`),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	testaid.NoError(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// environment returns the variables that lead a program to the mock.
func (m *mockServices) environment() []string {
	return []string{"HTTPS_PROXY=" + m.plain.URL, "HTTP_PROXY=" + m.plain.URL, "NO_PROXY=", "no_proxy=",
		"SSL_CERT_FILE=" + m.caFile, "SSL_CERT_DIR=" + filepath.Dir(m.caFile)} // reading the system's is slow
}

// expand replaces {tls}, {plain} and {mail} with the mock's addresses.
func (m *mockServices) expand(text string) string {
	return strings.NewReplacer("{tls}", m.secure.Listener.Addr().String(), "{plain}", m.plain.Listener.Addr().String(),
		"{mail}", m.mail.Addr().String()).Replace(text)
}

// take returns the requests and mails since the last call.
func (m *mockServices) take() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	messages := m.messages
	m.messages = nil
	return messages
}

func (m *mockServices) record(message string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.messages = append(m.messages, message)
}

// ServeHTTP implements http.Handler.
func (m *mockServices) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodConnect:
		m.tunnel(w)
	case r.URL.Path == "/307":
		http.Redirect(w, r, "/moved", http.StatusTemporaryRedirect)
	case r.URL.Path == "/308":
		http.Redirect(w, r, "/moved", http.StatusPermanentRedirect)
	default:
		host := strings.TrimSuffix(r.Host, ":443")
		body, _ := io.ReadAll(r.Body) // a cut body fails the comparison
		var compact bytes.Buffer
		if json.Compact(&compact, body) == nil {
			body = compact.Bytes()
		}
		m.record(fmt.Sprintf("%s <%s%s> <?%s> %v %s", r.Method, host, r.URL.Path, r.URL.RawQuery, r.Header, body))
		io.WriteString(w, confirmationOf(host))
	}
}

// confirmationOf returns the answer with which a service accepts a message.
func confirmationOf(host string) string {
	switch host {
	case "hooks.slack.com":
		return "ok"
	case "acme.webhook.office.com":
		return "1"
	case "api.pushover.net":
		return `{"status": 1}`
	case "open.larksuite.com":
		return `{"code": 0}`
	case "api.telegram.org":
		return `{"ok": true}`
	}
	return `{"ok": true, "success": true, "code": 200, "errcode": 0, "status": "success", "result": "success",
		"room_id": "!ops:chat.test", "event_id": "$1"}`
}

// tunnel connects a client of the proxy to the mock's TLS server, whatever host it has asked for.
func (m *mockServices) tunnel(w http.ResponseWriter) {
	far, err := net.Dial("tcp", m.secure.Listener.Addr().String())
	if err != nil {
		return
	}
	defer far.Close()
	near, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer near.Close()
	io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
	go io.Copy(near, far)
	io.Copy(far, near)
}

func (m *mockServices) serveMail(conn *textproto.Conn) {
	defer conn.Close()
	conn.PrintfLine("220 mail.test")
	envelope := ""
	for {
		line, err := conn.ReadLine()
		if err != nil || line == "QUIT" {
			conn.PrintfLine("221 bye")
			return
		}
		envelope += line + "\n"
		if line == "DATA" {
			conn.PrintfLine("354 continue")
			body, _ := conn.ReadDotBytes() // a cut body fails the comparison
			m.record(envelope + string(body))
			envelope = ""
		}
		conn.PrintfLine("250 ok")
	}
}
