package main

import (
	"bytes"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/testaid"
)

// On a terminal, check_awa prints the table. --color and the environment decide whether it has colors.
func TestProcess_terminal(t *testing.T) {
	addr := serve(t, statusAgent{st: cluster(3, 2)})
	const green, plain = "\x1b[32mOnline\x1b[0m", "n1    Online   0.2 ms  10.0.0.1:25483\r\n"
	for name, test := range map[string]struct {
		env   string
		color string
		want  string
		not   string
	}{
		"colors":        {"", "auto", green, plain},
		"NO_COLOR":      {"NO_COLOR=1", "auto", plain, "\x1b"},
		"dumb terminal": {"TERM=dumb", "auto", plain, "\x1b"},
		"always":        {"NO_COLOR=1", "always", green, plain},
		"forced":        {"TERM=dumb CLICOLOR_FORCE=1", "auto", green, plain},
		"forced not":    {"TERM=dumb CLICOLOR_FORCE=0", "auto", plain, "\x1b"},
		"never":         {"", "never", plain, "\x1b"},
		"verbose":       {"", "never -v", plain, "\x1b"},
	} {
		t.Run(name, func(t *testing.T) {
			master, slave := openTerminal(t)
			cmd := command(t, strings.Fields("-H "+addr+" --color "+test.color)...)
			cmd.Stdout = slave
			cmd.Env = append(cmd.Env, strings.Fields(test.env)...)
			testaid.NoError(t, cmd.Start())
			slave.Close()
			out, _ := io.ReadAll(master) // ends with EIO, as a terminal does
			if code := exitCode(t, cmd.Wait()); code != 2 || !bytes.Contains(out, []byte(test.want)) ||
				bytes.Contains(out, []byte(test.not)) {
				t.Errorf("exit code %d with %q", code, out)
			}
			if line, _, _ := strings.Cut(string(out), "\n"); !strings.Contains(line, "AWA CRITICAL - ") ||
				strings.Contains(line, "|") {
				t.Errorf("the first line is %q", line)
			}
		})
	}
}

// Only -v makes the table longer than the screen.
func TestProcess_verboseOnATerminal(t *testing.T) {
	addr := serve(t, statusAgent{st: cluster(40, 2)})
	for args, want := range map[string]bool{"": false, "-v": true, "-vv": true} {
		master, slave := openTerminal(t)
		cmd := command(t, append(strings.Fields(args), "-H", addr)...)
		cmd.Stdout = slave
		testaid.NoError(t, cmd.Start())
		slave.Close()
		out, _ := io.ReadAll(master)
		exitCode(t, cmd.Wait())
		if got := bytes.Contains(out, []byte("\nn40 ")); got != want {
			t.Errorf("check_awa %s shows n40: %t, want %t:\n%s", args, got, want, out)
		}
	}
}

// The plugin's line can be requested on a terminal, to see what a monitoring system gets.
func TestProcess_nagios(t *testing.T) {
	addr := serve(t, statusAgent{st: cluster(3, 2)})
	for _, args := range []string{"-o nagios", "--perfdata nodes"} {
		master, slave := openTerminal(t)
		cmd := command(t, append(strings.Fields(args), "-H", addr)...)
		cmd.Stdout = slave
		testaid.NoError(t, cmd.Start())
		slave.Close()
		out, _ := io.ReadAll(master)
		if code := exitCode(t, cmd.Wait()); code != 2 || !strings.Contains(string(out), " | online=2;") {
			t.Errorf("%s: exit code %d with %q", args, code, out)
		}
	}
}

// On a terminal, an example in an error message keeps its quotes, so that it can be copied.
func TestProcess_example(t *testing.T) {
	home := t.TempDir()
	testaid.NoError(t, os.Mkdir(home+"/are-we-alive", 0o700))
	writeFile(t, home, "are-we-alive/check.json", `{"agents": [7]}`, 0o600)
	master, slave := openTerminal(t)
	cmd := command(t)
	cmd.Env, cmd.Stdout = append(cmd.Env, "XDG_CONFIG_HOME="+home), slave
	testaid.NoError(t, cmd.Start())
	slave.Close()
	out, _ := io.ReadAll(master)
	want := `check.json: agents must be a string or an array of strings, such as ["web1", "web2:25483"], not [7] (see ` +
		"check_awa --help)\r\n"
	if code := exitCode(t, cmd.Wait()); code != 3 || !strings.HasSuffix(string(out), want) {
		t.Errorf("exit code %d with %q", code, out)
	}
}

// If check_awa asked the default address only because nothing is configured, it tells a person so.
func TestCheck_noAgentIsSetUp(t *testing.T) {
	const advice = ". No agent is set up on this server or in this directory: name one with -H"
	for name, test := range map[string]struct {
		args, file, content string
		want                bool
	}{
		"nothing is configured": {want: true},
		"a plugin line":         {args: "-o nagios"},
		"a named agent":         {args: "-H 127.0.0.1"},
		"a named port":          {args: "-p 25483"},
		"a stopped agent":       {file: "cluster_info.json", content: `{}`},
		"an agent in the file":  {file: "are-we-alive/check.json", content: `{"agents": ["127.0.0.1"]}`},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Chdir(dir)
			t.Setenv("XDG_CONFIG_HOME", dir)
			t.Setenv("NO_COLOR", "1")
			testaid.NoError(t, os.Mkdir("are-we-alive", 0o700))
			if test.file != "" {
				writeFile(t, dir, test.file, test.content, 0o600)
			}
			master, slave := openTerminal(t)
			code := check(t.Context(), connectTo(&fake{}), strings.Fields(test.args), nil, slave, io.Discard)
			slave.Close()
			out, _ := io.ReadAll(master)
			text := strings.Join(strings.Fields(string(out)), " ")
			isRefused := strings.Contains(text, "AWA CRITICAL - no status: agent 127.0.0.1:25483 refuses connections")
			if code != 2 || !isRefused || strings.Contains(text, advice) != test.want {
				t.Errorf("exit code %d with %q", code, out)
			}
		})
	}
}

// openTerminal opens both ends of a pseudo-terminal (pty(7)).
func openTerminal(t *testing.T) (master, slave *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		testaid.Skip(t, "colors on a terminal: this machine has no pseudo-terminal: ", err)
	}
	t.Cleanup(func() { master.Close() })
	number, err := unlockTerminal(master)
	testaid.NoError(t, err)
	slave, err = os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|syscall.O_NOCTTY, 0)
	testaid.NoError(t, err)
	return master, slave
}

// unlockTerminal makes the other end of a pseudo-terminal usable and returns its
// number.
func unlockTerminal(master *os.File) (int, error) {
	fd := int(master.Fd())
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		return 0, err
	}
	return unix.IoctlGetInt(fd, unix.TIOCGPTN)
}
