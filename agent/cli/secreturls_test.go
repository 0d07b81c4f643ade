package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestMisplacedURL_isNotPrinted(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	lines := []string{"URL", "notify URL", "notfy URL", "add URL", "notify add=URL", "notify test URL", "notify drill a URL",
		"notify add --url=URL", "notify add -uURL", "notify add --config URL x", "notify add --config=URL x",
		"notify add URL URL", "notify remove URL", "notify test --config URL", "doctor --notify URL", "doctor --notify=URL",
		"doctor --config URL", "node add URL", "node add a URL", "node list --agent URL", "node set a --label URL",
		"node import URL", "events --since URL", "join URL", "run --notify URL", "run --config URL", "restore URL",
		"run --notify-url URL URL", "status URL", "check add URL true", "check add a curl URL", "check remove URL",
		"check add a true --interval URL"}
	urls := []string{"ntfy://ntfy.example/GEHEIM", "wecom://GEHEIM", "pushbullet://o.GEHEIM", "slak://GEHEIM@webhook",
		"https://chat.example/hook?key=GEHEIM", " 'smtp://me:GEHEIM and GEHEIM@mail.example'"}
	try := func(line, url string) {
		args := strings.Fields(line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "URL", url)
		}
		code, out, errs := runCommand(t, dir, args...)
		if code == exitOK || strings.Contains(strings.ToUpper(out+errs), "GEHEIM") {
			t.Errorf("%q exits with %d and prints %s%s", args, code, out, errs)
		}
	}
	for _, line := range lines {
		for _, url := range urls {
			try(line, url)
		}
	}
	try("notify URL", "chat.example/hook/GEHEIM")
	try("notify URL", "wecom:GEHEIM")
	if _, _, errs := runCommand(t, dir, "notify", urls[0]); !strings.Contains(errs, "awa-agent notify add ") {
		t.Errorf("notify URL prints %s", errs)
	}
}

func TestWithoutSecretURLs_keepsWantedURLs(t *testing.T) {
	for _, line := range []string{"notify add URL", "notify add --all URL", "notify remove --config /a/b URL",
		"notify add -- URL", "notify add --local URL",
		"notify test --config=/a/b", "notify drill a --key-file /a/b", "run --notify-url URL --heartbeat-url=URL --checks URL",
		"node set a --label wiki=URL --label=b=URL --from c=URL", "node maintain a --reason URL",
		"node add a https://a.example:443/", "check add a URL", "check add a -- curl --url URL --proxy=URL"} {
		args := strings.Fields(strings.ReplaceAll(line, "URL", "https://a.example/b?c=d"))
		if got := withoutSecretURLs(args); !slices.Equal(got, args) {
			t.Errorf("%q becomes %q", args, got)
		}
	}
}
