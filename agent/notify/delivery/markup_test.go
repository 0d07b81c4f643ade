package delivery

import (
	"cmp"
	"net/url"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestSender_Send_escapesOnlyMarkup(t *testing.T) {
	const (
		usual      = "postgresql@15-main: max_lag 90 > 30, 1 < 2 "
		written    = usual + "<!here> [a](b) @all *c*"
		noMentions = usual + "<!here> [a](b) @ all *c*"
		defused    = usual + "‹!here> [a] (b) @ all *c*"
		slashes    = usual + `‹!here> \[a\] (b) @ all \*c\*`
		entities   = usual + "‹!here> &#91;a&#93; (b) @ all &#42;c&#42;"
		slack      = "postgresql@15-main: max_lag 90 &gt; 30, 1 &lt; 2 &lt;!here&gt; [a](b) @ all *c*"
	)
	changed := map[string]string{"slack": slack, "slack API": slack, "discord": slashes, "mattermost": slashes,
		"notifiarr": slashes, "zulip": entities, "teams connector": entities, "matrix": noMentions,
		"telegram": noMentions, "generic": defused, "googlechat": defused, "hangouts": defused, "ifttt": defused,
		"lark": defused, "opsgenie": defused, "rocketchat": defused, "wecom": defused}
	fromJSON := strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&", `\\`, `\`)
	for name, e := range examples() {
		m := e.serve(t, answering(e.status, e.success))
		text := Text{Title: written, Body: written, Incident: "abc"}.Plain() // as another agent passes it on
		testaid.NoError(t, m.sender(t, e.url).Send(t.Context(), text))
		got, err := url.QueryUnescape(fromJSON.Replace(strings.Join(m.take(), "\n")))
		testaid.NoError(t, err)
		if want := cmp.Or(changed[name], written); strings.Count(got, want) < 2 {
			t.Errorf("Send to %s requests\n%s\nwant %s as the title and the body", name, got, want)
		}
	}
}

func TestSender_Send_keepsLinksWhole(t *testing.T) {
	const address = "https://a.test/_health/@shop/~me/a__b*?c[]=d_"
	decode := strings.NewReplacer("%5F", "_", "%40", "@", "%7E", "~", "%2A", "*", "%5B", "[", "%5D", "]")
	all := examples()
	gotify := all["gotify"]
	gotify.url += "?extras=" + url.QueryEscape(`{"client::display":{"contentType":"text/markdown"}}`)
	all["gotify with Markdown"] = gotify
	for name, e := range all {
		m := e.serve(t, answering(e.status, e.success))
		text := Text{Title: address + " is down", Body: "Open " + address + " now", Incident: "abc"}
		testaid.NoError(t, m.sender(t, e.url).Send(t.Context(), text))
		got, err := url.QueryUnescape(strings.Join(m.take(), "\n"))
		testaid.NoError(t, err)
		if got = decode.Replace(got); !strings.Contains(got, text.Title) || !strings.Contains(got, text.Body) {
			t.Errorf("Send to %s requests\n%s\nwant %s in the title and the body", name, got, address)
		}
	}
}

func TestEscapeMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"@@all _@all &#64;all": `@@ all \_@ all & #64;all`,
		"< a <b|c>":            `‹ a ‹b\|c>`,
		`> a__b \`:             `\> a\_\_b \\`,

		"http://a.test/max_lag?a_b=c@d":      "http://a.test/max_lag?a_b=c@d",
		"http://[::1]/_a [b]":                `http://[::1]/%5Fa \[b\]`,
		"http://@all/ http://a.test/ @all":   "http://@ all/ http://a.test/ @ all",
		"[http://a.test/](http://evil.test)": `\[http://a.test/%5D(http://evil.test)`,
		"[http://[::1]](http://evil.test)":   `\[http://[::1]\] (http://evil.test)`,
	} {
		if got := escapeMarkdown(text); got != want {
			t.Errorf("escapeMarkdown(%q) = %q, want %q", text, got, want)
		}
	}
}
