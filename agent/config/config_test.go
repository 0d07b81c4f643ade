package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/test/support/testaid"
)

// A flag overrides a variable, a variable overrides the file, and the file overrides the default. Lists and labels are
// replaced, not merged. Commands that have no flags of awa-agent run, such as doctor, get the same settings.
func TestConfig_precedence(t *testing.T) {
	const urlA, urlB = "ntfy://a.example/ops", "ntfy://b.example/ops"
	for name, test := range map[string]struct{ file, variable, flags, want string }{
		"default":            {want: "watch=5s"},
		"file over default":  {file: `"watch": "6s"`, want: "watch=6s"},
		"variable over file": {file: `"watch": "6s"`, variable: "AWA_WATCH=7s", want: "watch=7s"},
		"flag over file":     {file: `"watch": "6s"`, flags: "--watch=8s", want: "watch=8s"},
		"flag over both":     {file: `"watch": "6s"`, variable: "AWA_WATCH=7s", flags: "--watch=8s", want: "watch=8s"},
		"each key by itself": {file: `"watch": "6s", "my_name": "a"`, variable: "AWA_MY_NAME=b", want: "watch=6s name=b"},
		"days":               {file: `"ephemeral": "1d12h"`, want: "ephemeral=36h0m0s"},
		"port as a number":   {file: `"my_port": 7`, want: "port=7"},
		"true in the file":   {file: `"first": true`, want: "first=true"},
		"false variable":     {file: `"first": true`, variable: "AWA_FIRST=false", want: "first=false"},
		"false flag":         {file: `"first": true`, flags: "--first=false", want: "first=false"},
		"empty flag":         {file: `"key_file": "/a"`, flags: "--key-file=", want: "key="},
		"key file":           {file: `"key_file": "/a"`, variable: "AWA_KEY_FILE=/b", want: "key=/b"},
		"join in the file":   {file: `"join": ["a", " b"]`, want: "join=a,b rejoin=false"},
		"join variable":      {file: `"join": "a"`, variable: "AWA_JOIN=b,c", want: "join=b,c rejoin=false"},
		"join flag":          {file: `"join": "a"`, flags: "--join=b", want: "join=b rejoin=true"},
		"both label keys":    {file: `"labels": {"a": "1"}, "label": "b=2"`, want: "labels=map[a:1,b:2]"},
		"label flag":         {file: `"labels": {"a": "1"}`, flags: "--label=b=2", want: "labels=map[b:2]"},
		"both notify keys":   {file: `"notify": "` + urlA + `", "notify_url": "` + urlB + `"`, want: "targets=2"},
		"notify variable": {file: `"notify": ["` + urlA + `", "` + urlB + `"]`, variable: "AWA_NOTIFY=" + urlA,
			want: "targets=1"},
		"file named by variable": {file: `"watch": "6s"`, variable: "AWA_CONFIG=other.json", want: "watch=9s"},
		"file named by flag":     {variable: "AWA_CONFIG=missing.json", flags: "--config=other.json", want: "watch=9s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			writeFile(t, awa.ConfigName, "{"+test.file+"}")
			writeFile(t, "other.json", `{"watch": "9s"}`)
			if variable, value, ok := strings.Cut(test.variable, "="); ok {
				t.Setenv(variable, value)
			}
			parsed, err := Parse(strings.Fields("run " + test.flags))
			testaid.NoError(t, err)
			wantSettings(t, "run", parsed, test.want)
			if test.flags == "" {
				loaded, err := Load("")
				testaid.NoError(t, err)
				wantSettings(t, "doctor", loaded, test.want)
			}
		})
	}
}

// wantSettings checks that the agent would get each NAME=VALUE in want.
func wantSettings(t *testing.T, command string, c *Config, want string) {
	t.Helper()
	cfg := c.Daemon()
	all := map[string]any{"watch": cfg.Watch, "name": cfg.Name, "port": cfg.Port, "first": cfg.First, "key": cfg.KeyFile,
		"join": strings.Join(cfg.Join, ","), "rejoin": cfg.Rejoin, "labels": cfg.Labels, "targets": len(cfg.Notify),
		"ephemeral": cfg.Ephemeral, "repeat": cfg.OnEventRepeat}
	for setting := range strings.FieldsSeq(want) {
		name, value, _ := strings.Cut(setting, "=")
		if got := strings.ReplaceAll(fmt.Sprint(all[name]), " ", ","); got != value {
			t.Errorf("%s has %s=%s, want %s", command, name, got, value)
		}
	}
}

func TestReadConfig_files(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	filled := func(size int) []byte {
		const fields = `{"my_name":"n1"}`
		return []byte(fields + strings.Repeat(" ", size-len(fields)))
	}
	for name, size := range map[string]int{"full": conf.MaxSize, "large": conf.MaxSize + 1} {
		testaid.NoError(t, os.WriteFile(at(name), filled(size), 0o600))
	}
	testaid.NoError(t, syscall.Mkfifo(at("pipe"), 0o600))
	for name, want := range map[string]string{
		"full":  "",
		"large": "the configuration can't be read: DIR/large is larger than 1 MiB",
		"pipe": "the configuration can't be read: DIR/pipe is a pipe: write what comes out of it to a file, and " +
			"name that file",
	} {
		t.Run(name, func(t *testing.T) {
			file, err := ReadFile(at(name))
			if want == "" {
				if err != nil || string(file.Fields["my_name"]) != `"n1"` {
					t.Errorf("ReadFile(%q) = %s, %v; want my_name n1", name, file.Fields, err)
				}
				return
			}
			if err == nil || strings.ReplaceAll(err.Error(), dir, "DIR") != want {
				t.Errorf("%v, want %s", err, want)
			}
		})
	}
}

func TestConfig_everyFlagIsAKey(t *testing.T) {
	t.Chdir(t.TempDir())
	samples := map[string]string{"notify-url": "ntfy://a.example/ops", "heartbeat-url": "https://a.example/beat",
		"checks": `{"up": "true"}`, "label": "role=db", "web-nodes": "own", "log-format": "json", "log-level": "warn",
		"ping-timeout": "7s", "ignore-mounts": "/mnt/*"}
	defaults := parseWith(t, "{}").texts
	for _, f := range allFlags() {
		if f.Name == "config" {
			continue
		}
		text, ok := samples[f.Name]
		if !ok {
			text = "77s"
		}
		value := fmt.Sprintf("%q", text)
		if f.IsBool() {
			text, value = "true", "true"
		}
		config := fmt.Sprintf("{%q: %s}", strings.ReplaceAll(f.Name, "-", "_"), value)
		want, got := parseWith(t, "{}", "--"+f.Name+"="+text), parseWith(t, config)
		if !reflect.DeepEqual(got.texts, want.texts) || reflect.DeepEqual(got.texts, defaults) {
			t.Errorf("%s sets %v, want %v", config, got.texts, want.texts)
		}
		if p := pendingAfter(t, parseWith(t, "{}"), config); fmt.Sprint(slices.Concat(p.Restart, p.Reload)) != "["+Key(f)+"]" {
			t.Errorf("after a change to %s, %+v is pending", config, p)
		}
		if len(got.File.Unknown)+len(got.Mistakes) > 0 {
			t.Errorf("%s: %v and %v are ignored", config, got.File.Unknown, got.Mistakes)
		}
	}
}

// A reload names the changed keys that need a restart, except those that a flag overrides.
func TestReload_changed(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, awa.ConfigName, `{"labels": {"role": "db"}, "watch": "5s", "on_event": "/a", "join": ["b", "c"]}`)
	first, err := Parse([]string{"run", "--ping-timeout", "1s"})
	testaid.NoError(t, err)
	for file, want := range map[string]string{
		`{"labels": {"role": "db"}, "watch": "5s", "on_event": "/b", "join": "b,c"}`:                "",
		`{"labels": {"role": "web"}, "web": "127.0.0.1", "join": ["b", "c"], "ping_timeout": "2s"}`: "labels, web",
		`{"labels": 1, "join": "b,c"}`: "",
		`{"watch": "1s", "join": "b"}`: "join, labels, watch",
	} {
		writeFile(t, awa.ConfigName, file)
		now, err := first.Reload()
		testaid.NoError(t, err)
		if keys := strings.Join(first.NeedsRestart(now), ", "); keys != want {
			t.Errorf("%s: %v, want %q", file, keys, want)
		}
	}
}

// parseWith parses awa-agent run with a configuration in the working directory.
func parseWith(t *testing.T, text string, flags ...string) *Config {
	t.Helper()
	writeFile(t, awa.ConfigName, text)
	c, err := Parse(append([]string{"run"}, flags...))
	testaid.NoError(t, err)
	return c
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	testaid.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// Only the packaged Alertmanager script is run again without on_event_repeat.
func TestConfig_onEventRepeat(t *testing.T) {
	dir := t.TempDir()
	testaid.NoError(t, os.CopyFS(dir+"/handlers", os.DirFS("../../packaging/handlers")))
	t.Chdir(dir)
	testaid.NoError(t, os.Symlink("handlers/alertmanager", "link"))
	writeFile(t, "alertmanager", "#!/bin/sh\n")
	const packaged = `"on_event": "handlers/alertmanager"`
	for name, test := range map[string]struct{ file, variable, flags, want string }{
		"packaged":               {file: packaged, want: "5m0s"},
		"link to it":             {file: `"on_event": "link"`, want: "5m0s"},
		"long watch":             {file: packaged + `, "watch": "20m"`, want: "20m0s"},
		"other packaged script":  {file: `"on_event": "handlers/mail"`, want: "0s"},
		"own script of its name": {file: `"on_event": "alertmanager"`, want: "0s"},
		"no script":              {want: "0s"},
		"set":                    {file: packaged + `, "on_event_repeat": "1h"`, want: "1h0m0s"},
		"wrong":                  {file: packaged + `, "on_event_repeat": "1s"`, want: "5m0s"},
		"off in the file":        {file: packaged + `, "on_event_repeat": "0"`, want: "0s"},
		"off by variable":        {file: packaged, variable: "0s", want: "0s"},
		"off by flag":            {file: packaged, flags: "--on-event-repeat=0", want: "0s"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.variable != "" {
				t.Setenv("AWA_ON_EVENT_REPEAT", test.variable)
			}
			c := parseWith(t, "{"+test.file+"}", strings.Fields(test.flags)...)
			wantSettings(t, "run", c, "repeat="+test.want)
		})
	}
}
