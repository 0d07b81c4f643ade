package terminal

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// terminal is the user's end of a pseudo-terminal (pty(7)).
type terminal struct {
	t    *testing.T
	near *os.File
	far  *os.File // the process's end; nil once it is handed over

	shown testaid.Log
	seen  int // bytes already matched
}

func newTerminal(t *testing.T) *terminal {
	t.Helper()
	near, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		testaid.Skip(t, "no pseudo-terminal here: ", err)
	}
	t.Cleanup(func() { near.Close() })
	raw, err := near.SyscallConn()
	testaid.NoError(t, err)
	var number int
	var failed error
	err = raw.Control(func(fd uintptr) {
		if failed = unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0); failed == nil {
			number, failed = unix.IoctlGetInt(int(fd), unix.TIOCGPTN)
		}
	})
	if err != nil || failed != nil {
		t.Fatalf("setting up a terminal: %v, %v; want no errors", err, failed)
	}
	far, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	testaid.NoError(t, err)
	term := &terminal{t: t, near: near, far: far}
	go io.Copy(&term.shown, near) // ends when the process does, or the test
	return term
}

// attach makes the terminal cmd's controlling terminal.
func (term *terminal) attach(cmd *exec.Cmd) {
	cmd.Stdin, cmd.Stdout = term.far, term.far
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 0, Pdeathsig: syscall.SIGKILL}
}

// awaitText waits until the terminal shows text after the previous match.
func (term *terminal) awaitText(text string) {
	term.t.Helper()
	fresh := rig.AwaitText(term.t, func() string { return term.shown.String()[term.seen:] }, regexp.QuoteMeta(text))
	term.seen += strings.Index(fresh, text) + len(text)
}

// typeLine types a line.
func (term *terminal) typeLine(line string) {
	term.t.Helper()
	if _, err := io.WriteString(term.near, line+"\r"); err != nil {
		term.t.Fatal(err)
	}
}

const (
	question     = "Is this the first node in the cluster? (yes/no) "
	hostQuestion = "Host name or address of a running node: "
	portQuestion = "Its port (25483): "
)

// TestTerminal_question answers the original program's question.
func TestTerminal_question(t *testing.T) {
	t.Parallel()
	other := rig.NewAgent(t, "n1", "--first")
	other.Start()
	other.AwaitLogLine("registered") // before the others, so that it is the first node
	type line struct{ sees, says string }
	for name, test := range map[string]struct {
		talk []line
		join bool // join n1's cluster
	}{
		"yes":                            {[]line{{question, "yes"}}, false},
		"y, in capitals and with spaces": {[]line{{question, "  Y "}}, false},
		"nonsense": {[]line{{question, "maybe"}, {"Please answer yes or no.\r\n" + question, ""},
			{"Please answer yes or no.\r\n" + question, "yes"}}, false},
		"no": {[]line{{question, "no"}, {hostQuestion, "127.0.0.1"}, {portQuestion, "PORT"}}, true},
		"no, then nonsense": {[]line{
			{question, "n"}, {hostQuestion, "a b"}, {portQuestion, ""},
			{"\"a b\" is not a host: give a DNS name or an IP address.\r\n" + hostQuestion, "127.0.0.1"}, {portQuestion, "http"},
			{"\"http\" is not a port: use a number from 1 to 65535.\r\n" + hostQuestion, ""}, {portQuestion, "1"},
			{"the host is empty: give a DNS name or an IP address.\r\n" + hostQuestion, "localhost"}, {portQuestion, "PORT"},
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, term := startOnTerminal(t)
			for _, l := range test.talk {
				term.awaitText(l.sees)
				term.typeLine(strings.ReplaceAll(l.says, "PORT", other.Port()))
			}
			a.AwaitListening()
			testaid.Await(t, 20*time.Second, func() error {
				st, err := a.Status(true)
				if err == nil && test.join != (len(st.Nodes) > 1 && st.Nodes[0].Name == "n1") {
					err = fmt.Errorf("its nodes are %+v", st.Nodes)
				}
				return err
			})
			a.MustTerminate()
		})
	}
}

// startOnTerminal starts an agent without a list on a terminal.
func startOnTerminal(t *testing.T, more ...string) (*rig.Agent, *terminal) {
	t.Helper()
	a, term := rig.NewAgent(t, "seated"), newTerminal(t)
	name := fmt.Sprintf("seated-%d", time.Now().UnixNano()) // the others join the same cluster
	a.Spawn(append([]string{"run", "--my-name", name, "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0", "--data-dir",
		a.Data(), "--log-format", "json"}, more...), term.attach)
	term.far.Close()
	return a, term
}

// TestTerminal_noAnswer leaves the question open.
func TestTerminal_noAnswer(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(*rig.Agent, *terminal){
		"Ctrl-C":  func(_ *rig.Agent, term *terminal) { io.WriteString(term.near, "\x03") },
		"Ctrl-D":  func(_ *rig.Agent, term *terminal) { io.WriteString(term.near, "\x04") },
		"SIGTERM": func(a *rig.Agent, _ *terminal) { a.Signal(syscall.SIGTERM) },
	} {
		a, term := startOnTerminal(t)
		term.awaitText(question)
		leave(a, term)
		const want = "awa-agent: no answer: use --first, or --join HOST[:PORT]\n"
		if code := a.Wait(3 * time.Second); code != 2 || a.Log.String() != want {
			t.Errorf("%s: exit code %d with %s", name, code, a.Log)
		}
	}
}

// TestTerminal_told checks that the agent doesn't prompt if it already has the answer.
func TestTerminal_told(t *testing.T) {
	t.Parallel()
	a, term := startOnTerminal(t, "--first")
	a.AwaitListening()
	if shown := term.shown.String(); shown != "" {
		t.Errorf("the terminal shows %q", shown)
	}
}
