package delivery

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestURL_secrets prints URLs in all ways that a program has.
func TestURL_secrets(t *testing.T) {
	for _, secret := range []string{"ntfy://ops:geheim1@ntfy.example/geheim2?title=geheim3", "slack://hook:geheim1@webhook",
		"pushover://shoutrrr:geheim1@geheim2", "generic+https://hooks.example/geheim1?token=geheim2",
		"https://hc-ping.example/geheim1"} {
		u := mustParse(t, secret)
		inside := struct{ hidden URL }{u}
		b, _ := json.Marshal(map[string]any{"a": u, "b": []struct{ URL URL }{{u}}})
		text := fmt.Sprintf("%v %+v %#v %s %q %v %+v %#v %s", u, u, u, u, u, inside, inside, &inside, b)
		if strings.Contains(text, "geheim") {
			t.Errorf("%s is printed as %s", secret, text)
		}
	}
}

func TestParseURL_password(t *testing.T) {
	for _, scheme := range []string{"ntfy", "smtp", "generic+https", "https"} {
		for _, password := range []string{"geheim#1", "12#geheim", "#geheim", "geheim/1", "12/geheim", "geheim?1",
			"12?geheim", "geheim%", "a@b#geheim", "a@b/geheim", "geheim 1"} {
			_, err := ParseURL(scheme + "://me:" + password + "@a.test/b?from=c@d.test")
			wantFailure(t, err, "write # as %23")
		}
	}
	for _, valid := range []string{"smtp://me@a.test:p@ss%23@a.test:587/?from=c@d.test", "smtp://a.test:25?from=c@d.test",
		"generic://a:80/b?@X=y", "generic://a.test:80/b@c", "mattermost://a:80/b/@me", "mattermost://a:80/b/me@c.test",
		"generic://localhost:80/b@c", "generic://a.test:80/b?c@d", "generic://a:80/b?c=#d&@X=y",
		"ntfy://a.test:80/b#c@d"} {
		mustParse(t, valid)
	}
}

// The texts are those that ledgers are stored under.
func TestURL_Each(t *testing.T) {
	const bot = "telegram://1:a@telegram?"
	for query, want := range map[string][]string{
		"preview=no&chats=@a":       {"preview=no&chats=@a"},
		"preview=no&chats=@a,+2,":   {"chats=%40a&preview=no", "chats=2&preview=no"},
		"chats=1&chats=2&Chats=3,4": {"Chats=3", "Chats=4", "chats=1", "chats=2"},
	} {
		var got []string
		for _, u := range mustParse(t, bot+query).Each() {
			got = append(got, strings.TrimPrefix(u.reveal(), bot))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s is split into %q, want %q", query, got, want)
		}
	}
}

func TestURL_hide_echoedLogin(t *testing.T) {
	u, err := ParseURL("generic+http://u:pwSECRET1@chat.example/hook")
	if got := u.hide("Authorization: Basic dTpwd1NFQ1JFVDE="); err != nil || got != "Authorization: Basic …=" {
		t.Errorf("got %q, %v, want the login hidden", got, err)
	}
}
