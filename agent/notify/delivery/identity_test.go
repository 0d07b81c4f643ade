package delivery

import (
	"strings"
	"testing"
)

func TestURL_TestText_namesTheIDUnlessItHelpsToGuessAPassword(t *testing.T) {
	for text, want := range map[string]bool{
		"https://hooks.slack.com/services/TAAAAAAAA/BBBBBBBBB/cccccccccccccccccccccccc": true,

		"ntfy://a.test/ops":                    true,
		"ntfy://me:summer@a.test/ops":          false,
		"ntfy://a.test/ops?password=summer":    false,
		"generic://a.test/hook/summer":         false,
		"matrix://me:summer@a.test/?rooms=ops": false,

		"smtp://me:correct-horse-battery-staple@a.test/?from=a@a.test&to=b@a.test": false,
	} {
		u, err := ParseURL(text)
		if err != nil {
			t.Fatal(err)
		}
		u = u.WithService()
		if body := u.TestText("web1").Body; strings.Contains(body, u.ID()[:shortIDLength]) != want {
			t.Errorf("%s gets %q, want its id: %t", text, body, want)
		}
	}
}
