package cli

import (
	"strings"
	"testing"
)

func TestNodeAdd_website(t *testing.T) {
	dir, _ := stoppedServer(t, "")
	const curl = " -- curl -fsSL -o /dev/null "
	for line, want := range map[string]string{
		"shop https://a.example":                "shop" + curl + "https://a.example",
		"shop --tcp HTTP://a.example/b?c=1&d='": "shop" + curl + `'HTTP://a.example/b?c=1&d='\'''`,
		"https://[::1]:8443/":                   "website" + curl + "--globoff 'https://[::1]:8443/'",
		"shop https://me:geheim@a.example/":     "shop" + curl + "URL",
		"shop https://a.example/?api_key=x":     "shop" + curl + "URL",
	} {
		code, _, errs := runCommand(t, dir, strings.Fields("node add "+line)...)
		if code != exitUsage || !strings.HasSuffix(errs, "awa-agent check add "+want+"\n") {
			t.Errorf("%s: exit code %d with %q, want %q", line, code, errs, want)
		}
	}
}

func TestWebsite_inOtherCommands(t *testing.T) {
	dir, _ := stoppedServer(t, "")
	const curl = " -- curl -fsSL -o /dev/null "
	for line, want := range map[string]string{
		"node set shop --host https://a.example/b":         "shop" + curl + "https://a.example/b",
		"node set shop --host=https://a.example/b":         "shop" + curl + "https://a.example/b",
		"node set shop --host https://me:geheim@a.example": "shop" + curl + "URL",
		"check add shop https://a.example/b":               "shop" + curl + "https://a.example/b",
		"check add shop --interval 5m -- http://a.example": "shop --interval 5m" + curl + "http://a.example",
		"check add shop https://me:geheim@a.example":       "shop" + curl + "URL",
		"check add shop https://a.example/\x1b":            "shop" + curl + "URL",
	} {
		code, _, errs := runCommand(t, dir, strings.Fields(line)...)
		if code != exitUsage || !strings.HasSuffix(errs, "awa-agent check add "+want+"\n") {
			t.Errorf("%s: exit code %d with %q, want %q", line, code, errs, want)
		}
	}
}
