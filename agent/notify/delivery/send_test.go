package delivery

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/router"
	"go.uber.org/goleak"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// example is a URL of a service, with the answers that its documentation describes.
type example struct {
	url      string
	endpoint string // the start of the last request's address
	status   int
	success  string
	refusal  string // an answer with status 200 that is not a success
}

const (
	pagerDutyURL = "pagerduty:///R0GEHEIM890123456789012345678901"
	slackToken   = "TGEHEIM00-BGEHEIM00-GEHEIMGEHEIMGEHEIMGEHEIM"
	loginPage    = "<!DOCTYPE html><html>Log in</html>"
)

func examples() map[string]example {
	googleChat := example{"://chat.googleapis.com/v1/spaces/A/messages?key=geheim1&token=geheim2",
		"chat.googleapis.com:443/v1/spaces/A/messages?key=geheim1&token=geheim2", 200, `{"name":"spaces/A/messages/1"}`,
		`{"error":{"message":"no"}}`}
	hangouts := googleChat
	hangouts.url = "hangouts" + hangouts.url
	googleChat.url = "googlechat" + googleChat.url
	return map[string]example{
		"bark": {"bark://:geheim@bark.test", "bark.test:443/push", 200, `{"code":200}`, `{"code":400}`},
		"discord": {"discord://geheim@1234", "discord.com:443/api/v10/webhooks/1234/geheim?wait=true", 200, `{"id":"1"}`,
			"no"},
		"generic":    {"generic+https://hook.test/geheim?key=geheim2", "hook.test:443/geheim?key=geheim2", 204, "", ""},
		"googlechat": googleChat,
		"gotify": {"gotify://push.test/sub/Ageheim.0123456", "push.test:443/sub/message?token=Ageheim.0123456", 200,
			`{"id":1}`, "no"},
		"hangouts": hangouts,
		"ifttt": {"ifttt://geheim?events=down", "maker.ifttt.com:443/trigger/down/with/key/geheim", 200,
			"Congratulations! You've fired the down event", `{"errors":[{"message":"no"}]}`},
		"join": {"join://shoutrrr:geheim@join?devices=a", "joinjoaomgcd.appspot.com:443/_ah/api/messaging/v1/sendPush?", 200,
			`{"success":true}`, `{"success":false,"errorMessage":"no"}`},
		"lark": {"lark://open.larksuite.com/geheim?secret=geheim2", "open.larksuite.com:443/open-apis/bot/v2/hook/geheim",
			200, `{"code":0,"msg":"success"}`, `{"code":19021,"msg":"no"}`},
		"matrix": {"matrix://me:geheim@matrix.test?rooms=ops:matrix.test",
			"matrix.test:443/_matrix/client/v3/rooms/%21r:matrix.test/send/m.room.message/", 200,
			`{"access_token":"geheim2","room_id":"!r:matrix.test","event_id":"$1"}`,
			`{"access_token":"geheim2","room_id":"!r:matrix.test"}`},
		"mattermost": {"mattermost://chat.test:8065/geheim", "chat.test:8065/hooks/geheim", 200, "ok", "no"},
		"notifiarr": {"notifiarr://geheim?channel=1", "notifiarr.com:443/api/v1/notification/passthrough/geheim", 200,
			`{"result":"success"}`, `{"result":"error"}`},
		"ntfy": {"ntfy://me:geheim@ntfy.test/geheim2", "ntfy.test:443/geheim2", 200, `{"id":"a","event":"message"}`, "no"},
		"opsgenie": {"opsgenie://api.eu.opsgenie.com/geheim", "api.eu.opsgenie.com:443/v2/alerts", 202,
			`{"result":"Request will be processed","requestId":"1"}`, "no"},
		"pagerduty": {pagerDutyURL, "events.pagerduty.com:443/v2/enqueue", 202, `{"status":"success"}`,
			`{"status":"invalid event"}`},
		"pushbullet": {"pushbullet://o.geheim89012345678901234567890123", "api.pushbullet.com:443/v2/pushes", 200,
			`{"iden":"a"}`, `{"error":{"message":"no"}}`},
		"pushover": {"pushover://shoutrrr:geheim@geheim2", "api.pushover.net:443/1/messages.json", 200, `{"status":1}`,
			`{"status":0,"errors":["no"]}`},
		"rocketchat": {"rocketchat://chat.test/geheim/geheim2", "chat.test:443/hooks/geheim/geheim2", 200,
			`{"success":true}`, `{"success":false}`},
		"signal": {"signal://me:geheim@signal.test/+1234/+5678", "signal.test:8080/v2/send", 201, `{"timestamp":"1"}`,
			`{"error":"no"}`},
		"slack": {"slack://hook:" + slackToken + "@webhook", "hooks.slack.com:443/services/TGEHEIM00/BGEHEIM00/G", 200, "ok",
			"no_text"},
		"slack API": {"slack://xoxb:" + slackToken + "@C123", "slack.com:443/api/chat.postMessage", 200, `{"ok":true}`,
			`{"ok":false,"error":"no"}`},
		"teams": {"teams+https://prod-1.westus.logic.azure.com:443/workflows/geheim/invoke?sig=geheim2&sp=%2Frun",
			"prod-1.westus.logic.azure.com:443/workflows/geheim/invoke?sig=geheim2&sp=%2Frun", 202, "", "no"},
		"teams connector": {"teams://a@b/geheim/c/d?host=e.webhook.office.com",
			"e.webhook.office.com:443/webhookb2/a@b/IncomingWebhook/geheim/c/d", 200, "1", "delivery failed"},
		"teams Power Platform": {"teams://a.environment.api.powerplatform.com/geheim/invoke?api-version=1&sig=geheim2",
			"a.environment.api.powerplatform.com:443/geheim/invoke?api-version=1&sig=geheim2", 202, "", "no"},
		"telegram": {"telegram://1:geheim@telegram?chats=@ops", "api.telegram.org:443/bot1:geheim/sendMessage", 200,
			`{"ok":true}`, `{"ok":false,"description":"no"}`},
		"wecom": {"wecom://geheim", "qyapi.weixin.qq.com:443/cgi-bin/webhook/send?key=geheim", 200, `{"errcode":0}`,
			`{"errcode":93000,"errmsg":"no"}`},
		"zulip": {"zulip://bot%40zulip.test:geheim@zulip.test:8443?stream=ops", "zulip.test:8443/api/v1/messages", 200,
			`{"result":"success"}`, `{"result":"error","msg":"no"}`},
	}
}

// serve starts a mock of the example's host.
func (e example) serve(t *testing.T, handler http.HandlerFunc) *mock {
	host, _, _ := strings.Cut(e.endpoint, ":")
	return newMock(t, host, handler)
}

// alarm has more lines than Discord has embeds, and markup that a stranger wrote.
func alarm() Text {
	return Text{Title: "web2 is offline", Severity: awa.SeverityWarning, Incident: "abc",
		Body: "<!channel> [log in](https://example.org) @everyone\r" + strings.Repeat("\nline", 15) + "\nthe end"}
}

func TestServices_allHaveAnExample(t *testing.T) {
	schemes := new(router.ServiceRouter).ListServices()
	for scheme := range services() {
		schemes = append(schemes, scheme)
	}
	for _, scheme := range schemes {
		_, accepted := services()[scheme]
		_, tested := examples()[scheme]
		hasOtherTests := scheme == "smtp" || scheme == "logger"
		if !hasOtherTests && (!accepted || !tested) {
			t.Errorf("%s: accepted is %t, tested is %t", scheme, accepted, tested)
		}
	}
}

// TestSender_Send has every HTTP service in every situation.
func TestSender_Send(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	for name, e := range examples() {
		for situation, test := range map[string]func(*testing.T){"success": e.succeeds, "proxy": e.usesProxy,
			"no network": e.hasNoNetwork, "time-out": e.timesOut, "untrusted": e.isUntrusted, "failures": e.fails} {
			t.Run(name+"/"+situation, test)
		}
	}
}

func (e example) succeeds(t *testing.T) {
	m := e.serve(t, answering(e.status, e.success))
	testaid.NoError(t, m.sender(t, e.url).Send(t.Context(), alarm()))
	requests := m.take()
	got := requests[len(requests)-1]
	if !strings.Contains(got, " "+e.endpoint) {
		t.Errorf("the request is not for %s:\n%s", e.endpoint, got)
	}
	if decoded, err := url.QueryUnescape(got); err == nil {
		got = decoded
	}
	whole := strings.Contains(got, "web2 is offline") && strings.Count(got, "line") >= 16 && strings.Contains(got, "the end")
	if !whole {
		t.Errorf("the text is cut:\n%s", got)
	}
}

func (e example) usesProxy(t *testing.T) {
	m := e.serve(t, answering(e.status, e.success))
	tunnels := m.useProxy(t, 200)
	testaid.NoError(t, m.sender(t, e.url).Send(t.Context(), alarm()))
	if requests := m.take(); len(requests) == 0 || int(tunnels.Load()) != len(requests) {
		t.Errorf("%d tunnels for %d requests", tunnels.Load(), len(requests))
	}
}

func (e example) hasNoNetwork(t *testing.T) {
	m := e.serve(t, nil)
	m.network.dial = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ENETUNREACH }
	wantFailure(t, m.sender(t, e.url).Send(t.Context(), alarm()), "network is unreachable")
}

func (e example) timesOut(t *testing.T) {
	m := e.serve(t, neverAnswering)
	m.network.answerWithin = 20 * time.Millisecond
	err := m.sender(t, e.url).Send(t.Context(), alarm())
	wantFailure(t, err, "answer")
	hangsAtLogin := strings.HasPrefix(e.url, "matrix")
	if errors.Is(err, ErrUnconfirmed) == hangsAtLogin || len(m.take()) > 1 {
		t.Errorf("the error is %v", err)
	}
}

func (e example) isUntrusted(t *testing.T) {
	m := e.serve(t, answering(e.status, e.success))
	m.network.roots = x509.NewCertPool()
	wantFailure(t, m.sender(t, e.url).Send(t.Context(), alarm()), "install the package ca-certificates")
}

func (e example) fails(t *testing.T) {
	failures := map[string]http.HandlerFunc{
		"302 Found, a redirect to login.test:": answering(302, "", "Location", "https://login.test/?next=geheim"),
		"429 Too Many Requests":                answering(429, e.success, "Retry-After", "7"),
		"500 Internal Server Error":            answering(500, loginPage),
		"403 Forbidden: ": func(w http.ResponseWriter, r *http.Request) {
			answering(403, fmt.Sprintf(`{"error":"%s %s"}`, r.URL, r.Header.Get("Authorization")))(w, r)
		},
	}
	if e.refusal != "" {
		failures["200 OK with a web page"] = answering(200, loginPage)
		failures["200 OK, but doesn't confirm"] = answering(200, e.refusal)
	}
	for want, handler := range failures {
		m := e.serve(t, handler)
		err := m.sender(t, e.url).Send(t.Context(), alarm())
		wantFailure(t, err, want)
		busy, isBusy := errors.AsType[*BusyError](err)
		if isBusy != strings.HasPrefix(want, "429") || errors.Is(err, ErrUnconfirmed) {
			t.Errorf("%s is the wrong kind of error: %#v", want, err)
		}
		if isBusy && (busy.RetryAfter != 7*time.Second || len(m.take()) != 1) {
			t.Errorf("after 429, the pause is %s or the request was repeated", busy.RetryAfter)
		}
	}
}

// These answers of the real services differ from the usual ones in their documentation.
func TestSender_Send_unusualAnswers(t *testing.T) {
	for _, c := range []struct{ service, body, failure string }{
		{"pushover", `{"info":"no active devices to send to","status":1,"request":"1"}`, "no active devices"},
		{"pushover", `{"info":"a hint","status":1,"request":"1"}`, ""},
		{"lark", `{"Extra":null,"StatusCode":0,"StatusMessage":"success"}`, ""},
		{"lark", `{"StatusCode":0,"code":19021,"msg":"sign match fail"}`, "sign match fail"},
	} {
		e := examples()[c.service]
		err := e.serve(t, answering(e.status, c.body)).sender(t, e.url).Send(t.Context(), alarm())
		if c.failure != "" {
			wantFailure(t, err, c.failure)
		} else if err != nil {
			t.Errorf("%s fails: %v", c.body, err)
		}
	}
}

func TestSender_Send_retryAfter(t *testing.T) {
	const notBusy = -1
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		want    time.Duration
	}{
		"date": {answering(503, "", "Date", "Mon, 02 Jan 2006 15:04:05 GMT", "Retry-After", "Mon, 02 Jan 2006 15:05:05 GMT"),
			time.Minute},
		"past":     {answering(429, "", "Retry-After", "Mon, 02 Jan 2006 15:05:05 GMT"), 0},
		"none":     {answering(429, ""), 0},
		"huge":     {answering(429, "", "Retry-After", "99999999999999999999"), maxPause},
		"Telegram": {answering(429, `{"ok":false,"parameters":{"retry_after":35}}`), 35 * time.Second},
		"Discord":  {answering(429, `{"retry_after":1.5}`), 1500 * time.Millisecond},
		"Matrix":   {answering(429, `{"retry_after_ms":2000}`), 2 * time.Second},
		"outage":   {answering(503, ""), notBusy},
	} {
		m := newMock(t, "api.telegram.org", c.handler)
		err := m.sender(t, "telegram://1:geheim@telegram?chats=1,2").Send(t.Context(), alarm())
		got := time.Duration(notBusy)
		wantRequests := 2 // one recipient's failure doesn't stop the other
		if busy, ok := errors.AsType[*BusyError](err); ok {
			got = busy.RetryAfter
			wantRequests = 1
		}
		if requests := m.take(); err == nil || got != c.want || len(requests) != wantRequests {
			t.Errorf("%s: the pause is %s after %d requests, want %s: %v", name, got, len(requests), c.want, err)
		}
	}
}

func TestSender_Send_redirects(t *testing.T) {
	for _, c := range []struct {
		status   int
		location string
		follows  bool
	}{
		{307, "/geheim/?a=1", true},
		{308, "https://hook.test/geheim/?a=1", true},
		{302, "/geheim/?a=1", false}, // turns the POST into a GET
		{307, "/v2/alerts", true},
		{308, "https://hook.test:443/v2/alerts?b=2", true},
		{307, "https://login.test/geheim/?a=1", false},
		{307, "https://hook.test:8443/geheim/?a=1", false},
		{307, "http://hook.test/geheim/?a=1", false},
		{307, "/geheim?a=1", false}, // a loop
	} {
		m := newMock(t, "hook.test", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/geheim" {
				answering(c.status, "", "Location", c.location)(w, r)
			}
		})
		err := m.sender(t, "generic+https://hook.test/geheim?a=1&@Authorization=key").Send(t.Context(), alarm())
		if !c.follows {
			wantFailure(t, err, "a redirect to")
			continue
		}
		testaid.NoError(t, err)
		requests := m.take()
		if last := requests[len(requests)-1]; !strings.Contains(last, "Authorization: key") ||
			!strings.Contains(last, "web2 is offline") {
			t.Errorf("after %d, the request is\n%s", c.status, last)
		}
	}
}

func TestSender_Send_redirectToWebPage(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/guarded", answering(307, "", "Location", "/page"))
	mux.Handle("/moved", answering(308, "", "Location", "https://hook.test/page"))
	mux.Handle("/page", answering(200, loginPage))
	m := newMock(t, "hook.test", mux.ServeHTTP)
	wantFailure(t, m.sender(t, "generic://hook.test/guarded").Send(t.Context(), alarm()), "needs no login")
	for _, address := range []string{"generic://me:geheim@hook.test/page", "generic://me:geheim@hook.test/moved"} {
		testaid.NoError(t, m.sender(t, address).Send(t.Context(), alarm()))
		requests := m.take()
		if last := requests[len(requests)-1]; !strings.Contains(last, basicAuth("me", "geheim")) {
			t.Errorf("the last request for %s is\n%s\nwant one with the login", address, last)
		}
	}
}

func TestSender_Send_followsRedirectToHTTPS(t *testing.T) {
	plain := httptest.NewServer(answering(308, "", "Location", "https://hook.test/geheim"))
	defer plain.Close()
	m := newMock(t, "hook.test", answering(204, ""))
	m.network.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr == "hook.test:80" {
			return new(net.Dialer).DialContext(ctx, network, plain.Listener.Addr().String())
		}
		return m.dial(ctx, network, addr)
	}
	testaid.NoError(t, m.sender(t, "generic+http://hook.test/geheim").Send(t.Context(), alarm()))
}

func TestSender_Send_endsWithContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	m := newMock(t, "ntfy.test", func(w http.ResponseWriter, r *http.Request) {
		cancel()
		neverAnswering(w, r)
	})
	if err := m.sender(t, "ntfy://ntfy.test/a").Send(ctx, alarm()); !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
}

func TestSender_Send_noHandshake(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer silent.Close()
	m := newMock(t, "ntfy.test", nil)
	m.addr = silent.Addr().String()
	m.network.sendWithin = 50 * time.Millisecond
	err = m.sender(t, "ntfy://ntfy.test/a").Send(t.Context(), alarm())
	wantFailure(t, err, "no connection within")
	if errors.Is(err, ErrUnconfirmed) {
		t.Error("a request that wasn't written is unconfirmed")
	}
	testaid.Eventually(t, "the connection is closed", func() bool { return m.open.Load() == 0 })
}

func TestSender_Send_badProxy(t *testing.T) {
	const advice = ": check the proxy proxy.test:3128 in HTTPS_PROXY"
	m := newMock(t, "ntfy.test", nil)
	m.useProxy(t, 407)
	sender := m.sender(t, "ntfy://ntfy.test/a")
	wantFailure(t, sender.Send(t.Context(), alarm()), "the proxy answers 407 Proxy Authentication Required"+advice)
	m.addr = testaid.FreeAddr(t)
	wantFailure(t, sender.Send(t.Context(), alarm()), "connection refused"+advice)
}

// The remedy for a server without TLS works for each service that can have one.
func TestSender_Send_plainHTTP(t *testing.T) {
	for name, e := range examples() {
		if services()[name].parts&plainHTTP == 0 {
			continue
		}
		plain := httptest.NewServer(answering(e.status, e.success))
		defer plain.Close()
		m := e.serve(t, nil)
		m.addr = plain.Listener.Addr().String()
		advice := "add disabletls=yes"
		fixed := e.url + "?disabletls=yes"
		switch {
		case name == "generic":
			advice = "generic+http://"
			fixed = strings.Replace(e.url, "https", "http", 1)
		case strings.Contains(e.url, "?"):
			fixed = e.url + "&disabletls=yes"
		}
		wantFailure(t, m.sender(t, e.url).Send(t.Context(), alarm()), advice)
		testaid.NoError(t, m.sender(t, fixed).Send(t.Context(), alarm()))
	}
}

func TestSender_Send_skipsVerificationOnRequest(t *testing.T) {
	for _, address := range []string{"ntfy://a.test/b?disabletlsverification=yes", "gotify://a.test/b?insecureskipverify=1"} {
		m := newMock(t, "other.test", answering(200, `{"id":1}`))
		testaid.NoError(t, m.sender(t, address).Send(t.Context(), alarm()))
	}
}

func TestURL_Call(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/geheim", answering(503, ""))
	mux.Handle("/moved", answering(302, "", "Location", "/ok"))
	mux.Handle("/ok", answering(200, ""))
	server := httptest.NewServer(mux)
	defer server.Close()
	testaid.NoError(t, mustParse(t, server.URL+"/moved").Call(t.Context(), nil))
	closed := testaid.FreeAddr(t)
	for host, want := range map[string]string{
		server.Listener.Addr().String(): "/… answers 503 Service Unavailable",
		closed:                          "/…: dial tcp " + closed + ": connect: connection refused",
	} {
		err := mustParse(t, "http://"+host+"/geheim?key=geheim").Call(t.Context(), nil)
		if err == nil || err.Error() != "http://"+host+want {
			t.Errorf("the call fails with %v, want %s", err, want)
		}
	}
}
