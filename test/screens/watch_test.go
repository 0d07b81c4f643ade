//go:build system

package screens

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// window is a tmux terminal that the test types into.
type window struct {
	t      *testing.T
	socket string
}

// newWindow opens a window with a shell.
func newWindow(t *testing.T, columns, lines int) *window {
	t.Helper()
	testaid.Tool(t, "tmux")
	w := &window{t, filepath.Join(t.TempDir(), "tmux")}
	w.tmux("-f", "/dev/null", "new-session", "-d", "-x", strconv.Itoa(columns), "-y", strconv.Itoa(lines),
		"env PS1='$ ' LANG=C.UTF-8 TERM=xterm sh")
	t.Cleanup(func() { exec.Command("tmux", "-S", w.socket, "kill-server").Run() }) // it may have ended
	w.awaitScreen(`^\$`)
	return w
}

// tmux runs a command of tmux and returns what it prints.
func (w *window) tmux(args ...string) string {
	w.t.Helper()
	return rig.Must(w.t, "tmux", append([]string{"-S", w.socket, "-u"}, args...)...)
}

// sendKeys sends keys.
func (w *window) sendKeys(keys ...string) { w.tmux(append([]string{"send-keys"}, keys...)...) }

// screen returns what is on the screen.
func (w *window) screen() string { return w.tmux("capture-pane", "-p") }

// awaitScreen waits until the screen matches a regular expression, and returns the screen.
func (w *window) awaitScreen(want string) (screen string) {
	w.t.Helper()
	return rig.AwaitText(w.t, w.screen, `(?m)`+want)
}

// checkSize fails the test if the screen exceeds the given size.
func (w *window) checkSize(screen string, columns, lines int) {
	w.t.Helper()
	all := strings.Split(strings.TrimRight(screen, "\n"), "\n")
	if len(all) > lines {
		w.t.Errorf("the screen has %d lines:\n%s", len(all), screen)
	}
	for _, line := range all {
		if len([]rune(line)) > columns {
			w.t.Errorf("a line is wider than %d: %s", columns, line)
		}
	}
}

// TestWatch runs check_awa --watch while agents die, including the one that it queries.
func TestWatch(t *testing.T) {
	t.Parallel()
	c := rig.NewCluster(t, 3)
	a1, a2, a3 := c.Agents[0], c.Agents[1], c.Agents[2]
	w := newWindow(t, 80, 24)
	w.sendKeys(fmt.Sprintf("clear; %s --watch=1 -H %s -H %s; echo exit code $?",
		program.Path("check_awa"), a1.Addr(), a2.Addr()), "Enter")

	screen := w.awaitScreen(`^AWA OK - 3 nodes online$`)
	rig.WantText(t, screen, `(?m)^\d\d:\d\d:\d\d, every 1 s, q quits$`, `(?m)^  a1 +Online +\d+ s +\d+(?:\.\d)? m?s +127`,
		`(?m)^  a3 +Online +`, `(?m)asked a1(?:, \d+ s ago)?$`)
	w.checkSize(screen, 80, 24)

	a3.Kill()
	screen = w.awaitScreen(`^\* a3 +Offline +\d+ s +- +127`)
	w.awaitScreen("^AWA CRITICAL - " + say.Offline("a3") + ": .*2 of 3")
	w.awaitScreen(`^\d\d:\d\d:\d\d a3 is offline after \d+ (?:s|min) online: ` + say.AgentDown.Why())
	w.awaitScreen(`^  a3 +Offline `) // its mark goes after a while
	w.checkSize(screen, 80, 24)

	w.tmux("resize-window", "-x", "120", "-y", "12")
	w.awaitScreen(`asked a1`)
	w.awaitScreen(say.AgentDown.Why())
	w.checkSize(w.screen(), 120, 12)
	w.tmux("resize-window", "-x", "40", "-y", "14")
	w.awaitScreen(`^  a3 +Offline `)
	w.checkSize(w.screen(), 40, 14)
	w.tmux("resize-window", "-x", "80", "-y", "24")

	a1.Signal(syscall.SIGSTOP) // it hangs, so the next -H is asked in parallel
	w.awaitScreen(`asked a2(?:, \d+ s ago)?$`)
	a1.Signal(syscall.SIGCONT)
	w.awaitScreen(`asked a1(?:, \d+ s ago)?$`)
	a1.Kill() // the next -H is asked at once
	w.awaitScreen("^AWA CRITICAL - " + say.Offline("a1 and a3") + ": ")
	w.awaitScreen(`asked a2(?:, \d+ s ago)?$`)
	a2.Kill() // no agent is left: the last view stays, with its age
	w.awaitScreen(`^AWA CRITICAL - no status: agent `)
	w.awaitScreen(`^the last answer:$`)
	w.awaitScreen(`asked a2, \d+ s ago$`)
	a2.Start()
	w.awaitScreen("^AWA CRITICAL - " + say.Offline("a1 and a3") + ": ")
	a1.Start()
	a3.Start()
	w.awaitScreen(`^\* a[13] +Online`)
	w.awaitScreen(`^AWA OK - `)

	w.sendKeys("q")
	rig.WantText(t, w.awaitScreen(`^exit code 0$`), "!Online")  // the terminal is restored
	w.sendKeys("clear; stty -a | head -1; echo typed", "Enter") // which a raw terminal would not echo
	w.awaitScreen(`^\$ clear; stty|^typed$`)

	w.sendKeys(fmt.Sprintf("clear; NO_COLOR=1 %s --watch -H %s; echo exit code $?",
		program.Path("check_awa"), a1.Addr()), "Enter")
	w.awaitScreen(`^AWA OK - 3 nodes online`)
	rig.WantText(t, w.tmux("capture-pane", "-e", "-p"), `!\x1b\[3`) // no colors
	w.sendKeys("C-c")
	w.awaitScreen(`^exit code 0$`)

	w.sendKeys(fmt.Sprintf("clear; exec %s --watch -H %s", program.Path("check_awa"), a1.Addr()), "Enter")
	w.awaitScreen(`^AWA OK - 3 nodes online`)
	pid := strings.TrimSpace(w.tmux("list-panes", "-F", "#{pane_pid}"))
	w.tmux("kill-server") // the terminal ends, as when a connection breaks
	testaid.Await(t, 10*time.Second, func() error {
		if _, err := os.Stat("/proc/" + pid); err == nil {
			return fmt.Errorf("the process %s goes on without a terminal", pid)
		}
		return nil
	})
}

// TestWait waits for a node to recover, as a script would, with progress shown on a terminal.
func TestWait(t *testing.T) {
	t.Parallel()
	c := rig.NewCluster(t, 3)
	a1, a3 := c.Agents[0], c.Agents[2]
	a3.Kill()
	w := newWindow(t, 80, 24)
	w.sendKeys(fmt.Sprintf("clear; %s --wait 5m -H %s; echo exit code $?", program.Path("check_awa"), a1.Addr()), "Enter")
	w.checkSize(w.awaitScreen("^waiting, [45] min left: AWA CRITICAL - "+say.Offline("a3")+": "), 80, 24)
	a3.Start()
	rig.WantText(t, w.awaitScreen(`^exit code 0$`), "AWA OK - 3 nodes online", "!waiting")
}
