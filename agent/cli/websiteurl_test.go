package cli

import (
	"strings"
	"testing"
)

func TestWebsite_asLocalCheck(t *testing.T) {
	dir, _ := stoppedServer(t, "")
	const curl = " -- curl -fsSL -m 25 -o /dev/null "
	const quickCurl = " -- curl -fsSL -m 8.33 -o /dev/null "
	for line, want := range map[string]string{
		"node set shop --host https://me:geheim@a.example":           "shop" + curl + "URL",
		"node add shop https://me:geheim@a.example/":                 "shop" + curl + "URL",
		"node add shop --insecure https://a.example/?api_key=geheim": "shop" + curl + "URL",
		"node add https://a.example/?token=geheim":                   "website" + curl + "URL",
		"check add shop https://[::1]:8443/":                         "shop" + curl + "--globoff 'https://[::1]:8443/'",
		"check add shop https://a.example/b":                         "shop" + curl + "https://a.example/b",
		"check add shop --interval 5m -- http://a.example":           "shop --interval 5m" + curl + "http://a.example",
		"check add shop --interval 10s http://a":                     "shop --interval 10s" + quickCurl + "http://a",
		"check add shop https://me:geheim@a.example":                 "shop" + curl + "URL",
		"check add shop https://a.example/\x1b":                      "shop" + curl + "URL",
	} {
		code, _, errs := runCommand(t, dir, strings.Fields(line)...)
		if code != exitUsage || strings.Contains(errs, "geheim") || !strings.HasSuffix(errs, "awa-agent check add "+want+"\n") {
			t.Errorf("%s: exit code %d with %q, want %q", line, code, errs, want)
		}
	}
}

func TestCheckAdd_advisesNodeAddFirst(t *testing.T) {
	dir, _ := stoppedServer(t, "")
	_, _, errs := runCommand(t, dir, "check", "add", "shop", "https://a.example/?author=me")
	lines := strings.Split(errs, "\n")
	if want := "awa-agent node add shop 'https://a.example/?author=me'"; len(lines) < 2 || lines[1] != want {
		t.Errorf("got %s\nwant %s in the second line", errs, want)
	}
}
