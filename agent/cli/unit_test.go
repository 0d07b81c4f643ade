package cli

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"are-we-alive/test/support/testaid"
)

// systemd restarts an agent that ran out of memory at its start, but not one whose configuration is wrong.
func TestUnit_restart(t *testing.T) {
	unit, err := os.ReadFile("../../packaging/systemd/awa-agent.service")
	testaid.NoError(t, err)
	value := func(pattern string) string {
		found := regexp.MustCompile(pattern).FindSubmatch(unit)
		if found == nil {
			t.Fatalf("the unit has no line such as %s", pattern)
		}
		return string(found[1])
	}
	final, err := strconv.Atoi(value(`(?m)^RestartPreventExitStatus=(\d+)$`))
	testaid.NoError(t, err)
	t.Setenv("GOTRACEBACK", value(`(?m)^Environment=GOTRACEBACK=(\w+)$`))

	// This test is a Go program too.
	err = exec.Command("sh", "-c", `ulimit -v 100000 && exec "$0" -test.run=^$`, os.Args[0]).Run()
	if ended, ok := errors.AsType[*exec.ExitError](err); !ok || ended.ExitCode() == final {
		t.Errorf("without memory it ends with %v, after which systemd doesn't start it again", err)
	}

	args := []string{"run", "--config", "/nowhere"}
	if code := run(t.Context(), args, nil, io.Discard, io.Discard); code != exitUsage {
		t.Errorf("in a shell, wrong configuration has the exit code %d", code)
	}
	t.Setenv(envUsage, value(`(?m)^Environment=`+envUsage+`=(\d+)$`))
	if code := run(t.Context(), args, nil, io.Discard, io.Discard); code != final {
		t.Errorf("in the unit, wrong configuration has the exit code %d, after which systemd starts it again", code)
	}
}
