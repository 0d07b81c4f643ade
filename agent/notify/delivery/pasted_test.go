package delivery

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestWithService(t *testing.T) {
	const token = "xxxxxxxxxxxxxxxxxxxxxxxx"
	const workflow = "https://a.b.environment.api.powerplatform.com:443/powerautomate/x?sp=%2Fa&sig=b"
	const otherCloud = "https://a.logic.azure.cn/workflows/1/triggers/manual/paths/invoke?sig=b"
	for _, c := range []struct{ pasted, want string }{
		{"https://hooks.slack.com/services/TEXAMPLE0/BEXAMPLE0/" + token,
			"slack://hook:TEXAMPLE0-BEXAMPLE0-" + token + "@webhook"},
		{"https://hooks.slack.com/triggers/a", "generic+https://hooks.slack.com/triggers/a?" + asJSON},
		{"https://discord.com/api/webhooks/1/a-b_c", "discord://a-b_c@1"},
		{"https://ptb.Discordapp.com/api/v10/webhooks/1/a/?thread_id=2", "discord://a@1?thread_id=2"},
		{workflow, "teams+" + workflow},
		{otherCloud, "teams+" + otherCloud},
		{"https://discord.com.test/api/webhooks/1/a", ""},
		{"https://a.test/b.logic.azure.com/c?sig=d", ""},
	} {
		u, _ := ParseURL(c.pasted)
		got := u.WithService()
		if err := got.Check(); got.reveal() != cmp.Or(c.want, c.pasted) || (err == nil) != (c.want != "") {
			t.Errorf("%s becomes %s (%v), want %q", c.pasted, got.reveal(), err, c.want)
		}
	}
}

func TestURL_Check_workflowWithoutSignature(t *testing.T) {
	const path = "/workflows/geheim/triggers/manual/paths/invoke?api-version=1"
	for _, host := range []string{"a.b.environment.api.powerplatform.com:443", "a.logic.azure.com", "a.logic.azure.cn"} {
		pasted := "https://" + host + path
		for _, address := range []string{pasted, "teams+" + pasted, "teams://?host=" + url.QueryEscape(pasted)} {
			err := mustParse(t, address).WithService().Check()
			wantFailure(t, err, `set "Who can trigger the flow" to "Anyone"`)
			wantFailure(t, err, "in quotes")
		}
	}
}

// pastedAddress is an address as a service shows it.
type pastedAddress struct {
	service string // a key of examples
	address string
	values  string // what the user puts into the advised form, as pairs of a placeholder and its value
	request string // a regular expression for the request that the service needs
}

func pastedAddresses() []pastedAddress {
	const (
		pagerDutyKey = "geheim0123456789abcdef0123456789"
		hook         = "geheim0123456789abcdefghij"
		rocketID     = "65a1b2c3d4e5f60718293a4b"
		rocketToken  = "Geheim" + "0123456789abcdefghij0123456789abcdefghijkl"
		pushbullet   = "o.geheim89012345678901234567890123"
	)
	return []pastedAddress{
		{"bark", "https://api.day.app/geheim/Body%20Text", "KEY geheim HOST api.day.app",
			`api.day.app:443/push.*"device_key":"geheim"`},
		{"bark", "https://bark.test/geheim/", "KEY geheim HOST bark.test", `bark.test:443/push.*"device_key":"geheim"`},
		{"discord", "https://discord.com/api/webhooks/1/geheim/slack", "TOKEN geheim WEBHOOKID 1",
			`discord.com:443/api/v10/webhooks/1/geheim\?.*"content"`},
		{"googlechat", "https://chat.googleapis.com/v1/spaces/A/messages?key=geheim&token=geheim%3D",
			"SPACE A KEY geheim TOKEN geheim%3D",
			`chat.googleapis.com:443/v1/spaces/A/messages\?key=geheim&token=geheim%3D.*"text"`},
		{"gotify", "https://push.test:8443/sub/message?token=Ageheim.0123456",
			"HOST push.test:8443/sub TOKEN Ageheim.0123456",
			`push.test:8443/sub/message\?token=Ageheim.0123456.*"message"`},
		{"gotify", "https://Gotify.test", "HOST gotify.test TOKEN geheim", `gotify.test:443/message\?token=geheim`},
		{"ifttt", "https://maker.ifttt.com/trigger/down/with/key/geheim", "KEY geheim EVENT down",
			`maker.ifttt.com:443/trigger/down/with/key/geheim.*"value2"`},
		{"ifttt", "https://maker.ifttt.com/use/geheim", "KEY geheim EVENT down", `maker.ifttt.com:443/trigger/down/with`},
		{"join", "https://joinjoaomgcd.appspot.com/_ah/api/messaging/v1/sendPush?deviceId=a&apikey=geheim",
			"KEY geheim DEVICE a", `joinjoaomgcd.appspot.com:443/.*apikey=geheim&deviceIds=a&text=`},
		{"lark", "https://open.larksuite.com/open-apis/bot/v2/hook/geheim", "TOKEN geheim",
			`open.larksuite.com:443/open-apis/bot/v2/hook/geheim\n.*"msg_type":"text"`},
		{"lark", "https://open.feishu.cn/open-apis/bot/v2/hook/geheim", "TOKEN geheim",
			`open.feishu.cn:443/open-apis/bot/v2/hook/geheim\n.*"msg_type":"text"`},
		{"matrix", "https://chat.test/_matrix/client/v3/rooms/!r:a/send/m.room.message?access_token=geheim",
			"TOKEN geheim HOST chat.test ROOM r SERVER a", `chat.test:443/_matrix/.*Bearer geheim.*"msgtype"`},
		{"matrix", "https://matrix.to/#/#geheim:a", "TOKEN geheim HOST chat.test ROOM geheim SERVER a",
			`chat.test:443/_matrix/.*"msgtype"`},
		{"mattermost", "https://chat.test/sub/hooks/" + hook, "HOST chat.test/sub TOKEN " + hook,
			`chat.test:443/sub/hooks/` + hook + `\n.*"text"`},
		{"notifiarr", "https://notifiarr.com/api/v1/notification/passthrough/geheim", "KEY geheim CHANNEL 1",
			`notifiarr.com:443/api/v1/notification/passthrough/geheim.*"channel":1`},
		{"ntfy", "https://ntfy.sh/geheim", "HOST ntfy.sh TOPIC geheim", `ntfy.sh:443/geheim\n.*Title: web2`},
		{"opsgenie", "https://api.opsgenie.com/v2/alerts", "KEY geheim", `api.opsgenie.com:443/v2/alerts.*GenieKey geheim`},
		{"opsgenie", "https://api.eu.opsgenie.com/v1/json/a?apiKey=geheim", "KEY geheim",
			`api.eu.opsgenie.com:443/v2/alerts.*GenieKey geheim`},
		{"opsgenie", "https://api.atlassian.com/jsm/ops/integration/v2/alerts", "KEY geheim",
			`api.atlassian.com:443/jsm/ops/integration/v2/alerts.*GenieKey geheim`},
		{"pagerduty", "https://events.pagerduty.com/integration/" + pagerDutyKey + "/enqueue", "KEY " + pagerDutyKey,
			`events.pagerduty.com:443/v2/enqueue.*"event_action":"trigger".*"routing_key":"` + pagerDutyKey},
		{"pagerduty", "https://events.eu.pagerduty.com/v2/enqueue", "KEY " + pagerDutyKey,
			`events.eu.pagerduty.com:443/v2/enqueue.*"routing_key":"` + pagerDutyKey},
		{"pushbullet", "https://api.pushbullet.com/v2/pushes", "TOKEN " + pushbullet,
			`api.pushbullet.com:443/v2/pushes.*Access-Token: ` + pushbullet},
		{"pushover", "https://api.pushover.net/1/messages.json", "TOKEN geheim USERKEY me",
			`api.pushover.net:443/1/messages.json.*token=geheim&user=me`},
		{"rocketchat", "https://chat.test/hooks/" + rocketID + "/" + rocketToken,
			"HOST chat.test ID " + rocketID + " TOKEN " + rocketToken,
			`chat.test:443/hooks/` + rocketID + "/" + rocketToken + `\n.*"text"`},
		{"signal", "https://a.test/v2/send", "HOST a.test PORT 443 SENDER +12 RECIPIENT +34",
			`a.test:443/v2/send.*"number":"\+12","recipients":\["\+34"\]`},
		{"slack API", "https://slack.com/api/chat.postMessage", "TOKEN xoxb-" + slackToken + " CHANNELID C1",
			`slack.com:443/api/chat.postMessage.*Bearer xoxb-` + slackToken + `.*"channel":"C1"`},
		{"teams", "https://outlook.office.com/webhook/geheim", "HOST a.logic.azure.com PATH b QUERY sig=geheim",
			`a.logic.azure.com:443/b\?sig=geheim.*AdaptiveCard`},
		{"telegram", "https://api.telegram.org/bot1:geheim/sendMessage?chat_id=2", "TOKEN 1:geheim CHAT 2",
			`api.telegram.org:443/bot1:geheim/sendMessage.*"chat_id":"2"`},
		{"wecom", "https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key=geheim", "KEY geheim",
			`qyapi.weixin.qq.com:443/cgi-bin/webhook/send\?key=geheim.*"msgtype":"text"`},
		{"zulip", "https://chat.test/api/v1/external/slack_incoming?api_key=geheim&stream=7",
			"BOT a DOMAIN b KEY geheim HOST chat.test STREAM 7",
			`chat.test:443/api/v1/messages.*Basic YUBiOmdlaGVpbQ==.*&to=7`},
	}
}

// advisedURL returns the form that the refusal of a pasted address names, with the values filled in.
func advisedURL(t *testing.T, address, values string) string {
	t.Helper()
	err := mustParse(t, address).WithService().Check()
	wantFailure(t, err, "names no service")
	form := regexp.MustCompile(`[a-z+]+://[^ ,]+`).FindString(err.Error())
	if form == "" || strings.Contains(err.Error(), "generic") {
		t.Fatalf("%s is not told its service's form: %v", address, err)
	}
	return strings.NewReplacer(strings.Fields(values)...).Replace(form)
}

func TestURL_Check_adviceWorks(t *testing.T) {
	tested := map[string]bool{"generic": true, "hangouts": true} // these have no address of their own
	for _, c := range pastedAddresses() {
		t.Run(c.service, func(t *testing.T) {
			advised := advisedURL(t, c.address, c.values)
			tested[mustParse(t, advised).service()] = true
			e := examples()[c.service]
			e.endpoint = c.request
			m := e.serve(t, answering(e.status, e.success))
			testaid.NoError(t, m.sender(t, advised).Send(t.Context(), alarm()))
			requests := m.take()
			if got := requests[len(requests)-1]; !regexp.MustCompile("(?s) " + c.request).MatchString(got) {
				t.Errorf("%s sends no %s:\n%s", advised, c.request, got)
			}
			if ignored := mustParse(t, advised).Ignored(); len(ignored) > 0 {
				t.Errorf("%s has parts without effect: %v", advised, ignored)
			}
		})
	}
	for name := range services() {
		if !tested[name] {
			t.Errorf("no pasted address leads to %s", name)
		}
	}
}

func TestURL_Check_adviceKeepsPlainHTTP(t *testing.T) {
	for address, want := range map[string]string{
		"http://a:81/message?token=geheim":  "http://a:81/message?token=geheim",
		"http://ntfy.test/geheim":           "http://a:81/geheim",
		"http://a:81/api/v1/external/json":  "http://a:81/api/v1/messages",
		"http://maker.ifttt.com/use/geheim": "https://maker.ifttt.com/trigger/",
	} {
		advised := advisedURL(t, address, "HOST a:81 TOKEN geheim TOPIC geheim")
		if got := built(t, advised, ""); !strings.Contains(got, "POST "+want) {
			t.Errorf("%s: want %s in\n%s", advised, want, got)
		}
	}
}

func TestURL_Check_otherWebhooksAreGeneric(t *testing.T) {
	for _, address := range []string{
		"https://hooks.zapier.com/hooks/catch/1/geheim/",
		"https://a.test/hooks/geheim",
		"https://matrix.test/webhook/geheim",
		"https://www.feishu.cn/flow/api/trigger-webhook/geheim",
		"https://events.pagerduty.com.test/geheim",
		"https://a.test/geheim?next=https://api.telegram.org/v2/send",
	} {
		wantFailure(t, mustParse(t, address).WithService().Check(), "start it with generic+https://")
	}
	wantFailure(t, mustParse(t, "https://push.test/geheim").Check(), "your own Bark, Gotify or ntfy server")
}
