//go:build system

package events

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// As process 1 of a container, the agent collects orphans and leaves its own children's exit codes alone.
func TestLocalChecks_asProcess1(t *testing.T) {
	t.Parallel()
	if out, err := exec.Command("unshare", "--pid", "--fork", "--mount-proc", "true").CombinedOutput(); err != nil {
		testaid.Skip(t, "can't create namespaces: run as root: ", string(out))
	}
	told := newNotices(t)
	told.write("(true &); exit 42")
	a := program.NewAgent(t, "a1", "--first", "--insecure", "--on-event", told.program)
	a.Change = asProcess1
	runs := filepath.Join(a.Dir, "runs")
	configure := func(code int) {
		var all []string
		for i := range 5 {
			all = append(all, fmt.Sprintf(`"c%d": {"interval": "1s", "attempts": 1, "args": ["sh", "-c",
				"(true &); (setsid sleep 1000 >/dev/null 2>&1 &); echo %d >>%s; exit %[2]d"]}`, i, code, runs))
		}
		rig.Write(t, filepath.Join(a.Dir, "cluster_info.json"), `{"checks": {`+strings.Join(all, ",")+`}}`)
	}
	awaitRuns := func(code int) {
		t.Helper()
		testaid.Await(t, time.Minute, func() error {
			text, _ := os.ReadFile(runs)
			if n := strings.Count(string(text), fmt.Sprintln(code)); n < 50 {
				return fmt.Errorf("only %d runs had the exit code %d", n, code)
			}
			if n := zombiesOf(a.PID()); n > 0 {
				return fmt.Errorf("the agent has %d zombies", n)
			}
			return nil
		})
	}
	configure(1)
	a.Start()
	awaitRuns(1)
	rig.AwaitText(t, a.Log.String, "failed: exit status 42")

	configure(2)
	a.Signal(syscall.SIGHUP)
	awaitRuns(2)

	// An agent without a key restarts by exec when it finds one.
	key, err := os.ReadFile(program.NewKey(t))
	testaid.NoError(t, err)
	etc := fmt.Sprintf("/proc/%d/root/etc/are-we-alive", a.PID())
	testaid.NoError(t, os.Mkdir(etc, 0o755))
	testaid.NoError(t, os.WriteFile(filepath.Join(etc, "cluster.key"), key, 0o600))
	a.Signal(syscall.SIGHUP)
	rig.AwaitText(t, a.Log.String, `(?s)restarting.*"listening"`)
	configure(4)
	a.Signal(syscall.SIGHUP)
	awaitRuns(4)

	if code := a.Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("the agent exited with %d", code)
	}
	if err := rig.Mismatch(a.Log.String(), "!no child processes", `!"state":"ok"`); err != nil {
		t.Error("an exit code was lost:", err)
	}
}

// asProcess1 makes cmd the first process of new PID and mount namespaces, with a /proc and an empty /etc of its own.
func asProcess1(cmd *exec.Cmd) {
	const setUp = `mount -t proc proc /proc && mount -t tmpfs -o mode=755 tmpfs /etc && exec "$@"`
	cmd.Args = append([]string{"sh", "-c", setUp, "sh", cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/bin/sh"
	cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID
	cmd.SysProcAttr.Unshareflags = syscall.CLONE_NEWNS // Go then makes all mounts private
}

// zombiesOf counts the children of a process that have ended and were not collected.
func zombiesOf(pid int) int {
	all, _ := filepath.Glob("/proc/[0-9]*/stat")
	n := 0
	for _, path := range all {
		stat, _ := os.ReadFile(path) // fails if the process is gone
		if strings.Contains(string(stat), fmt.Sprintf(") Z %d ", pid)) {
			n++
		}
	}
	return n
}

// The agent survives SIGPIPE, but a check must not inherit that: the writer in "producer | head" would never stop.
func TestLocalChecks_signalsHaveTheirDefaults(t *testing.T) {
	t.Parallel()
	a := program.NewAgent(t, "a1", "--first", "--key-file", "")
	rig.Write(t, filepath.Join(a.Dir, "cluster_info.json"),
		`{"checks": {"pipe": {"attempts": 1, "args": ["sh", "-c", "kill -PIPE $$"]}}}`)
	a.Start()
	line := a.Log.Wait(t, time.Minute, func(l program.LogLine) bool { return l.Msg == "local check changed state" }, a.Ended)
	if line.Text != "signal: broken pipe" {
		t.Errorf("the check survived SIGPIPE: %+v", line)
	}
}
