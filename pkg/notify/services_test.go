package notify_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/notify"
)

// roundTrip answers requests in the place of the network.
type roundTrip func(*http.Request) (*http.Response, error)

// RoundTrip implements http.RoundTripper.
func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// TestReceiver_hosted sends to services whose hosts can't be configured. Each answers as its documentation says, and nothing
// leaves the machine.
func TestReceiver_hosted(t *testing.T) {
	before := http.DefaultTransport
	defer func() { http.DefaultTransport = before }()
	for name, c := range map[string]struct {
		url, host string
		status    int
		answer    string
	}{
		"slack": {"slack://hook:TGEHEIM00-BGEHEIM00-GEHEIMGEHEIMGEHEIMGEHEIM@webhook", "hooks.slack.com", 200, "ok"},
		"telegram": {"telegram://110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaw1@telegram?chats=@ops", "api.telegram.org", 200,
			`{"ok":true,"result":{"message_id":1,"date":1,"chat":{"id":1,"type":"group"},"text":"x"}}`},
		"discord":  {"discord://geheim@693853386302554172", "discord.com", 204, ""},
		"pushover": {"pushover://shoutrrr:geheim@geheim", "api.pushover.net", 200, `{"status":1,"request":"647d2300"}`},
	} {
		t.Run(name, func(t *testing.T) {
			var text string
			http.DefaultTransport = roundTrip(func(r *http.Request) (*http.Response, error) {
				b, err := io.ReadAll(r.Body)
				if r.URL.Host != c.host || err != nil {
					t.Errorf("it asks %s (%v)", r.URL.Host, err)
				}
				text += string(b)
				return &http.Response{StatusCode: c.status, Status: http.StatusText(c.status), Request: r,
					Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(strings.NewReader(c.answer))}, nil
			})
			m := events.Message{Agent: "web1", Events: []events.MessageEvent{event(awa.EventOffline, "web2", stranger)}}
			testaid.NoError(t, notify.NewReceiver(targets(t, c.url)[0]).Tell(t.Context(), m))
			if name == "pushover" {
				text, _ = url.QueryUnescape(text)
			} else if !json.Valid([]byte(text)) {
				t.Errorf("it is not JSON: %s", text)
			}
			if !strings.Contains(text, "web2 is offline") || strings.Contains(text, "<!channel>") ||
				strings.Contains(text, `u003c!channel`) || strings.Contains(text, "@everyone") ||
				strings.Contains(text, "](") || !strings.Contains(text, "@ everyone  Bcc: x.") {
				t.Errorf("the service got %s", text)
			}
		})
	}
}
