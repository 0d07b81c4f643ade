package cli

import (
	"context"
	"os"
	"strings"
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
