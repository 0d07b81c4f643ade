//go:build system

package hostile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// logPipe is a pipe that agents log to. Its reader copies the lines to the agent's log until it is
// closed or paused.
type logPipe struct {
	t    *testing.T
	r, w *os.File
	stop chan struct{}
	read chan struct{} // closed when the reader stops
}

func newLogPipe(t *testing.T, a *rig.Agent) *logPipe {
	t.Helper()
	r, w, err := os.Pipe()
	testaid.NoError(t, err)
	p := &logPipe{t: t, r: r, w: w, stop: make(chan struct{})}
	t.Cleanup(func() { r.Close(); w.Close() })
	a.Change = func(cmd *exec.Cmd) {
		cmd.Stderr = w
		p.resume(a.Log)
	}
	return p
}

// resume starts reading again.
func (p *logPipe) resume(to io.Writer) {
	p.stop, p.read = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(p.read)
		for b := make([]byte, 4096); ; {
			select {
			case <-p.stop:
				return
			default:
			}
			p.r.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
			n, err := p.r.Read(b)
			to.Write(b[:n])
			if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
				return
			}
		}
	}()
}

// pause stops reading; the pipe stays open.
func (p *logPipe) pause() {
	close(p.stop)
	<-p.read
}

// fill fills the pipe with bytes that aren't log lines.
func (p *logPipe) fill() {
	p.t.Helper()
	// Open a separate file description, so that the agent's stays in blocking mode.
	f, err := os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", p.w.Fd()), os.O_WRONLY, 0)
	testaid.NoError(p.t, err)
	defer f.Close()
	for size := 4096; size > 0; size /= 2 {
		for {
			f.SetWriteDeadline(time.Now().Add(10 * time.Millisecond))
			if n, err := f.Write(bytes.Repeat([]byte("\n"), size)); err != nil || n == 0 {
				break
			}
		}
	}
}

// checkSays waits until check_awa's output for an agent contains want.
func checkSays(t *testing.T, addr, want string) {
	t.Helper()
	testaid.Await(t, 20*time.Second, func() error {
		if r := program.Run(t, "check_awa", "-H", addr, "-k", ""); !strings.Contains(r.Out, want) {
			return fmt.Errorf("check_awa ends with %d: %s%s", r.Code, r.Out, r.Errors)
		}
		return nil
	})
}

// TestLog_readerGone closes the read end of the log, as `| head -1` or a journald restart does.
func TestLog_readerGone(t *testing.T) {
	for name, shell := range map[string]string{
		"SIGPIPE as usual":    `exec "$@"`,
		"SIGPIPE was ignored": `trap "" PIPE; exec "$@"`,
		"stdout is gone, too": `exec "$@" 1>&2`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := rig.NewAgent(t, "a1", "--first", "--key-file", "")
			p := newLogPipe(t, a)
			pipe := a.Change
			a.Change = func(cmd *exec.Cmd) {
				underShell(cmd, shell, cmd.Args[1:])
				pipe(cmd)
			}
			a.Start()
			p.pause()
			p.r.Close()
			a.Signal(syscall.SIGHUP) // makes it log a line
			b := rig.NewAgent(t, "a2", "--join", a.Addr(), "--key-file", "")
			b.Start()
			checkSays(t, a.Addr(), "2 nodes online")
			b.Kill()
			checkSays(t, a.Addr(), "1 of 2 online")
			a.Signal(syscall.SIGHUP)
			a.Signal(syscall.SIGTERM)
			if code := a.Wait(10 * time.Second); code != 0 {
				t.Errorf("it ended with %d", code)
			}
		})
	}
}

// TestLog_nowhere starts agents whose log can't be written at all.
func TestLog_nowhere(t *testing.T) {
	for name, shell := range map[string]string{
		"closed":       `exec "$@" 2>&-`,
		"a full disk":  `exec "$@" 2>/dev/full`,
		"only to read": `exec "$@" 2</dev/null`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := rig.NewAgent(t, "a1")
			addr := testaid.FreeAddr(t)
			a.Spawn(nil, func(cmd *exec.Cmd) {
				underShell(cmd, shell, []string{"run", "--my-name", "a1", "--my-host", "127.0.0.1", "--listen", addr,
					"--data-dir", a.Data(), "--first", "--key-file", ""})
			})
			checkSays(t, addr, "1 node online")
			a.Signal(syscall.SIGTERM)
			if code := a.Wait(10 * time.Second); code != 0 {
				t.Errorf("it ended with %d", code)
			}
		})
	}
}

// underShell starts the program from a shell.
func underShell(cmd *exec.Cmd, script string, args []string) {
	path := cmd.Path
	cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", script, "sh", path}, args...)
}

// TestLog_full leaves the log pipe open and full. The agent must keep working, lose no line if the
// reader resumes, and stop when asked.
func TestLog_full(t *testing.T) {
	a := rig.NewAgent(t, "a1", "--first", "--key-file", "")
	p := newLogPipe(t, a)
	a.Start()
	b := rig.NewAgent(t, "a2", "--join", a.Addr(), "--key-file", "")
	b.Start()
	checkSays(t, a.Addr(), "2 nodes online")
	p.pause()
	p.fill()
	a.Signal(syscall.SIGHUP)
	end := a.Witness("", testaid.Stretch(time.Second))
	for range 5 {
		command(t, a, "", "node", "maintain", "a2", "--for", "1h")
		command(t, a, "", "node", "maintain", "a2", "--off")
	}
	end()
	b.Kill()
	lastSweepSees(t, a, `"offline"`, true)
	b.Start()
	lastSweepSees(t, a, `"offline"`, false)

	before := a.Log.String()
	p.resume(a.Log)
	testaid.Await(t, 10*time.Second, func() error {
		if after, ok := strings.CutPrefix(a.Log.String(), before); !ok ||
			!strings.Contains(after, "no key file to reload") {
			return fmt.Errorf("the line of SIGHUP has not come:\n%s", a.Log)
		}
		return nil
	})
	if strings.Contains(a.Log.String(), "lost log lines") {
		t.Errorf("lines were lost:\n%s", a.Log)
	}
	p.pause()
	p.fill()
	a.Signal(syscall.SIGHUP)
	a.Signal(syscall.SIGTERM)
	if code := a.Wait(15 * time.Second); code != 0 {
		t.Errorf("it ended with %d", code)
	}
}

// lastSweepSees waits until the last background sweep contains text, or lacks it if want is false.
func lastSweepSees(t *testing.T, a *rig.Agent, text string, want bool) {
	t.Helper()
	client := http.Client{Timeout: 2 * time.Second}
	testaid.Await(t, 20*time.Second, func() error {
		resp, err := client.Get("http://" + a.Addr() + "/v1/status?cached=1")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err == nil && strings.Contains(string(body), text) != want {
			err = fmt.Errorf("the last sweep is %s", body)
		}
		return err
	})
}

// TestConfig_notAFile passes endless streams as the configuration file.
func TestConfig_notAFile(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	testaid.NoError(t, syscall.Mkfifo(at("pipe"), 0o600))
	ln, err := net.Listen("unix", at("socket"))
	testaid.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	testaid.NoError(t, os.Symlink("pipe", at("link")))
	testaid.NoError(t, os.WriteFile(at("large"), bytes.Repeat([]byte(" "), 1<<20+1), 0o600))
	for name, test := range map[string]struct{ script, want string }{
		"a pipe": {`exec "$0" run --config pipe`, "pipe is a pipe: write what comes out of it to a file, and " +
			"name that file"},
		"a link to a pipe": {`exec "$0" run --config link`, "link is a pipe:"},
		"a device":         {`exec "$0" run --config /dev/zero`, "/dev/zero is a device: name a regular file"},
		"a terminal":       {`exec "$0" run --config /dev/tty`, "/dev/tty is a device: name a regular file"},
		"a socket":         {`exec "$0" run --config socket`, "socket is a socket: name a regular file"},
		"a directory":      {`exec "$0" run --config .`, ". is a directory: name a file in it"},
		"too large":        {`exec "$0" run --config large`, "large is larger than 1 MiB"},
		"standard input":   {`sleep 60 | exec "$0" run --config /dev/stdin`, "/dev/stdin is a pipe:"},
		"a key in a pipe": {`exec "$0" run --first --my-host 127.0.0.1 --data-dir data --key-file pipe`,
			"key file pipe is a pipe:"},
		"a backup in one":  {`exec "$0" restore pipe --data-dir data`, "pipe is a pipe:"},
		"a backup of none": {`exec "$0" restore /dev/zero --data-dir data`, "/dev/zero is a device: name a regular file"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Limit the memory in case the agent does read the device.
			cmd := exec.Command("/bin/sh", "-c", "ulimit -v 3000000; "+test.script, program.Path("awa-agent"))
			cmd.Dir = dir
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
			out, err := os.Create(filepath.Join(t.TempDir(), "out"))
			testaid.NoError(t, err)
			defer out.Close()
			cmd.Stdout, cmd.Stderr = out, out
			testaid.NoError(t, cmd.Start())
			defer func() {
				syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
				cmd.Wait()
			}()
			testaid.Await(t, 10*time.Second, func() error {
				text, err := os.ReadFile(out.Name())
				if err == nil && !strings.Contains(string(text), test.want) {
					err = fmt.Errorf("it says %q, not … %s", text[:min(len(text), 500)], test.want)
				}
				return err
			})
		})
	}
}

// TestSignal_early signals programs that hang, for example before they serve. A lease (fcntl(2))
// makes opening a file block, as a hung disk does.
func TestSignal_early(t *testing.T) {
	backup := newBackup(t)
	dir := filepath.Join(t.TempDir(), "data")
	testaid.NoError(t, os.Mkdir(dir, 0o700))
	// This listener never answers.
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer ln.Close()
	silent := ln.(*net.TCPListener)
	for name, test := range map[string]struct {
		args   []string
		code   int
		says   string
		leased bool
	}{
		"run": {[]string{"run", "--my-host", "127.0.0.1", "--first", "--key-file", "", "--data-dir", dir}, 0, "", true},
		"restore": {args: []string{"restore", backup, "--data-dir", dir, "--force"}, code: 1, says: "awa-agent: " +
			"interrupted: it is safe to run the command again\n", leased: true},
		"node list": {[]string{"node", "list", "--agent", silent.Addr().String(), "--key-file", ""}, 1, "", false},
		"node add": {args: []string{"node", "add", "x", "127.0.0.1", "--agent", silent.Addr().String(), "--key-file", ""},
			code: 1},
		"changes": {[]string{"changes", "--agent", silent.Addr().String(), "--key-file", ""}, 1, "", false},
		"backup": {args: []string{"backup", filepath.Join(dir, "x"), "--agent", silent.Addr().String(), "--key-file", ""},
			code: 1},
	} {
		for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
			t.Run(fmt.Sprintf("%s/%v", name, sig), func(t *testing.T) {
				hangs := watchAccepts(t, silent)
				if test.leased {
					hangs = blockOpens(t, filepath.Join(dir, "awa.db"))
				}
				b := rig.NewAgent(t, "b")
				b.Spawn(test.args, nil)
				testaid.Await(t, 20*time.Second, func() error {
					if !b.Alive() || !hangs() {
						return fmt.Errorf("it does not hang: %s", b.Log)
					}
					return nil
				})
				began := time.Now()
				b.Signal(sig)
				if code := b.Wait(8 * time.Second); code != test.code {
					t.Errorf("it ended with %d, want %d", code, test.code)
				}
				if took := time.Since(began); took > testaid.Stretch(3*time.Second) {
					t.Errorf("it ended after %v", took)
				}
				if text := b.Log.String(); test.leased && text != test.says {
					t.Errorf("it says %q, want %q", text, test.says)
				}
			})
		}
	}
}

// watchAccepts returns a function that reports whether a client has connected. The client gets no
// answer.
func watchAccepts(t *testing.T, ln *net.TCPListener) func() bool {
	return func() bool {
		ln.SetDeadline(time.Now().Add(10 * time.Millisecond))
		conn, err := ln.Accept()
		if err == nil {
			t.Cleanup(func() { conn.Close() })
		}
		return err == nil
	}
}

// blockOpens creates a file that blocks any open until the test ends. The returned function reports
// whether an open is blocked.
func blockOpens(t *testing.T, path string) (waits func() bool) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	testaid.NoError(t, err)
	t.Cleanup(func() { f.Close(); os.Remove(path) })
	if _, err := f.WriteString("not empty"); err != nil {
		t.Fatal(err)
	}
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		testaid.Skip(t, "this file system has no leases: ", err)
	}
	return func() bool {
		now, err := unix.FcntlInt(f.Fd(), unix.F_GETLEASE, 0)
		return err == nil && now != unix.F_WRLCK // it is being broken
	}
}

// TestSignal_again checks that a second signal ends a graceful shutdown at once.
func TestSignal_again(t *testing.T) {
	a := startAlone(t, "")
	conn := connect(t, a, "")
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	// A request whose body never comes delays the shutdown by a second. "100 Continue" shows that it is under way.
	const request = "POST /v1/changes HTTP/1.1\r\nHost: a1\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n"
	_, err := io.WriteString(conn, request)
	testaid.NoError(t, err)
	if line, err := bufio.NewReader(conn).ReadString('\n'); line != "HTTP/1.1 100 Continue\r\n" {
		t.Fatalf("the answer to %q is %q (%v), want 100 Continue", request, line, err)
	}
	for tick := time.NewTicker(50 * time.Millisecond); a.Alive(); <-tick.C {
		syscall.Kill(a.PID(), syscall.SIGTERM)
	}
	if code := a.Wait(time.Second); code != -1 {
		t.Errorf("after repeated SIGTERM the agent exited with %d, want it killed by the second signal", code)
	}
}
