package delivery

import (
	"cmp"
	"net/url"
	"testing"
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
