package delivery

import (
	"cmp"
	"testing"
)

func TestWithService(t *testing.T) {
	const token = "xxxxxxxxxxxxxxxxxxxxxxxx"
	const workflow = "https://a.b.environment.api.powerplatform.com:443/powerautomate/x?sp=%2Fa&sig=b"
	for _, c := range []struct{ pasted, want string }{
		{"https://hooks.slack.com/services/TEXAMPLE0/BEXAMPLE0/" + token,
			"slack://hook:TEXAMPLE0-BEXAMPLE0-" + token + "@webhook"},
		{"https://hooks.slack.com/triggers/a", "generic+https://hooks.slack.com/triggers/a?" + asJSON},
		{"https://discord.com/api/webhooks/1/a-b_c", "discord://a-b_c@1"},
		{"https://ptb.Discordapp.com/api/v10/webhooks/1/a/?thread_id=2", "discord://a@1?thread_id=2"},
		{workflow, "teams+" + workflow},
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
