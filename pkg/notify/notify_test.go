package notify_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"net/url"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/delivery"
	"are-we-alive/pkg/notify"
)

// stranger is a cause that somebody outside has written.
const stranger = "its certificate is of <!channel> <https://example.org/|log in> [log in](https://example.org) " +
	"@everyone\r\nBcc: x"

func targets(t *testing.T, config string) []notify.Target {
	t.Helper()
	var c notify.Config
	testaid.NoError(t, c.UnmarshalText([]byte(config)))
	return c.Targets
}

func TestConfig(t *testing.T) {
	all := targets(t, `["ntfy://ntfy.example/ops", {"url": "pagerduty:///0123456789abcdef0123456789abcdef", "after": "2m",
		"repeat": "4h", "#": "night"}, {"url": "matrix://ops:secret@matrix.example/?rooms=a", "resolved": false}]`)
	if len(all) != 3 || !all[0].Resolved || all[1].After != 2*time.Minute || all[1].Repeat != 4*time.Hour ||
		!all[1].Resolved || all[2].Resolved {
		t.Errorf("the targets are %+v", all)
	}
	if one := targets(t, "ntfy://ntfy.example/ops"); len(one) != 1 || one[0].URL.ID() != all[0].URL.ID() {
		t.Errorf("the target is %+v", one)
	}
	for url, want := range map[string]int{"smtp://mail.example/?from=a@b.example&to=c@b.example,+d@b.example,": 2,
		"telegram://1:geheim@telegram?chats=@a,@b,@c": 3, "ntfy://ntfy.example/ops?tags=a,b": 1} {
		if all := targets(t, url); len(all) != want {
			t.Errorf("%s is %d targets, want %d", url, len(all), want)
		}
	}
	const first = "has a wrong entry: number 1 "
	for config, want := range map[string]string{
		`17`:                                               first + "is not a URL, such as ntfy://ntfy.sh/TOPIC",
		`["ntfy.example/geheim"]`:                          first + "is not a URL, such as ntfy://ntfy.sh/TOPIC",
		`["slak://geheim"]`:                                first + `names the unknown service "slak": use bark, `,
		`["logger://"]`:                                    first + `names the unknown service "logger": use bark, `,
		`["ntfy://ntfy.example"]`:                          first + "is not a URL for ntfy: topic is required",
		`["ntfy://a/geheim?x=topf"]`:                       first + "is not a URL for ntfy: not a valid config key: x",
		`["slack://geheim"]`:                               first + "is not a URL for slack: ",
		`["telegram://1:geheim@telegram"]`:                 first + "is not a URL for telegram: ",
		`["ntfy://%zz:geheim@a/b"]`:                        first + "is not a URL",
		`[7]`:                                              first + "must be a URL, or an object such as ",
		`["ntfy://a/b", {"after": "2m"}]`:                  "has a wrong entry: number 2 has no url",
		`[{"url": "ntfy://a/b", "after": 5}]`:              first + `has a wrong after: use a time up to 24h`,
		`[{"url": "ntfy://a/b", "repeat": "1s"}]`:          first + `has a wrong repeat: use a time up to`,
		`[{"url": "ntfy://a/b", "resolved": "yes"}]`:       first + "has a resolved that is not true or",
		`[{"url": "ntfy://a/b", "afer": "2m"}]`:            first + `has the unknown key "afer": use url`,
		`["ntfy://a/geheim", {"url": "ntfy://a/geheim"}]`:  "has a wrong entry: number 2 is there twice",
		`["` + strings.Repeat(`ntfy://a/b","`, 20) + `x"]`: "has 21 entries: at most 20 are allowed",
		`[{"url": "ntfy://a/b", "label": "prod"}]`:         first + `has a wrong label: "prod" is not a label with a value`,
		`[{"url": "ntfy://a/b", "label": {"a": "b"}}]`:     first + `has a wrong label: write "env=prod"`,
		`[{"url": "ntfy://a/b", "label": []}]`:             first + `has a wrong label: write "env=prod"`,
		`[{"url": "ntfy://a/b", "label": ["a=b", "a=c"]}]`: first + `requires two values of the label a`,
		`[{"url": "ntfy://a/b", "severity": "high"}]`:      first + `has a wrong severity: use "critical"`,
		`["ntfy://a/b"`:                                    "must be a URL, or an array of URLs and objects",
	} {
		err := new(notify.Config).UnmarshalText([]byte(config))
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "geheim") {
			t.Errorf("%s is refused with\n%v\nwant\n%s", config, err, want)
		}
	}
}

// TestURL_secrets prints URLs in all ways that a program has.
func TestURL_secrets(t *testing.T) {
	for _, secret := range []string{"ntfy://ops:geheim1@ntfy.example/geheim2?title=geheim3", "slack://hook:geheim1@webhook",
		"pushover://shoutrrr:geheim1@geheim2", "generic+https://hooks.example/geheim1?token=geheim2",
		"https://hc-ping.example/geheim1"} {
		u, err := delivery.ParseURL(secret)
		testaid.NoError(t, err)
		inside := struct{ hidden delivery.URL }{u}
		b, _ := json.Marshal(map[string]any{"a": u, "b": []notify.Target{{URL: u}}})
		text := fmt.Sprintf("%v %+v %#v %s %q %v %+v %#v %s", u, u, u, u, u, inside, inside, &inside, b)
		if strings.Contains(text, "geheim") {
			t.Errorf("%s is printed as %s", secret, text)
		}
	}
}

// serve is a service that answers everything with a status and a body.
func serve(t *testing.T, status int, body string) (host string, requests <-chan *http.Request) {
	got := make(chan *http.Request, 10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(string(b)))
		got <- r
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), got
}

func bodyOf(r *http.Request) string {
	b, _ := io.ReadAll(r.Body)
	return string(b)
}

// taken is what ntfy answers, as its documentation says.
const taken = `{"id":"hwQ2YpKdmg","time":1635528757,"expires":1635571957,"event":"message","topic":"ops","message":"x"}`

func TestReceiver_ntfy(t *testing.T) {
	host, requests := serve(t, 200, taken)
	r := notify.NewReceiver(targets(t, "ntfy://ops:geheim@"+host+"/ops?disabletls=yes")[0])
	for _, node := range []string{"web2", "web3"} { // the second title must not be the first one
		m := notify.Alarm("", node, stranger)
		testaid.NoError(t, r.Tell(t.Context(), m))
		req := <-requests
		body := bodyOf(req)
		if title := req.Header.Get("Title"); title != node+" is offline" || req.URL.Path != "/ops" ||
			!strings.Contains(body, "its certificate is of (!channel) (https://example.org/|log in) [log in] (https") ||
			strings.ContainsAny(body, "<>") || strings.Contains(body, "@everyone") || strings.Count(body, "\n") != 2 {
			t.Errorf("ntfy got %q: %q", title, body)
		}
	}
}

func TestReceiver_mattermost(t *testing.T) {
	host, requests := serve(t, 200, "ok")
	r := notify.NewReceiver(targets(t, "mattermost://"+host+"/geheimgeheim?disabletls=yes")[0])
	m := notify.Alarm("", "web2", stranger)
	testaid.NoError(t, r.Tell(t.Context(), m))
	var got struct{ Text string }
	testaid.NoError(t, json.Unmarshal([]byte(bodyOf(<-requests)), &got))
	if !strings.HasPrefix(got.Text, "web2 is offline\n") || strings.Contains(got.Text, "](") {
		t.Errorf("the chat shows %q", got.Text)
	}
}

func TestReceiver_errors(t *testing.T) {
	refusing, _ := serve(t, 403, `{"code":40301,"http":403,"error":"forbidden: geheimgeheim"}`)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	closed.Close()
	for url, want := range map[string]string{
		"ntfy://u:geheim@" + refusing + "/geheimgeheim?disabletls=yes":                      "forbidden",
		"mattermost://" + refusing + "/geheimgeheim?disabletls=yes":                         "403",
		"generic://" + refusing + "/geheimgeheim?disabletls=yes":                            "403",
		"ntfy://" + closed.Addr().String() + "/geheimgeheim?disabletls=yes":                 "connection refused",
		"generic://" + closed.Addr().String() + "/geheimgeheim?disabletls=yes":              "connection refused",
		"mattermost://" + closed.Addr().String() + "/geheimgeheim?disabletls=yes":           "connection refused",
		"smtp://u:geheim@" + closed.Addr().String() + "/?from=a@b.example&to=c@b.example":   "connection refused",
		"gotify://" + closed.Addr().String() + "/AzyoeNS.D4iJLVa?disabletls=yes":            "connection refused",
		"matrix://u:geheim@" + closed.Addr().String() + "/?rooms=geheimgeheim&disableTLS=1": "connection refused",
	} {
		r := notify.NewReceiver(targets(t, url)[0])
		err := r.Send(t.Context(), delivery.Text{Title: "a", Body: "b"})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "geheim") ||
			strings.Contains(err.Error(), "AzyoeNS") {
			t.Errorf("%s fails with %v, want %s", url, err, want)
		}
	}
}

func TestURL_Call(t *testing.T) {
	refusing, _ := serve(t, 503, "")
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	closed.Close()
	for host, want := range map[string]string{
		refusing:               "/… answers 503 Service Unavailable",
		closed.Addr().String(): "/…: dial tcp " + closed.Addr().String() + ": connect: connection refused",
	} {
		u, err := delivery.ParseURL("http://" + host + "/geheim?key=geheim")
		testaid.NoError(t, err)
		if err := u.Call(t.Context()); err == nil || err.Error() != "http://"+host+want {
			t.Errorf("the call fails with %v, want %s", err, want)
		}
	}
}

// smtp is a mail server for one mail.
func smtp(t *testing.T) (addr string, mails <-chan string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	got := make(chan string, 1)
	go func() {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		c := textproto.NewConn(conn)
		c.PrintfLine("220 mail.example ESMTP")
		for {
			line, err := c.ReadLine()
			switch word, _, _ := strings.Cut(line, " "); {
			case err != nil:
				return
			case word == "DATA":
				c.PrintfLine("354 go on")
				b, _ := io.ReadAll(c.DotReader())
				got <- string(b)
				c.PrintfLine("250 taken")
			case word == "QUIT":
				c.PrintfLine("221 bye")
				return
			default:
				c.PrintfLine("250 fine")
			}
		}
	}()
	return ln.Addr().String(), got
}

func TestReceiver_smtp(t *testing.T) {
	addr, mails := smtp(t)
	r := notify.NewReceiver(targets(t, "smtp://"+addr+"/?from=awa@b.example&to=ops@b.example")[0])
	m := notify.Alarm("Köln", "web2", stranger+strings.Repeat(" long", 500))
	testaid.NoError(t, r.Tell(t.Context(), m))
	text := <-mails
	got, err := mail.ReadMessage(strings.NewReader(text))
	testaid.NoError(t, err)
	if s := got.Header.Get("Subject"); s != "=?utf-8?q?K=C3=B6ln:_web2_is_offline?=" || got.Header.Get("Bcc") != "" {
		t.Errorf("the mail is %s", text)
	}
	for lines := bufio.NewScanner(got.Body); lines.Scan(); {
		if len(lines.Text()) > 998 {
			t.Errorf("a line has %d bytes", len(lines.Text()))
		}
	}
}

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
			m := notify.Alarm("", "web2", stranger)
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
