package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/agent/config"
	"are-we-alive/test/support/testaid"
)

func TestConfigFindings_urls(t *testing.T) {
	for url, want := range map[string]string{
		"ntfy://a/geheim?priority=5": "",
		"mattermost://a/geheim/#geheim": "The agent sends to mattermost://a/… (notify), but ignores the part after # " +
			"in its URL. Write # as %23, or remove that part.",
		"smtp://me:geheim@a/?from=b&to=c,d&subject=geheim%": "The agent sends to smtp://a/… (notify), but ignores " +
			"the key subject in its URL. Write % as %25.",
		"matrix://:syt_geheim@a?rooms=b:a": "",
		"matrix://:mat_geheim@a?rooms=b:a,c:a": "The token of matrix://a/… starts with mat_, so it expires within hours, " +
			"and later alarms are lost. Replace the URL, and use matrix://USER:PASSWORD@HOST?rooms=ROOM:SERVER instead.",
	} {
		path := filepath.Join(t.TempDir(), "config.json")
		text := fmt.Appendf(nil, `{"my_name": "web1", "my_host": "127.0.0.1", "notify": %q}`, url)
		testaid.NoError(t, os.WriteFile(path, text, 0o600))
		loaded, err := config.Load(path)
		testaid.NoError(t, err)
		found, _ := configFindings(Describe(loaded), loaded)
		got := ""
		for _, f := range found {
			if f.Warning {
				got += f.Text + ". " + f.Remedy + "."
			}
		}
		if got != want || strings.Contains(fmt.Sprint(found), "geheim") {
			t.Errorf("the findings for %s are %+v, want the warning %q and no secret", url, found, want)
		}
	}
}
