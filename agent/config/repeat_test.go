package config

import (
	"os"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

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
