package delivery

import (
	"strings"
	"testing"
)

// A new service shows no recipient until it is listed here.
func TestURL_Recipient_ofEachService(t *testing.T) {
	want := map[string]string{"ifttt": "down", "join": "a", "matrix": "ops:matrix.test", "notifiarr": "1", "signal": "+5678",
		"slack API": "C123", "telegram": "@ops", "zulip": "ops"}
	for name, e := range examples() {
		separator := "?"
		if strings.Contains(e.url, "?") {
			separator = "&"
		}
		if got := mustParse(t, e.url+separator+"token=geheim&to=geheim").Recipient(); got != want[name] {
			t.Errorf("%s: the recipient is %q, want %q", name, got, want[name])
		}
	}
}

func TestURL_Recipient(t *testing.T) {
	const token = "geheim78901234567890123456"
	for address, want := range map[string]string{
		"smtp://me:geheim@mail.test/?from=a@x&ToAddresses=b+1@x":    "b+1@x",
		"smtp://mail.test/?from=a@x&to=ops%2B" + token + "@x":       "ops+…@x",
		"telegram://1:geheim@telegram?Channels=-100:7":              "-100:7",
		"discord://geheim@1234?thread_id=5":                         "5",
		"zulip://bot%40a.test:geheim@a.test?stream=ops&topic=db":    "ops, db",
		"pushover://shoutrrr:geheim@geheim2?devices=phone,watch":    "phone, watch",
		"pushbullet://o.geheim/phone/#ops":                          "phone, ops",
		"mattermost://chat.test/geheim/ops":                         "ops",
		"mattermost://chat.test/geheim?channel=ops":                 "ops",
		"mattermost://chat.test/sub/dir/hooks/geheim":               "",
		"mattermost://chat.test/sub/hooks/geheim/ops":               "ops",
		"mattermost://chat.test/sub/" + token:                       "",
		"rocketchat://chat.test/geheim/geheim2/@me":                 "@me",
		"rocketchat://chat.test/geheim/geheim2#ops":                 "ops",
		"rocketchat://chat.test/sub/dir/geheim/" + token:            "",
		"slack://bot@TGEHEIM00/BGEHEIM00/GEHEIM":                    "",
		"generic+https://hook.test/geheim?channel=geheim&to=geheim": "",
		"ntfy://ntfy.test/geheim?topic=geheim":                      "",
	} {
		if got := mustParse(t, address).Recipient(); got != want {
			t.Errorf("%s: the recipient is %q, want %q", address, got, want)
		}
	}
}
