package checks

import "testing"

func TestEntry_SearchesArguments(t *testing.T) {
	for command, want := range map[string]bool{
		"pgrep -f worker":                   true,
		"/usr/bin/pgrep -u app -af worker":  true,
		"check_procs -c 1: -a worker":       true,
		"sh -c 'ps ax | grep -q worker'":    true,
		"pgrep 'worker|queue' '-f'":         true,
		"pgrep -x worker":                   false,
		"check_procs -c 1: -C worker":       false,
		"sh -c 'pgrep cron && test -f /ok'": false,
	} {
		if got := (Entry{Command: command}).SearchesArguments(); got != want {
			t.Errorf("%s: got %v", command, got)
		}
	}
}
