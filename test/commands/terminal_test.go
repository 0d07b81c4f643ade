package commands

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"are-we-alive/pkg/words"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

func TestTables_fitATerminal(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	script := testaid.Tool(t, "script")
	a := rig.StartAlone(t)
	reason := strings.Repeat("toner,", 8)
	a.MustRun("node add printer 127.0.0.1 1 --tcp --label site=annex")
	a.MustRun("node maintain printer --for 1h --reason " + reason)
	for _, command := range []string{"events", "node list"} {
		a.AwaitOutput("awa-agent "+command, `printer.{30,}`+reason) // one line in a pipe
		line := "stty cols 70; " + words.ShellWord(program.Path("awa-agent")) + " " + command
		inTerminal := exec.CommandContext(t.Context(), script, "-qec", line, os.DevNull)
		inTerminal.Env = program.Environment("AWA_AGENT="+a.Addr(), "AWA_KEY_FILE="+a.Key)
		rig.WantText(t, rig.OutputOf(t, inTerminal), reason, `![^\r\n]{71}`)
	}
}
