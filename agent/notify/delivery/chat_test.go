package delivery

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestSlack_userToken(t *testing.T) {
	const token = "1111111111-2222222222-3333333333-geheim0123456789abcdef0123456789"
	e := examples()["slack API"]
	m := e.serve(t, answering(e.status, e.success))
	for _, login := range []string{"xoxp-" + token, "xoxp:" + token} {
		testaid.NoError(t, m.sender(t, "slack://"+login+"@C123").Send(t.Context(), alarm()))
		if got := m.take()[0]; !strings.Contains(got, e.endpoint) || !strings.Contains(got, "Bearer xoxp-"+token+"\r") {
			t.Errorf("the request is\n%s\nwant the whole token for %s", got, e.endpoint)
		}
	}
	for _, address := range []string{"xoxp-" + token + "@webhook", "xoxp-" + strings.ReplaceAll(token, "-", "/")} {
		wantFailure(t, mustParse(t, "slack://"+address).Check(), "needs a channel ID")
	}
}

func TestTelegram_previewsOnlyOnRequest(t *testing.T) {
	e := examples()["telegram"]
	m := e.serve(t, answering(e.status, e.success))
	for keys, isOff := range map[string]bool{"": true, "&preview=no": true, "&Preview=yes": false} {
		testaid.NoError(t, m.sender(t, e.url+keys).Send(t.Context(), alarm()))
		if got, want := m.take()[0], fmt.Sprint(`"disable_web_page_preview":`, isOff); !strings.Contains(got, want) {
			t.Errorf("with %q, the request is\n%s\nwant %s", keys, got, want)
		}
	}
}
