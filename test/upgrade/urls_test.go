//go:build system

package upgrade

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// TestURLs gives notify URLs to the releases and to today's program. A release must deliver each to its place, so that
// the table claims nothing false, and today's program must deliver it there too.
func TestURLs(t *testing.T) {
	t.Parallel()
	for _, row := range deliveredURLs() {
		for _, url := range row.urls {
			service, _, _ := strings.Cut(url, ":")
			t.Run(service, func(t *testing.T) {
				t.Parallel()
				mock := newMockServices(t)
				compareDelivery(t, mock, mock.expand(url), mock.expand(row.place))
			})
		}
	}
}

func compareDelivery(t *testing.T, mock *mockServices, url, place string) {
	dir := t.TempDir()
	host, port := unusedAddr(t)
	config := filepath.Join(dir, "config.json")
	const settings = `{"my_name": "urltester", "my_host": %q, "my_port": %s, "data_dir": %q, "notify": [%q]}`
	write(t, config, fmt.Sprintf(settings, host, port, dir, url))
	send := func(agent string) (program.Result, []string) {
		name, err := filepath.Rel(program.Path(""), agent)
		testaid.NoError(t, err)
		return program.RunIn(t, dir, mock.environment(), name, "notify", "test", "--config", config), mock.take()
	}
	isAtPlace := func(message string) bool {
		lacks := func(word string) bool { return !strings.Contains(message, word) }
		return !lacks("urltester") && !slices.ContainsFunc(strings.Fields(place), lacks)
	}
	candidates := releases.Since(firstWithNotify)
	first := slices.IndexFunc(candidates, func(commit string) bool {
		agent, _ := released(t, commit)
		_, got := send(agent)
		return slices.ContainsFunc(got, isAtPlace)
	})
	if first < 0 {
		t.Fatalf("no release delivers %s to %s: correct the table", url, place)
	}
	if result, got := send(program.Path("awa-agent")); result.Code != 0 || !slices.ContainsFunc(got, isAtPlace) {
		t.Errorf("notify test with %s exits with %d and sends %q, want 0 and a message to %s, as from %s\n%s%s",
			url, result.Code, got, place, candidates[first], result.Out, result.Errors)
	}
}

// urlsToPlace has URLs whose message arrives at the same place.
type urlsToPlace struct {
	place string // words that the request or the mail contains
	urls  []string
}

// deliveredURLs returns the table. Gotify, Mattermost and ntfy must have one of the mock's addresses, because bbdfedb
// uses no proxy for them.
func deliveredURLs() []urlsToPlace {
	const (
		hex       = "0123456789abcdef0123456789abcdef"
		uuid      = "11111111-2222-3333-4444-555555555555"
		slack     = "T00000000-B00000000-XXXXXXXXXXXXXXXXXXXXXXXX"
		teamsIDs  = hex + "/" + uuid + "/V2extra"
		connector = "acme.webhook.office.com/webhookb2/" + uuid + "@" + uuid + "/IncomingWebhook/" + teamsIDs
	)
	// to returns the URLs that consist of base and each of the endings.
	to := func(place, base string, endings ...string) urlsToPlace {
		row := urlsToPlace{place: place}
		for _, ending := range endings {
			row.urls = append(row.urls, base+ending)
		}
		return row
	}
	return []urlsToPlace{
		to(`<{tls}/push> "device_key":"key"`, "bark://:key@{tls}", "", "?sound=a&sound=b"),
		to("<discord.com/api/ /webhooks/123456789012345678/"+hex+hex+">", "discord://"+hex+hex,
			"@123456789012345678", ":x@123456789012345678", "@123456789012345678?username=awa#1"),
		to("POST <{plain}/hook> <?a=1>", "generic+http://{plain}/hook?a=1",
			"", "#ops", "#ops&@X-Key=1", "&b=100%", "&method=POST&method=PUT", "&@X-Key=a%09b",
			"&template=json&$a=1&$a=2"),
		to("<{tls}/hook>", "generic", "://{tls}/hook", "+https://{tls}/hook?ops@example.org", "+htps://{tls}/hook"),
		to("POST <{tls}/moved> X-Key:[1]", "generic+https://{tls}", "/307?@X-Key=1", "/308?@X-Key=1"),
		to("X-Apikey:[1]", "generic+https://{tls}/hook", "?@x-apiKey=1"),
		to("<chat.googleapis.com/v1/spaces/A/messages> <?key=k&token=t>",
			"googlechat://chat.googleapis.com/v1/spaces/A/messages?key=k&token=t", "", "#ops", "&disabletls=yes"),
		to("<{tls}/relay>", "hangouts://{tls}/relay", ""),
		to("<{tls}/message> <?token=Aaaaaaaaaaaaaaa>", "gotify://", "{tls}/Aaaaaaaaaaaaaaa",
			"me:x@{tls}/Aaaaaaaaaaaaaaa", "{tls}/Aaaaaaaaaaaaaaa?date=today&extras=null"),
		to("<maker.ifttt.com/trigger/down/with/key/key>", "ifttt://key", "?events=down", ":443/x?events=down"),
		to("<joinjoaomgcd.appspot.com/_ah/api/messaging/v1/sendPush> apikey=key deviceIds=a", "join://shoutrrr:key@",
			"join?devices=a", "chat.test/x?devices=a"),
		to("<open.larksuite.com/open-apis/bot/v2/hook/token>", "lark://",
			"open.larksuite.com/token?secret=s", "bot@open.larksuite.com/token"),
		to("<{tls}/_matrix/ /rooms/!ops:chat.test/send/", "matrix://:token@{tls}", "?rooms=ops", "/_matrix?rooms=ops"),
		to(`<{tls}/hooks/token> ."}`, "mattermost://{tls}/token", "", "/#alerts"), // no channel follows the text
		to(`<{tls}/hooks/token> "channel":"ops"`, "mattermost://", "bot:x@{tls}/token/ops", "{tls}/token/ops/more"),
		to(`<{tls}/hooks/token> "channel":"me@a.test"`, "mattermost://{tls}/token/me@a.test", ""),
		to("<notifiarr.com/api/v1/notification/passthrough/key>", "notifiarr", "://key?channel=1",
			"://key?channel=1&color=#ff0000", "://key/x?channel=1&a=b",
			"+http://chat.test/passthrough/key/x?channel=1"),
		to("<{tls}/ops>", "ntfy://me:x@{tls}/ops", "", "#a", "?title=100%", "?priority=1&priority=2",
			"?title=a&title=b"),
		to("<{plain}/ops>", "ntfy://{plain}/ops", "?disabletls=yes", "?scheme=http"),
		to("<api.opsgenie.com/v2/alerts> key]", "opsgenie://api.opsgenie.com/key", "", "?priority=high"),
		to("<events.pagerduty.com/v2/enqueue> "+hex, "pagerduty://", "/"+hex,
			"me@events.pagerduty.com:443/"+hex+"?details=[1]"),
		to(`<api.pushbullet.com/v2/pushes> "device_iden":"phone"`, "pushbullet://o."+hex, "/phone", ":443/phone"),
		to("<api.pushover.net/1/messages.json> token=app user=me", "pushover://shoutrrr:app@me",
			"", "?priority=5", "/x", "?priority=1;devices=a", "?priority=2&retry=30"),
		to(`<{tls}/hooks/a/b> "channel":"#ops"`, "rocketchat://{tls}/a/b",
			"/ops", "/#ops", "/ops/more", "/dev#ops", "/ops?channel=dev"),
		to(`<{tls}/v2/send> ["+15550002"]`, "signal://{tls}/+15550001/+15550002", "", "#me"),
		to("<hooks.slack.com/services/"+strings.ReplaceAll(slack, "-", "/")+">", "slack://hook:"+slack+"@webhook",
			"", "?color=#ff0000", "?color=#ff0000&botname=awa@web1", ":443"),
		to(`<slack.com/api/chat.postMessage> "channel":"C123"`, "slack://xoxb:"+slack+"@C123", "", "?color=#ff0000"),
		to("FROM:<a@x.test> TO:<b@x.test>", "smtp://{mail}/?from=a@x.test&to=b@x.test", "", "&subject=100%",
			"&subject=a;b", "&subject=#1", "&from=c@x.test", ",c@x.test&subject=50%+down", "&Timeout=30000000000"),
		to("<a@x.test> TO:<b@x.test>", "smtp://{mail}/", "x?from=a@x.test&to=b@x.test",
			"?from=A+<a@x.test>&to=b@x.test"),
		to("<"+connector+"> MessageCard", "teams+https://"+connector, "", "/", "?color=ff0000&title=Prod&a=b"),
		to("<"+connector+"> MessageCard", "teams://"+uuid+"@"+uuid+"/"+teamsIDs,
			"?host=acme.webhook.office.com", "/x?Host=acme.webhook.office.com&color=#ff0000"),
		to("<{tls}/invoke> <?sig=s> AdaptiveCard", "teams+https://{tls}/invoke?sig=s", ""),
		to(`<api.telegram.org/bot1:token/sendMessage> "chat_id":"7"`, "telegram://1:token@",
			"telegram?chats=7", "telegram?chats=7:ops", "chat.test:8081/x?chats=7", "telegram?chats=6,7&title=100%"),
		to("<qyapi.weixin.qq.com/cgi-bin/webhook/send> <?key=key>", "wecom://key", "", "/x"),
		to("<chat.test/api/v1/messages> to=ops topic=awa", "zulip://bot%40chat.test:key@chat.test",
			"?stream=ops&topic=awa", "/api/v1?stream=ops&topic=awa&type=stream"),
	}
}
