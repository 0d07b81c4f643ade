package cli

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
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
		"days":               {file: `"watch": "1d"`, want: "watch=24h0m0s"},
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
			write(t, ".", awa.ConfigName, "{"+test.file+"}", 0o600)
			write(t, ".", "other.json", `{"watch": "9s"}`, 0o600)
			if variable, value, ok := strings.Cut(test.variable, "="); ok {
				t.Setenv(variable, value)
			}
			parsed, err := parseRun(strings.Fields("run " + test.flags))
			testaid.NoError(t, err)
			wantSettings(t, "run", parsed, test.want)
			if test.flags == "" {
				_, fields, err := readConfig(parsed.Config)
				testaid.NoError(t, err)
				wantSettings(t, "doctor", usable(fields), test.want)
			}
		})
	}
}

// wantSettings checks that the agent would get each NAME=VALUE in want.
func wantSettings(t *testing.T, command string, c *runCmd, want string) {
	t.Helper()
	cfg := c.config(nil)
	all := map[string]any{"watch": cfg.Watch, "name": cfg.Name, "port": cfg.Port, "first": cfg.First, "key": cfg.KeyFile,
		"join": strings.Join(cfg.Join, ","), "rejoin": cfg.Rejoin, "labels": cfg.Labels, "targets": len(cfg.Notify)}
	for setting := range strings.FieldsSeq(want) {
		name, value, _ := strings.Cut(setting, "=")
		if got := strings.ReplaceAll(fmt.Sprint(all[name]), " ", ","); got != value {
			t.Errorf("%s has %s=%s, want %s", command, name, got, value)
		}
	}
}

// A value of the wrong type stops the agent even if a flag overrides it. Doctor uses the default instead.
func TestConfig_wrongValue(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, ".", awa.ConfigName, `{"watch": 6, "my_name": "a"}`, 0o600)
	_, err := parseRun([]string{"run", "--watch=8s"})
	if want := awa.ConfigName + ": watch must be a string, not 6"; fmt.Sprint(err) != want {
		t.Errorf("the error is %v, want %s", err, want)
	}
	_, fields, err := readConfig("")
	testaid.NoError(t, err)
	wantSettings(t, "doctor", usable(fields), "watch=5s name=a")
}
