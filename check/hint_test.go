package main

import (
	"strings"
	"testing"
)

func TestHint(t *testing.T) {
	const none = "(see check_awa --help)"
	tests := map[string]string{ // the arguments, and how the answer ends
		"status":              ": check_awa",
		"status -o json":      ": check_awa -o json",
		"--json -t 5":         ": check_awa -o json -t 5",
		"watch":               ": check_awa --watch",
		"10.0.0.2":            ": check_awa -H 10.0.0.2",
		"-t 5 web1 10.0.0.2":  ": check_awa -t 5 -H web1 -H 10.0.0.2",
		"--node status db1:7": ": check_awa --node status -H db1:7",
		"node list":           ": awa-agent --help",
		"--watch 5s":          none,
		"web1 --nonsense":     none,
		"$(web1)":             none,
	}
	for args, want := range tests {
		code, out, _ := checkWith(t, t.Context(), &fake{}, strings.Fields(args)...)
		if code != 3 || !(strings.HasSuffix(out, want+"\n") || strings.Contains(out, want+`"`)) {
			t.Errorf("%s: exit code %d with %q, want %q", args, code, out, want)
		}
		if hinted, isOurs := strings.CutPrefix(want, ": check_awa"); isOurs {
			if _, _, err := parse(strings.Fields(hinted)); err != nil {
				t.Errorf("%s: the hint is refused: %v", args, err)
			}
		}
	}
}

// A bare name is more often a node to check than an agent to ask.
func TestHint_name(t *testing.T) {
	for args, want := range map[string]string{
		"db3": "Did you mean check_awa --node db3 (check the node) or check_awa -H db3 (ask its agent)?",
		"status -t 5 db3 db4": "Did you mean check_awa -t 5 --node db3 --node db4 (check the node) or " +
			"check_awa -t 5 -H db3 -H db4 (ask its agent)?",
	} {
		code, out, _ := checkWith(t, t.Context(), &fake{}, strings.Fields(args)...)
		if code != 3 || !strings.HasSuffix(out, ". "+want+"\n") {
			t.Errorf("%s: exit code %d with %q, want %q", args, code, out, want)
		}
	}
}
