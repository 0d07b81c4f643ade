package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// startWithFile returns the settings of an agent that started with an empty configuration, and that file.
func startWithFile(t *testing.T) (*Config, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "agent.json")
	testaid.NoError(t, os.WriteFile(path, []byte("{}"), 0o600))
	c, err := Parse([]string{"run", "--config", path})
	testaid.NoError(t, err)
	return c, path
}

// entries lists the channels, checks, labels and script that an agent gets.
func entries(c *Config) string {
	cfg := c.Daemon()
	all := []string{cfg.OnEvent, cfg.Heartbeat.String()}
	all = append(all, cfg.IgnoreMounts...)
	for _, t := range cfg.Notify {
		all = append(all, t.URL.String())
	}
	for _, check := range cfg.Checks {
		all = append(all, check.Name+"="+check.Args[0])
	}
	if len(cfg.Labels) > 0 {
		all = append(all, fmt.Sprint(cfg.Labels))
	}
	return strings.Join(strings.Fields(strings.ReplaceAll(strings.Join(all, " "), "/…", "")), " ")
}

// wantEntries checks the entries of c, and the places in its warning.
func wantEntries(t *testing.T, input string, c *Config, want, wantPlaces string) {
	t.Helper()
	_, places, _ := strings.Cut(c.Warning(), " has a mistake in ")
	if got := entries(c); got != want || places != wantPlaces || c.Fatal() != nil {
		t.Errorf("%s gives %q and warns of %q (fatal: %v), want %q and %q",
			input, got, places, c.Fatal(), want, wantPlaces)
	}
}

func TestConfig_mistakeCostsItsEntry(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, test := range []struct{ keys, want, places string }{
		{`"notify": ["slak://SECRET", "ntfy://b/t"]`, "ntfy://b", "notify (entry 1)"},
		{`"notify": ["ntfy://a/t", {"uri": "ntfy://b/t"}]`, "ntfy://a", "notify (entry 2, key uri)"},
		{`"notify": {"url": "ntfy://a/t", "url": "ntfy://b/t"}`, "ntfy://b", "notify (entry 1, key url)"},
		{`"notify": "ntfy://a/t", "notify": ["ntfy://b/t", "ntfy://a/t"]`, "ntfy://a ntfy://b", ""},
		{`"notify": "ntfy://a/t?tags=x,y, ntfy://b/t"`, "ntfy://a ntfy://b", ""},
		{`"notify": "ntfy://a/t?actions=view,Open,ssh://b&title=See https://c"`, "ntfy://a", ""},
		{`"checks": {"a": "p", "b": "", "p SECRET": "c"}`, "a=p", "checks (b), checks (entry 3)"},
		{`"checks": {"a": "p", "a": "q"}`, "a=q", "checks (a)"},
		{`"checks": {"b": "p"}, "checks": {"a": "q", "b": "p"}`, "a=q b=p", ""},
		{`"checks": {"a": {"args": ["p"], "intervall": "1m"}}`, "", "checks (a, key intervall)"},
		{`"labels": {"a": "1", "b": 2, "c d": "3"}`, "map[a:1]", "labels"},
		{`"on_event": "/a", "on_event": "/b"`, "/b", "on_event"},
		{`"on_event": "/a", "on_event": "/a", "#": 1, "#": 2`, "/a", ""},
		{`"heartbeat_url": "ftp://a", "on_event": "/a", "watch": "0s", "web": "80"`, "/a", "heartbeat_url, watch, web"},
		{`"notfy": 1, "notifications": 1`, "", "notfy (write notify), notifications (write notify)"},
		{`"Checks": 1, "heartbeat": 1`, "", "Checks (write checks), heartbeat (write heartbeat_url)"},
		{`"db": 1, "path": 1, "login": 1, "level": 1, "notes": 1, "comment": 1, "_notify": 1, "": 1`, "", ""},
	} {
		wantEntries(t, test.keys, parseWith(t, "{"+test.keys+"}"), test.want, test.places)
	}
	const flag = "--notify-url=slak://SECRET,ntfy://b/t"
	wantEntries(t, flag, parseWith(t, "{}", flag), "ntfy://b", "--notify-url (entry 1)")

	t.Setenv("AWA_NOTIFY", "ntfy://a/t,ntfy://b/SECRET")
	t.Setenv("AWA_LOG_LEVEL", "loud")
	t.Setenv("AWA_WATCH", "5")
	wantEntries(t, "the environment", parseWith(t, "{}"), "ntfy://a ntfy://b", "AWA_LOG_LEVEL, AWA_WATCH")
}

func TestConfig_wrongJoinStartsNoCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	wantSettings(t, "run", parseWith(t, `{"first": true, "join": "a b"}`), "first=false")
}

func TestReload_keepsLastGoodForm(t *testing.T) {
	const notify, checks = `"notify": "ntfy://a/t"`, `"checks": {"a": "p", "b": "p"}`
	for _, test := range []struct{ before, after, want, places string }{
		{notify, `"notify": ["nfty://a/t", "ntfy://b/t"]`, "ntfy://b ntfy://a", "notify (entry 1)"},
		{notify, `"notfy": "ntfy://a/t", "on_event": "/a"`, "/a ntfy://a", "notfy (write notify)"},
		{notify, `"my_name": 1`, "", "my_name"},
		{`"notify": ["x", "ntfy://a/t"]`, `"notify": ["x"]`, "", "notify (entry 1)"},
		{checks, `"checks": {"a": "", "c": "q"}`, "a=p c=q", "checks (a)"},
		{checks, `"checks": {"a": "p", "a": "q"}`, "a=p", "checks (a)"},
		{`"ignore_mounts": ["/a", "/b/*"]`, `"ignore_mounts": ["/a", "b"]`, "/a /b/*", "ignore_mounts"},
		{checks, `"check": {}`, "a=p b=p", "check (write checks)"},
		{`"on_event": "/a", "heartbeat_url": "http://a"`, `"on_event": 1, "heartbeat_url": "a"`, "/a http://a",
			"heartbeat_url, on_event"},
	} {
		t.Chdir(t.TempDir())
		c := parseWith(t, "{"+test.before+"}")
		for range 2 {
			c = reloadWith(t, c, "{"+test.after+"}")
			if got := entries(c); got != test.want || !strings.HasSuffix(c.Warning(), " in "+test.places) {
				t.Errorf("a reload of %s gives %q and %q, want %q and %q",
					test.after, got, c.Warning(), test.want, test.places)
			}
		}
		wantEntries(t, "a reload of {}", reloadWith(t, c, "{}"), "", "")
	}
}

func reloadWith(t *testing.T, c *Config, text string) *Config {
	t.Helper()
	writeFile(t, c.File.Path, text)
	now, err := c.Reload()
	testaid.NoError(t, err)
	return now
}

func TestReload_writableByOthers(t *testing.T) {
	c, path := startWithFile(t)
	c = reloadWith(t, c, `{"checks": {"a": "p"}}`)
	testaid.NoError(t, os.Chmod(path, 0o660))
	wantEntries(t, "mode 660", reloadWith(t, c, `{"checks": {"a": "q", "b": "q"}, "on_event": "/a"}`), "/a a=p",
		fmt.Sprintf("checks (other users can change %s (mode 0660), so run chmod go-w %[1]s as root)", path))
}

func TestRefusal(t *testing.T) {
	c, path := startWithFile(t)
	wantRefusal := func(want string) {
		t.Helper()
		if _, err := c.Reload(); Refusal(err) != path+want {
			t.Errorf("Refusal(%v) = %q, want %q", err, Refusal(err), path+want)
		}
	}
	writeFile(t, path, "{\n\"notify\": \"a\"SECRET\"}")
	wantRefusal(" is not JSON at line 2, column 14")
	testaid.NoError(t, os.Remove(path))
	wantRefusal(" can't be read: no such file or directory")
}

func TestConfig_Warning_namesEveryKeyAndNoValue(t *testing.T) {
	testaid.Slow(t)
	c, _ := startWithFile(t)
	for key, flag := range byKey(allFlags()) {
		warnings := ""
		for _, value := range []string{`"SECRET/"`, `["SECRET", 1]`, `{"SECRET/": "SECRET/"}`, `[{"SECRET": 1}]`,
			`null`} {
			now := reloadWith(t, c, `{"`+key+`": `+value+`}`)
			warnings += now.Warning()
			cfg := now.Daemon()
			if _, err := cfg.WrongOption(); err != nil || (now.Fatal() != nil && !flag.Tag.Has("vital")) {
				t.Errorf("%s: %s stops the agent (%v, %v), want only a warning", key, value, err, now.Fatal())
			}
		}
		if strings.Contains(warnings, "SECRET") || !strings.Contains(warnings, " in "+key) {
			t.Errorf("the warnings about %s are %q, want its name and no value", key, warnings)
		}
	}
}
