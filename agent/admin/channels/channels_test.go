package channels

import (
	"cmp"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestEdits(t *testing.T) {
	const url, other = `"ntfy://a/b?title=c&priority=4"`, `"ntfy://a/other"`
	c, err := Parse(strings.Trim(url, `"`) + "\r\n")
	testaid.NoError(t, err)
	for _, test := range []struct{ before, added, removed string }{
		{`{}`, `{"notify":[URL]}`, `{"notify":[]}`},
		{"\ufeff" + `{"#":"\u00e4","notify":null}`, "\ufeff" + `{"#":"\u00e4","notify":[URL]}`, ""},
		{`{"notify":"","x":1.0}`, `{"notify":[URL],"x":1.0}`, `{"notify":[],"x":1.0}`},
		{`{"notify_url":OTHER}`, `{"notify_url":[OTHER,URL]}`, `{"notify_url":[OTHER]}`},
		{`{"notify":{"url":OTHER}}`, `{"notify":[{"url":OTHER},URL]}`, `{"notify":[{"url":OTHER}]}`},
		{`{"notify":OTHER,"notify":[{"url":URL,"after":"2m"}]}`, "", `{"notify":OTHER,"notify":[]}`},
	} {
		expand := strings.NewReplacer("URL", url, "OTHER", other, " ", "", "\n", "").Replace
		added, err := c.AddTo([]byte(expand(test.before)))
		if err != nil || expand(string(added)) != expand(cmp.Or(test.added, test.before)) {
			t.Errorf("AddTo(%s) = %s, %v", test.before, added, err)
		}
		removed, err := c.RemoveFrom(added)
		if err != nil || expand(string(removed)) != expand(cmp.Or(test.removed, strings.Replace(test.added, "URL", "", 1))) {
			t.Errorf("RemoveFrom(%s) = %s, %v", added, removed, err)
		}
	}
}

func TestRemoveFrom_keepsOtherRecipients(t *testing.T) {
	c, _ := Parse("ntfy://a/b")
	if got, err := c.RemoveFrom([]byte(`{"notify": "ntfy://a/b ntfy://a/c"}`)); err == nil {
		t.Errorf("RemoveFrom = %s, want a refusal", got)
	}
}
