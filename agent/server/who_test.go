package server_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// secretName is a node name that a client without a key must never see.
const secretName = "db-prod-3"

// runWithKey starts the first agent of a cluster, with a key. changes can adjust its configuration.
func runWithKey(t *testing.T, key trust.Key, changes ...func(*daemon.Config)) (d *daemon.Daemon, keyFile string) {
	t.Helper()
	keyFile = filepath.Join(t.TempDir(), "cluster.key")
	testaid.NoError(t, trust.WriteFile(keyFile, key))
	cfg := daemon.Config{
		Name: secretName, Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: t.TempDir(), First: true,
		KeyFile: keyFile, Log: slog.New(slog.DiscardHandler),
	}
	for _, change := range changes {
		change(&cfg)
	}
	d, err := daemon.Open(cfg)
	testaid.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-ended, d.Close()); err != nil {
			t.Error(err)
		}
	})
	return d, keyFile
}

// withKey returns a client's TLS configuration. It doesn't verify the server, so that tests see all that the server sends.
func withKey(t *testing.T, key trust.Key, role awa.Role) *tls.Config {
	t.Helper()
	ring, err := trust.NewClient([]trust.Key{key}, role)
	testaid.NoError(t, err)
	config := ring.Client(trust.Target{})
	config.VerifyConnection = nil
	return config
}

// caller is a client of an agent. The tests of pkg/trust cover the other kinds of rejected certificates.
type caller struct {
	config *tls.Config // nil: no TLS at all
	role   awa.Role    // "" if the agent must reject it
}

// dial opens a connection, which is closed when the test ends.
func dial(t *testing.T, d *daemon.Daemon, config *tls.Config) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", d.Addr())
	testaid.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	if config == nil {
		return conn
	}
	return tls.Client(conn, config)
}

// ask makes a call, such as "GET /ping". answer has the headers and the body.
func ask(conn net.Conn, call, body string) (status int, answer string, err error) {
	if call == "GET /v1/outages" {
		call += "?node=" + secretName
	}
	if !strings.Contains(call, "?") {
		call += "?state=-1" // which /sync requires
	}
	_, err = fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", call, len(body), body)
	if err != nil {
		return 0, "", err
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: strings.Fields(call)[0]})
	if err != nil {
		return 0, "", err
	}
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, fmt.Sprint(resp.Header, string(b)), err
}

// calls returns every call with the role that it needs, and some that don't exist.
func calls() map[string]awa.Role {
	all := map[string]awa.Role{"HEAD /status": awa.RoleCheck, "GET /nothing": "", "GET /": "", "DELETE /push": "",
		"GET /push": "", "POST /status": ""}
	maps.Copy(all, server.Routes())
	return all
}

// TestAccess tries every call with every kind of client.
func TestAccess(t *testing.T) {
	key := trust.NewKey()
	d, _ := runWithKey(t, key)
	member := withKey(t, key, awa.RoleMember)
	var before string
	testaid.Eventually(t, "the agent has registered itself", func() bool {
		_, before, _ = ask(dial(t, d, member), "GET /sync", "")
		return strings.Contains(before, `"CREATE"`) && strings.Contains(before, "Awa-Digest")
	})
	for name, c := range map[string]caller{
		"plain HTTP":      {},
		"no certificate":  {config: &tls.Config{InsecureSkipVerify: true}},
		"other cluster's": {config: withKey(t, trust.NewKey(), awa.RoleMember)},
		"check role":      {withKey(t, key, awa.RoleCheck), awa.RoleCheck},
		"member role":     {member, awa.RoleMember},
	} {
		body := `{"action":"DELETE","data":{"id":1}}`
		if c.role == awa.RoleMember { // a member's DELETE would succeed and change the list
			body = "{}"
		}
		for call, need := range calls() {
			conn := dial(t, d, c.config)
			status, answer, err := ask(conn, call, body)
			if secure, ok := conn.(*tls.Conn); ok {
				answer += string(secure.ConnectionState().PeerCertificates[0].Raw)
			}
			if !c.expects(call, need, status, answer) || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s: %s = %d %q, %v; want this caller's answer to a call that needs %v",
					name, call, status, answer, err, need)
			}
			conn.Close()
		}
	}
	for range 5 { // the answer must get through TLS although the body is not read
		if status, answer, err := ask(dial(t, d, member), "POST /v1/changes", strings.Repeat("x", 2<<20)); status != 413 {
			t.Errorf("a body of 2 MiB: %d %s, %v", status, answer, err)
		}
	}
	if _, after, _ := ask(dial(t, d, member), "GET /sync", ""); after != before {
		t.Errorf("the list changed from\n%s\nto\n%s", before, after)
	}
}

// expects reports whether an answer is right for the caller. status is 0 if there was no answer.
func (c caller) expects(call string, need awa.Role, status int, answer string) bool {
	has := func(text string) bool { return strings.Contains(answer, text) || strings.HasPrefix(call, "HEAD") }
	learns := strings.Contains(answer, secretName) || strings.Contains(answer, "127.0.0.1")
	switch {
	case c.config == nil:
		return status == http.StatusBadRequest && has("plain_http") && !learns
	case c.role == "":
		return status == 0 && !learns
	case need == "":
		return status == http.StatusNotFound || status == http.StatusMethodNotAllowed
	case !c.role.May(need):
		return status == http.StatusForbidden && has(`"code":"forbidden"`) && !learns
	case need == awa.RoleCheck:
		return status == http.StatusOK && has(secretName)
	}
	return status == http.StatusBadRequest // access was granted, and the empty body is invalid
}

// Only the cluster key shows an agent's channels, because an id lets its reader test guesses of a URL.
func TestAccess_channels(t *testing.T) {
	script := filepath.Join(t.TempDir(), "script")
	testaid.NoError(t, testaid.WriteProgram(script, []byte("#!/bin/sh\n"), 0o755))
	id := delivery.ScriptID(script)
	key := trust.NewKey()
	d, _ := runWithKey(t, key, func(cfg *daemon.Config) {
		cfg.OnEvent = script
		cfg.Web = "127.0.0.1:0"
	})
	answerTo := func(conn net.Conn, call string, wantStatus int) string {
		t.Helper()
		status, answer, err := ask(conn, call, "")
		if err != nil || status != wantStatus {
			t.Fatalf("%s: %d %s, %v, want the status %d", call, status, answer, err, wantStatus)
		}
		return answer
	}
	hidesChannels := func(conn net.Conn, call string) {
		t.Helper()
		answer := answerTo(conn, call, http.StatusOK)
		leaks := strings.Contains(answer, "channels") || strings.Contains(answer, id)
		if leaks || !strings.Contains(answer, secretName) {
			t.Errorf("%s must show the node without its channels: %s", call, answer)
		}
	}

	member := dial(t, d, withKey(t, key, awa.RoleMember))
	testaid.Eventually(t, "the agent has checked its own node", func() bool {
		_, answer, _ := ask(member, "GET /v1/status?cached=1", "")
		return strings.Contains(answer, `"verdict":"online"`)
	})
	if answer := answerTo(member, "GET /ping", http.StatusOK); !strings.Contains(answer, `"channels":[{"id":"`+id) {
		t.Errorf("the cluster key doesn't see the channel: %s", answer)
	}
	if answer := answerTo(member, "GET /v1/sent?channel="+id, http.StatusOK); !strings.Contains(answer, `{"sent":[`) {
		t.Errorf("the cluster key doesn't see what was sent: %s", answer)
	}
	answerTo(member, "GET /v1/sent?channel=other", http.StatusBadRequest)

	check := dial(t, d, withKey(t, key, awa.RoleCheck))
	for _, path := range []string{"/v1/status", "/v1/status?cached=1", "/v1/view", "/status", "/ping"} {
		hidesChannels(check, "GET "+path)
	}
	known := answerTo(check, "GET /v1/sent?channel="+id, http.StatusForbidden)
	if unknown := answerTo(check, "GET /v1/sent?channel=other", http.StatusForbidden); unknown != known {
		t.Errorf("with a check key, known and unknown channel ids get different answers:\n%s\n%s", known, unknown)
	}

	web, err := net.Dial("tcp", d.WebAddr())
	testaid.NoError(t, err)
	defer web.Close()
	for _, path := range []string{"/sd?", "/?others=show", "/metrics?", "/check?node=" + secretName} {
		hidesChannels(web, "GET "+path)
	}
	for _, path := range []string{"/ping", "/v1/status", "/v1/sent?channel=" + id} {
		answerTo(web, "GET "+path, http.StatusNotFound)
	}
}

// A check key can neither exchange the cluster's channels, nor see the ids of those that a reload has dropped.
func TestAccess_sharedAndDroppedChannels(t *testing.T) {
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(chat.Close)
	var urls notifyconfig.Setting
	testaid.NoError(t, urls.UnmarshalText([]byte(`"generic+`+chat.URL+`/ops"`)))
	id := urls.Targets[0].URL.ID()
	key := trust.NewKey()
	d, _ := runWithKey(t, key, func(cfg *daemon.Config) { cfg.Notify = urls.Targets })
	member := dial(t, d, withKey(t, key, awa.RoleMember))
	check := dial(t, d, withKey(t, key, awa.RoleCheck))
	awaitPing := func(want string) {
		t.Helper()
		testaid.Eventually(t, "the ping answer has "+want, func() bool {
			_, answer, _ := ask(member, "GET /ping", "")
			return strings.Contains(answer, want)
		})
	}
	awaitPing(id)

	const exchange = "POST /v1/notify/shared"
	if status, answer, err := ask(member, exchange, "{}"); status != http.StatusOK || !strings.Contains(answer, id) {
		t.Errorf("with the cluster key, %s = %d %s, %v; want 200 and the id", exchange, status, answer, err)
	}
	if status, answer, err := ask(check, exchange, "{}"); status != http.StatusForbidden || strings.Contains(answer, id) {
		t.Errorf("with a check key, %s = %d %s, %v; want 403", exchange, status, answer, err)
	}

	d.Reconfigure(daemon.Config{})
	awaitPing(`"dropped_channels":["` + id)
	for _, path := range []string{"/ping", "/v1/status", "/v1/view", "/status"} {
		status, answer, err := ask(check, "GET "+path, "")
		if status != http.StatusOK || strings.Contains(answer, "dropped_channels") || strings.Contains(answer, id) {
			t.Errorf("with a check key, GET %s = %d %s, %v; want 200 without channels", path, status, answer, err)
		}
	}
}

// After a key is removed, its open connections get the same refusal for every call, and are then closed.
func TestAccess_removedKey(t *testing.T) {
	old := trust.NewKey()
	d, keyFile := runWithKey(t, old)
	open := map[string]net.Conn{}
	for call := range calls() {
		conn := dial(t, d, withKey(t, old, awa.RoleMember))
		if status, answer, err := ask(conn, "GET /ping", ""); err != nil || status != http.StatusOK {
			t.Fatalf("GET /ping = %d %s, %v; want 200", status, answer, err)
		}
		open[call] = conn
	}
	testaid.NoError(t, os.WriteFile(keyFile, []byte(trust.NewKey().Line()+"\n"), 0o600))
	testaid.NoError(t, d.Reload())
	const want = "{\"error\":\"the agent does not accept the key of this connection any more: reconnect with the " +
		"current key file\",\"code\":\"forbidden\"}"
	for call := range calls() {
		method, _, _ := strings.Cut(call, " ")
		status, answer, err := ask(open[call], call, "{}")
		wrongBody := method != "HEAD" && !strings.HasSuffix(answer, want)
		if err != nil || status != http.StatusForbidden || wrongBody || strings.Contains(answer, "Allow") {
			t.Errorf("%s = %d %s, %v; want 403 %q without Allow", call, status, answer, err, want)
		}
		if n, err := open[call].Read(make([]byte, 1)); n != 0 || !errors.Is(err, io.EOF) {
			t.Errorf("%s: the connection stays open: %v", call, err)
		}
	}
}
