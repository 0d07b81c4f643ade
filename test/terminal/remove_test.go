package terminal

import (
	"os/exec"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
)

// TestTerminal_remove checks that only --label asks. Scripts have a terminal too, for example under ssh -tt.
func TestTerminal_remove(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ args, answer, shows string }{
		"names":           {args: "app1 app2", shows: "Removed app2"},
		"names and --yes": {args: "app1 app2 --yes", shows: "Removed app2"},
		"label and --yes": {args: "--label role=app --yes", shows: "Removed app2"},
		"label, agreed":   {args: "--label role=app", answer: "y", shows: "Removed app2"},
		"label, declined": {args: "--label role=app", answer: "n", shows: "nothing was changed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := rig.StartAlone(t)
			a.MustRun("node add app1 127.0.7.1 --label role=app")
			a.MustRun("node add app2 127.0.7.2 --label role=app")
			term := newTerminal(t)
			args := append(strings.Fields("node remove "+test.args), "--agent", a.Addr(), "--key-file", a.Key)
			rig.NewAgent(t, "command").Spawn(args, func(cmd *exec.Cmd) {
				term.attach(cmd)
				cmd.Stderr = term.far
			})
			term.far.Close()
			if test.answer != "" {
				term.awaitText("Remove these 2 nodes from the list? [y/N] ")
				term.typeLine(test.answer)
			}
			term.awaitText(test.shows)
		})
	}
}
