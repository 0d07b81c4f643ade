package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// fileWith writes the configuration and reads it.
func fileWith(t *testing.T, text string) *File {
	t.Helper()
	writeFile(t, awa.ConfigName, text)
	file, err := ReadFile(awa.ConfigName)
	testaid.NoError(t, err)
	return file
}

// pendingAfter returns what waits if an agent has started with a Config, and its file then gets a text.
func pendingAfter(t *testing.T, started *Config, text string) Pending {
	t.Helper()
	dir := t.TempDir()
	testaid.NoError(t, started.Applied("run1", started.File).Save(dir))
	p, err := fileWith(t, text).Pending(dir)
	testaid.NoError(t, err)
	return p
}

func TestPending(t *testing.T) {
	for name, test := range map[string]struct{ before, flag, variable, after, restart, reload string }{
		"both kinds": {after: `"web": "::1", "watch": "6s", "on_event_repeat": "1m"`, restart: "watch web",
			reload: "on_event_repeat"},
		"removed":         {before: `"web": "::1"`, restart: "web"},
		"default written": {after: `"watch": "5000ms", "first": false, "web": "", "heartbeat_url": "", "checks": {}`},
		"other spelling":  {before: `"my_port": 7, "join": "a,b"`, after: `"join": ["a", "b"], "my_port": "7"`},
		"other order":     {before: `"checks": {"a": "true", "b": "true"}`, after: `"checks": {"b":"true", "a":"true"}`},
		"comment":         {after: `"#web": "::1"`},
		"flag wins":       {flag: "--watch=7s", after: `"watch": "6s"`},
		"variable wins":   {variable: "AWA_WEB", after: `"web": "::1"`},
		"key turned off":  {after: `"key_file": ""`, restart: "key_file"},
		"only the secret": {before: `"notify": "ntfy://a.example/x"`, after: `"notify": "ntfy://a.example/y"`, reload: "notify"},
		"check's command": {before: `"checks": {"a": "true"}`, after: `"checks": {"a": "false"}`, reload: "checks"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if test.variable != "" {
				t.Setenv(test.variable, "")
			}
			started := parseWith(t, "{"+test.before+"}", strings.Fields(test.flag)...)
			t.Setenv("AWA_LOG_LEVEL", "warn") // doctor's own variables don't reach the agent
			got := pendingAfter(t, started, "{"+test.after+"}")
			if want := fmt.Sprintf("{run1 [%s] [%s]}", test.restart, test.reload); fmt.Sprint(got) != want {
				t.Errorf("%v is pending, want %s", got, want)
			}
		})
	}
}

// A reload settles only the keys that it applies. The record has no value in clear, and is for one file.
func TestApplied(t *testing.T) {
	t.Chdir(t.TempDir())
	started := parseWith(t, "{}")
	reloaded := fileWith(t, `{"web": "::1", "notify": "ntfy://a.example/hunter2"}`)
	dir := t.TempDir()
	testaid.NoError(t, started.Applied("run1", reloaded).Save(dir))
	if p, err := reloaded.Pending(dir); err != nil || fmt.Sprint(p) != "{run1 [web] []}" {
		t.Errorf("after a reload, %v is pending (%v)", p, err)
	}
	text, err := os.ReadFile(filepath.Join(dir, appliedName))
	if err != nil || strings.Contains(string(text), "hunter2") {
		t.Errorf("the record is %s (%v)", text, err)
	}
	writeFile(t, "draft.json", "{}")
	draft, err := ReadFile("draft.json")
	testaid.NoError(t, err)
	if _, err := draft.Pending(dir); !errors.Is(err, ErrOtherFile) {
		t.Errorf("for another file, the error is %v", err)
	}
}
