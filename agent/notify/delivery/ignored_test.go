package delivery

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// meaning returns what is sent for a URL, and where.
func meaning(t *testing.T, address string) string {
	t.Helper()
	if !strings.HasPrefix(address, "smtp") {
		return built(t, address, awa.SeverityCritical)
	}
	settings, err := mustParse(t, address).mailSettings(new(ignoredParts))
	testaid.NoError(t, err)
	return fmt.Sprintf("%+v", settings)
}

// Each URL means the same without the part between « and ».
func TestURL_Ignored(t *testing.T) {
	const mail = "smtp://h/?from=a@x.test&to=b@x.test,c@x.test"
	const pushover = "pushover://shoutrrr:a@b"
	for _, c := range [][2]string{
		{"slack://hook:" + slackToken + "@webhook«?color=#geheim»", "the part after #"},
		{"generic«+htps»://a/b", "the scheme after +"},
		{"generic://a/b?c=d«&e=geheim%»", "the key e"},
		{"generic://a/b?c=d«&geheim%»", "a part of the query"},
		{"generic://a/b?method=PUT«&method=geheim»", "the second value of method"},
		{"generic://a/b«?$c=geheim»", "a $ key"},
		{"generic://a/b?template=json«&$message=geheim»", "the $ key that would replace the message"},
		{"generic+https://a/b«?disabletls=yes»", "the key disabletls"},
		{"ntfy://a/b«?geheim»", "a part of the query"},
		{"ntfy://a/b«?priority=geheim»", "the key priority"},
		{"ntfy://a/b«?cache=geheim»", "the key cache"},
		{"ntfy://a/b?delay=1m«&in=2m»", "the second value of delay"},
		{"ntfy://a/b?title=a«&title=geheim»", "the second value of title"},
		{"matrix://:a@b«/geheim»", "the path"},
		{"mattermost://a«:geheim»@b/c", "the password"},
		{"mattermost://a/b/c«/geheim»", "the path after the channel"},
		{"gotify://«geheim@»a/b", "the user name"},
		{"gotify://a/b«?priority=11»", "the key priority"},
		{"gotify://a/b«?date=geheim»", "the key date"},
		{"gotify://a/b«?extras=geheim»", "the key extras"},
		{"rocketchat://a/b/c«?channel=geheim»", "the key channel"},
		{"rocketchat://a/b/c/«geheim»#d", "the second value of the channel"},
		{"discord://a@1«/raw»", "the JSON mode"},
		{"discord://a@1«?disabletls=yes»", "the key disabletls"},
		{"discord://a@1«:443»", "the port"},
		{"notifiarr://a«?channel=geheim»", "the key channel"},
		{"telegram://1:a@telegram«.geheim»?chats=1", "the host"},
		{"telegram://1:a@telegram?chats=1«:geheim»", "the topic after a chat's colon"},
		{"telegram://1:a@telegram?chats=1,2«&title=geheim%»", "the key title"},
		{pushover + "«?priority=5»", "the key priority"},
		{pushover + "«?retry=60»", "the key retry"},
		{pushover + "?priority=2«&expire=0»", "the key expire"},
		{pagerDutyURL + "«?action=resolve»", "the key action"},
		{pagerDutyURL + "«?severity=geheim»", "the key severity"},
		{pagerDutyURL + "«?details=[1]»", "the key details"},
		{pagerDutyURL + "«?contexts=geheim»", "an item of contexts"},
		{"opsgenie:///a«?priority=geheim»", "the key priority"},
		{"smtp://h«:65536»/?from=a&to=b", "the port"},
		{"smtp://h/«geheim»?from=a&to=b", "the path"},
		{"smtp://h/?from=«geheim+»<a@x.test>&to=b", "the name in from"},
		{mail + "«&subject=geheim%»", "the key subject"},
		{mail + "«&subject=a;geheim»", "the key subject"},
		{mail + "«&fromaddress=geheim»", "the second value of from"},
		{mail + "«&cc=geheim»", "the key cc"},
		{mail + "«&usehtml=geheim»", "the key usehtml"},
		{mail + "«&timeout=0s»", "the key timeout"},
		{mail + "«&clienthost=geheim%0D%0ARSET»", "the key clienthost"},
		{mail + "«,d%0D%0ABcc:geheim»", "a recipient that is not an address"},
	} {
		before, rest, _ := strings.Cut(c[0], "«")
		part, after, _ := strings.Cut(rest, "»")
		with := before + part + after
		without := before + after
		if got, want := meaning(t, with), meaning(t, without); got != want {
			t.Errorf("%s means\n%s\nwant\n%s", with, got, want)
		}
		got := mustParse(t, with).Each()[0].Ignored()
		if len(got) != 1 || got[0].Name != c[1] || strings.Contains(got[0].Remedy, "geheim") {
			t.Errorf("Ignored of %s = %q, want only %q and no secret", with, got, c[1])
		}
		if got := mustParse(t, without).Ignored(); got != nil {
			t.Errorf("Ignored of %s = %q, want nothing", without, got)
		}
	}
}

func TestURL_Ignored_nothingInUsualURLs(t *testing.T) {
	for _, e := range examples() {
		if got := mustParse(t, e.url).Ignored(); got != nil {
			t.Errorf("Ignored of %s = %q, want nothing", e.url, got)
		}
	}
}
