package delivery

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// built returns the requests for a text, as one string.
func built(t *testing.T, address string, severity awa.Severity) string {
	t.Helper()
	text := Text{Title: "db_1 is down", Body: "One.\nTwo.", Severity: severity, Incident: "abc"}
	requests, err := mustParse(t, address).requests(text, new(ignoredParts))
	testaid.NoError(t, err)
	var all strings.Builder
	for _, r := range requests {
		fmt.Fprintln(&all, r.method, r.url, r.header, r.body)
	}
	return all.String()
}

func TestURL_requests_priorities(t *testing.T) {
	const pushover = "pushover://shoutrrr:a@b"
	for address, want := range map[string][3]string{ // for critical, warning and ok
		"ntfy://a/b":                     {"Priority:4", "Priority:3", "Priority:2"},
		"ntfy://a/b?Priority=urgent":     {"Priority:5", "Priority:5", "Priority:5"},
		"gotify://a/b":                   {`"priority":8`, `"priority":5`, `"priority":2`},
		"gotify://a/b?priority=0":        {`"priority":0`, `"priority":0`, `"priority":0`},
		pushover:                         {"priority=1", "priority=0", "priority=-1"},
		pushover + "?priority=0":         {"priority=0", "priority=0", "priority=0"},
		pushover + "?priority=2":         {"expire=3600", "priority=2&retry=60", "priority=-1&title"},
		"opsgenie:///a":                  {`"P1"`, `"P3"`, "/v2/alerts/abc/close?identifierType=alias"},
		"opsgenie:///a?priority=P2":      {`"P2"`, `"P2"`, "/close"},
		pagerDutyURL:                     {`"severity":"critical"`, `"severity":"warning"`, `"resolve"`},
		pagerDutyURL + "?severity=error": {`"severity":"error"`, `"severity":"error"`, `"resolve"`},
	} {
		for severity, i := range map[awa.Severity]int{awa.SeverityCritical: 0, awa.SeverityWarning: 1, "": 1,
			awa.SeverityOK: 2} {
			if got := built(t, address, severity); !strings.Contains(got, want[i]) {
				t.Errorf("%s, %q: want %s in\n%s", address, severity, want[i], got)
			}
		}
	}
}

func TestURL_requests_titleIsAPrefix(t *testing.T) {
	for name, e := range examples() {
		separator := "?"
		if strings.Contains(e.url, "?") {
			separator = "&"
		}
		m := e.serve(t, answering(e.status, e.success))
		testaid.NoError(t, m.sender(t, e.url+separator+"title=Prod").Send(t.Context(), alarm()))
		if got := fmt.Sprint(m.take()); !regexp.MustCompile(`Prod(: |%3A\+)web2`).MatchString(got) {
			t.Errorf("%s gets %s", name, got)
		}
	}
}

func TestURL_requests_partsHaveAnEffect(t *testing.T) {
	const telegram = "telegram://1:a@telegram?chats=1"
	for _, c := range [][2]string{
		{"ntfy://a/b?tags=x&Tags=y,z", "Tags:y,z,x"},
		{"ntfy://a/b?actions=view,A,https://a;view,B,https://b", "Actions:view,A,https://a;view,B,https://b"},
		{"ntfy://a/b?scheme=http&cache=no", "http://a/b map[Actions: Attach: Authorization: Cache:no"},
		{"ntfy://:tk@a/b", "Authorization:Basic OnRr"},
		{`gotify://a/b?useheader=yes&extras={"x":1}`, `X-Gotify-Key:b] {"extras":{"x":1}`},
		{"discord://a@1?thread_id=7", "?thread_id=7&wait=true"},
		{"discord://a@1?colorError=0x10", `"content":"db_1 is down","embeds":[{"color":16,"description":"One.\nTwo."}]`},
		{"discord://a@1?splitLines=yes", `"description":"Two."`},
		{telegram + ":5", `"message_thread_id":5`},
		{telegram + "&parsemode=MarkdownV2", `db\\_1 is down\nOne\\.`},
		{telegram + "&channels=2", `"chat_id":"2"`},
		{"ifttt://a?events=b&titlevalue=1", `"value1":"db_1 is down"`},
		{"lark://open.feishu.cn/a?link=https://b", `Two.\nhttps://b`},
		{"wecom://a?mentioned_list=b,c", `["b","c"]`},
		{"rocketchat://a/b/c#ops", `"channel":"#ops"`},
		{"rocketchat://a:3000/b/c/@me", `"channel":"@me"`},
		{"mattermost://a/chat/hooks/b", "https://a/chat/hooks/b "},
		{"mattermost://a/chat/hooks/b/ops", `"channel":"ops"`},
		{"mattermost://bot@a/b/ops", `"username":"bot","channel":"ops"`},
		{"matrix://:a@b?rooms=%23ops:b", "/join/%23ops:b"},
		{"matrix://:a@b", "GET https://b/_matrix/client/v3/joined_rooms"},
		{"slack://bot@" + strings.ReplaceAll(slackToken, "-", "/"), `"username":"bot"`},
		{"pushbullet://o.geheim89012345678901234567890123/me@a.test/#ops", `"channel_tag":"ops"`},
		{"notifiarr+https://notifiarr.com/api/v1/notification/passthrough/key", "/passthrough/key "},
		{"googlechat://a/b?key=c&token=d&threadKey=e", "threadKey=e"},
		{"teams://?host=https%3A%2F%2Fa.logic.azure.com%2Fb%3Fsig%3Dc", "POST https://a.logic.azure.com/b?sig=c "},
		{"pushover://shoutrrr:a@b?priority=2&retry=30", "retry=30"},
		{"pagerduty://events.eu.pagerduty.com" + pagerDutyURL[12:], "https://events.eu.pagerduty.com/v2/enqueue"},
		{pagerDutyURL + "?dedup_key=prod", `"dedup_key":"prod-abc"`},
		{pagerDutyURL + `?details={"a":1}`, `"custom_details":{"a":1,"message":"One.\nTwo."}`},
		{pagerDutyURL + "?contexts=link:https://a", `"links":[{"href":"https://a"`},
		{"opsgenie:///jsm/ops/integration/a", "https://api.atlassian.com/jsm/ops/integration/v2/alerts "},
		{"opsgenie://b/jsm/ops/integration/a/", "b/jsm/ops/integration/v2/alerts map[Authorization:GenieKey a "},
		{"opsgenie:///a?alias=prod", `"alias":"prod-abc"`},
		{"opsgenie:///a?responders=team:x&responders=team:y", `"name":"x"},{"type":"team","name":"y"`},
		{"generic+https://a/b?contenttype=application/json", "Content-Type:text/plain] db_1"},
		{"generic+https://a/b?contenttype=text/markdown", "Content-Type:text/markdown] db_1"},
		{"ntfy://a/b/?tags=x", "POST https://a/b map"},
		{"discord://a@1/?username=b", "/webhooks/1/a?"},
		{"signal://a/+1/+2/group.x/+3/group.y", `"recipients":["+2","+3"]`},
		{"signal://a/+1/group.x/group.y", `"recipients":["group.y"]`},
		{pagerDutyURL + "?contexts=text:a,link:https://b,text:c", `"custom_details":{"context":"a\nc","message"`},
		{"generic://a/b?disabletls=yes&x=1&x=2&__title=t&method=PUT", "PUT http://a/b?title=t&x=1&x=2 "},
		{"generic+https://a/b%2Fc", "https://a/b%2Fc map[Accept:text/plain Content-Type:text/plain] db_1 is down\nOne."},
		{"generic+https://a/b?template=json", `application/json] {"message":"db_1 is down\nOne.\nTwo."}`},
		{"generic+https://a/b?template=json&messagekey=m&titlekey=t&$x=1", `Two.","t":"db_1 is down","x":"1"}`},
		{"generic+https://a:1/b?@X-API-Key=1&@acceptLanguage=en", "Accept-Language:en Content-Type:text/plain X-Api-Key:1"},
	} {
		if got := built(t, c[0], awa.SeverityCritical); !strings.Contains(got, c[1]) {
			t.Errorf("%s: want %s in\n%s", c[0], c[1], got)
		}
	}
}

func TestURL_requests_acceptsRedundantKeys(t *testing.T) {
	for _, c := range [][2]string{
		{"discord://a@1?colorDebug=0x0", "/webhooks/1/a?"},
		{"generic+https://a/b?disabletls=yes", "POST https://a/b "},
		{"generic+http://a/b?disabletls=no", "POST http://a/b "},
		{"generic://a/b?$source=c&messagekey=m&titlekey=t", "text/plain] db_1 is down\nOne."},
		{"generic://a/b?template=json&titlekey=t&$t=c", `"t":"c"`},
		{"generic://a/b?template=json&titlekey=m&messagekey=m", `{"m":"db_1 is down\nOne.\nTwo."}`},
		{"ifttt://a?events=b&value1=c&value2=d", `{"value1":"c","value2":"db_1 is down\nOne.\nTwo.\nd"}`},
		{"signal://a:1/+1/+2?host=a&port=1&source=%2B1&recipients=%2B2", `"number":"+1","recipients":["+2"]`},
		{"signal://a/+1/+2?to=%2B3", `"recipients":["+3"]`},
		{"signal://me:b@a/+1/+2?token=c", "Authorization:Bearer c"},
	} {
		if got := built(t, c[0], awa.SeverityCritical); !strings.Contains(got, c[1]) {
			t.Errorf("%s: want %s in\n%s", c[0], c[1], got)
		}
	}
}

func TestURL_Check_refuses(t *testing.T) {
	for _, c := range [][2]string{
		{"logger://", "unknown service"},
		{"https://a/geheim", "start it with generic+https://"},
		{"http://a/geheim", "start it with generic+http://"},
		{"generic+https://a/geheim?template=slack", "template must be json"},
		{"generic+https://a/geheim?@a=b%0Ac", "isn't allowed in a header"},
		{"ntfy:///geheim", "no host"},
		{"ntfy://a:0/geheim", "port must be"},
		{"ntfy://a/geheim?scheme=ftp", "https or http"},
		{"matrix://:geheim@a?rooms=#ops:a", "write # as %23"},
		{"mattermost://a/hooks", "the token is missing"},
		{"zulip://a:geheim@b", "stream is missing"},
		{"telegram://x:geheim@telegram?chats=1", "invalid telegram token"},
		{"opsgenie://a/jsm/ops/integration/", "must be the API key"},
		{"opsgenie://a/v2/geheim", "must be the API key"},
		{"pagerduty://geheim", "integration key"},
		{"teams+https://e.webhook.office.com/webhookb2/a@b/geheim", "whole connector address"},
		{"telegram://1:geheim@telegram?chat=1", "the key chat is ignored: use channels, chats"},
		{"googlechat://chat.googleapis.com/a?key=geheim", "token is missing"},
		{"teams+https://a.logic.azure.com/geheim", "sig="},
	} {
		wantFailure(t, mustParse(t, c[0]).Check(), c[1])
	}
}

// The library has indexes that it doesn't check, and no URL may make it panic.
func FuzzURL_Check(f *testing.F) {
	for _, e := range examples() {
		f.Add(e.url)
	}
	for scheme := range services() {
		f.Add(scheme + "://")
		f.Add(scheme + "://dummy@dummy.com")
	}
	f.Add("matrix://:a@b?rooms=c,")
	f.Fuzz(func(_ *testing.T, address string) {
		u, err := ParseURL(address)
		if err == nil && u.Check() == nil {
			u.Each()
		}
	})
}

// The life of an incident, as the actions that the service gets.
func TestSender_Send_incident(t *testing.T) {
	steps := []Text{{Severity: awa.SeverityWarning, Incident: "abc"},
		{Severity: awa.SeverityWarning, Incident: "abc", Escalates: true},
		{Severity: awa.SeverityCritical, Incident: "abc", Escalates: true},
		{Severity: awa.SeverityCritical, Incident: "abc"}, {Severity: awa.SeverityOK, Incident: "abc"}, Test("web1")}
	action := regexp.MustCompile(`trigger|resolve|alerts\n|priority\?|unacknowledge|close\?`)
	key := regexp.MustCompile(`abc|test-\w+`)
	for name, want := range map[string][]string{
		"pagerduty": {"trigger", "resolve trigger", "resolve trigger", "trigger", "resolve", "trigger resolve"},
		"opsgenie": {"alerts", "alerts priority unacknowledge", "alerts priority unacknowledge",
			"alerts priority", "close", "alerts close"},
	} {
		e := examples()[name]
		m := e.serve(t, answering(e.status, e.success))
		sender := m.sender(t, e.url)
		for i, text := range steps {
			testaid.NoError(t, sender.Send(t.Context(), text))
			var actions []string
			keys := map[string]bool{}
			for _, r := range m.take() {
				actions = append(actions, strings.Trim(action.FindString(r), "\n?"))
				keys[key.FindString(r)] = true
			}
			if got := strings.Join(actions, " "); got != want[i] || len(keys) != 1 || keys[""] {
				t.Errorf("%s, step %d: %q with the keys %v, want %q", name, i+1, got, keys, want[i])
			}
		}
	}
}

// Jira Service Management documents neither the call for the priority nor the one that undoes an acknowledgement.
func TestSender_Send_undocumentedCalls(t *testing.T) {
	const (
		jira     = "opsgenie://alerts.test/jsm/ops/integration/geheim"
		opsgenie = "opsgenie://alerts.test/geheim"
	)
	critical := Text{Severity: awa.SeverityCritical, Incident: "abc"}
	escalation := Text{Severity: awa.SeverityCritical, Incident: "abc", Escalates: true}
	for name, c := range map[string]struct {
		url     string
		text    Text
		refused string // matches the paths that get the status
		status  int
		calls   int
		fails   bool
	}{
		"404":                 {jira, critical, "priority", 404, 2, false},
		"405":                 {jira, critical, "priority", 405, 2, false},
		"escalation":          {jira, escalation, "priority|unacknowledge", 404, 3, false},
		"another status":      {jira, critical, "priority", 500, 2, true},
		"the alert itself":    {jira, critical, "alerts", 404, 1, true},
		"the end":             {jira, Text{Severity: awa.SeverityOK, Incident: "abc"}, "close", 404, 1, true},
		"Opsgenie's priority": {opsgenie, critical, "priority", 404, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMock(t, "alerts.test", func(w http.ResponseWriter, r *http.Request) {
				if regexp.MustCompile(c.refused).MatchString(r.URL.Path) {
					answering(c.status, `{"message":"no"}`)(w, r)
					return
				}
				answering(202, `{"result":"Request will be processed"}`)(w, r)
			})
			err := m.sender(t, c.url).Send(t.Context(), c.text)
			if calls := len(m.take()); (err != nil) != c.fails || calls != c.calls {
				t.Errorf("%d calls end with the error %v, want %d calls and a failure: %v", calls, err, c.calls, c.fails)
			}
		})
	}
}
