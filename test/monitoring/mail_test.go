//go:build system

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// eximLogin replaces the authenticators of eximConf. Like Exchange, it offers only AUTH LOGIN, and only after STARTTLS.
const eximLogin = `begin authenticators
login:
  driver = plaintext
  public_name = LOGIN
  server_advertise_condition = ${if def:tls_in_cipher}
  server_prompts = Username:: : Password::
  server_condition = ${if and{{eq{$auth1}{awa}}{eq{$auth2}{secret}}}}
`

// TestMail_login sends a test and an alarm through Exim. One refused recipient doesn't affect the other two.
func TestMail_login(t *testing.T) {
	if !rig.OwnHost(t, "exim4") {
		return
	}
	conf, _, _ := strings.Cut(eximConf, "begin authenticators")
	delivered := startMail(t, conf+eximLogin)
	const url = "smtp://awa:secret@example.com:587/?from=awa@example.org&fromname=Monitor" +
		"&to=gone@example.org,ops+awa@example.org&to=night@example.org"
	s := rig.NewSite(t, "10.0.0", "web1 web2 cache1", "--notify-url", url)
	notifyTest := func(url string) string {
		s["web1"].SetConfig(fmt.Sprintf(`{"my_name": "web1", "notify": %q}`, url))
		testaid.NoError(t, os.Chmod(filepath.Join(s["web1"].Dir, "cluster_info.json"), 0o600))
		r := s["web1"].Run("awa-agent notify test")
		return r.Out + r.Errors
	}
	recipients := []string{"To: ops+awa@example.org\n", "To: night@example.org\n"}

	rig.WantText(t, notifyTest(url), `refused the recipient gone@example.org\s+\(550`)
	for _, to := range recipients {
		delivered(to, "Subject: Test of notifications from web1\n", "\n\nThis URL works from web1.")
	}
	rig.WantText(t, notifyTest(strings.Replace(url, "secret", "mistyped", 1)), `refused the login\s+\(535`)

	s["cache1"].Kill()
	for _, to := range recipients {
		delivered(to, "From: \"Monitor\" <awa@example.org>\n", "Subject: "+say.Offline("cache1")+"\n", "\nMessage-ID: <",
			"\nAuto-Submitted: auto-generated\n", "\n\n"+say.AgentDown.Sentence()+".")
	}
	log, err := os.ReadFile("/etc/mail/mainlog")
	testaid.NoError(t, err)
	rig.WantText(t, string(log), `<= awa@example.org .* X=TLS.* A=login `)
	if alarms := rig.Must(t, "grep", "-rl", "^Subject: "+say.Offline("cache1"), mailFolder); strings.Count(alarms, "\n") != 2 {
		t.Errorf("two recipients got these alarms:\n%s", alarms)
	}
}
