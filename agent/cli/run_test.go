package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// runUntil runs an agent in the working directory until its log contains text or the agent ends. It returns the exit
// code and the log.
func runUntil(t *testing.T, text string, args ...string) (code int, log string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testaid.Stretch(20*time.Second))
	defer cancel()
	var out testaid.Log
	ended := make(chan int, 1)
	args = append([]string{"run", "--my-name", "n1", "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0", "--data-dir",
		"data"}, args...)
	go func() { ended <- run(ctx, args, strings.NewReader(""), &out, &out) }()
	for {
		log, more := out.Read()
		if strings.Contains(log, text) {
			cancel()
			return <-ended, out.String()
		}
		select {
		case <-more:
		case code := <-ended:
			return code, out.String()
		}
	}
}

// An agent that had a key refuses to start without it, unless the key is turned off explicitly.
func TestRun_keyGone(t *testing.T) {
	t.Chdir(t.TempDir())
	key := trust.NewKey()
	file := writeFile(t, ".", "cluster.key", key.FileText(), 0o600)
	const up = "msg=listening"
	if code, log := runUntil(t, up, "--first", "--key-file", file); code != 0 || !strings.Contains(log, up) {
		t.Fatalf("exit code %d with\n%s", code, log)
	}
	want := "awa-agent: /etc/are-we-alive/cluster.key with cluster key " + key.ID() + " is missing: copy it " +
		"from another server, then run systemctl restart awa-agent\n"
	for _, more := range [][]string{nil, {"--my-host", "192.0.2.1", "--listen", ""}, {"--insecure"}} {
		if code, log := runUntil(t, up, more...); code != 2 || log != want {
			t.Errorf("%q: exit code %d with\n%swant\n%s", more, code, log, want)
		}
	}
	testaid.NoError(t, os.Remove(file))
	if code, log := runUntil(t, up, "--key-file", file); code != 2 || log != strings.Replace(want,
		"/etc/are-we-alive/cluster.key", file, 1) {
		t.Errorf("a file that is named: exit code %d with\n%s", code, log)
	}
	for _, args := range [][]string{{"--key-file", ""}, nil} { // the first run turns the key off, so the second needs none
		if code, log := runUntil(t, up, args...); code != 0 || !strings.Contains(log, up) {
			t.Errorf("%q: exit code %d with\n%s", args, code, log)
		}
	}
}

// A fatal error has a priority prefix in the journal, and none elsewhere.
func TestRun_journal(t *testing.T) {
	for name, journal := range map[string]bool{"the journal": true, "a file": false} {
		t.Run(name, func(t *testing.T) {
			f, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
			testaid.NoError(t, err)
			defer f.Close()
			info, err := f.Stat()
			testaid.NoError(t, err)
			stat := info.Sys().(*syscall.Stat_t)
			if journal {
				t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino))
			} else {
				t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino+1))
			}
			if code := run(context.Background(), []string{"run", "--config", "/nowhere"}, nil, io.Discard,
				f); code != exitUsage {
				t.Errorf("exit code %d", code)
			}
			text, err := os.ReadFile(f.Name())
			if err != nil || strings.HasPrefix(string(text), "<3>awa-agent: ") != journal || !strings.Contains(string(text),
				"awa-agent: ") {
				t.Errorf("it says (%v): %s", err, text)
			}
		})
	}
}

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
