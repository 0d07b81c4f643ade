//go:build system

package upgrade

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// settingsCase is a configuration that released agents ran with.
type settingsCase struct {
	keys     string // URL and SCRIPT are those of an inbox
	mode     os.FileMode
	releases []string
	// toURL and toScript are set if the alarm about a dead node arrives there.
	toURL, toScript bool
	// warning is in the output of check_awa, from the last release on. "" means OK.
	warning string
}

// TestSettings gives each configuration to the releases that ran with it, and to today's program.
func TestSettings(t *testing.T) {
	t.Parallel()
	withURLs := releases.Since("bbdfedb")
	for name, test := range map[string]settingsCase{
		"foreign keys": {keys: `"quorum": 3, "path": "/", "#notify": 1`, releases: releases.All()},
		"a key twice": {keys: `"log_level": "loud", "log_level": "info"`, releases: releases.All(),
			warning: "mistake in log_level"},
		"a later key": {keys: `"tcp_interval": 5`, releases: releases.Before("ed740e50"),
			warning: "mistake in tcp_interval"},
		"a script in a file of mode 660": {keys: `"on_event": "SCRIPT"`, mode: 0o660,
			releases: []string{"ce9a265", "bbdfedb"}, toScript: true},
		"a misspelled key": {keys: `"notify": "URL", "heartbeat": "x"`, releases: withURLs, toURL: true,
			warning: "mistake in heartbeat"},
		"a wrong notify_url": {keys: `"notify": "URL", "notify_url": "x"`, releases: withURLs, toURL: true,
			warning: "mistake in notify_url"},
		"notify twice":        {keys: `"notify": [], "notify": "URL"`, releases: withURLs, toURL: true},
		"capitals in a check": {keys: `"checks": {"a": {"Args": ["true"], "Interval": "5s"}}`, releases: withURLs},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forCommits(t, slices.Concat(test.releases, []string{today}), test.run)
		})
	}
}

// run starts an agent of a commit, or today's, with the configuration.
func (s settingsCase) run(t *testing.T, commit string) {
	c := newCluster(t, strings.Replace(commit, today, s.releases[0], 1), "", 1)
	a := c.agents[0]
	in := newInbox(t)
	file := filepath.Join(a.Dir, "cluster_info.json")
	write(t, file, "{"+strings.NewReplacer("URL", in.url, "SCRIPT", in.script).Replace(s.keys)+"}")
	testaid.NoError(t, os.Chmod(file, cmp.Or(s.mode, 0o600)))
	want := "AWA OK"
	if commit == today {
		c.agent, c.check = programs(t, today)
	}
	if !slices.Contains(releases.Before(releases.Last), commit) {
		want = cmp.Or(s.warning, want)
	}
	a.Start()
	testaid.Await(t, time.Minute, func() error {
		if r := run(t, c.check, "-H", a.Addr(), "-k", "", "-v"); !strings.Contains(r.Out, want) {
			return fmt.Errorf("check_awa -v prints %q, want %q", r.Out, want)
		}
		return nil
	})
	c.run(c.agent, a, "node", "add", "x1", "127.0.0.1", c.port)
	testaid.Await(t, time.Minute, func() error {
		toURL := strings.Contains(in.texts.String(), "x1")
		toScript := len(in.events("x1")) > 0
		if toURL != s.toURL || toScript != s.toScript {
			return fmt.Errorf("the alarm reached the URL: %t, the script: %t; want %t and %t", toURL, toScript, s.toURL,
				s.toScript)
		}
		return nil
	})
}
