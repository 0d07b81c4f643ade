package notify_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/host/command"
	"are-we-alive/agent/notify"
	"are-we-alive/test/support/testaid"
)

// script writes a shell script, and returns its path.
func script(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	testaid.NoError(t, testaid.WriteProgram(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755))
	return path
}

func TestScript(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("SECRET", "of the agent")
	for name, c := range map[string]struct{ text, err, log string }{
		"well":               {text: `cat >` + folder + `/in; pwd; env | sort`, log: "line=/\n"},
		"fails":              {text: "echo I am >&2; exit 1", err: "failed: exit status 1", log: `line="I am"`},
		"does not read":      {text: "exec <&-; exit 0"},
		"floods":             {text: "yes", err: "it wrote more than 64 KiB", log: "line=y"},
		"hangs":              {text: "sleep 1000", err: "did not finish within 500 ms"},
		"ignores signals":    {text: "trap '' TERM INT HUP; while :; do sleep 1; done", err: "did not finish within 500 ms"},
		"escapes a terminal": {text: `printf 'a\033[31mb\n\n'; exit 2`, log: `line=a?[31mb`, err: "exit status 2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := &testaid.Log{}
			p := notify.Script{Path: script(t, c.text), Log: slog.New(slog.NewTextHandler(log, nil)), Timeout: 20 * time.Second}
			if strings.Contains(c.err, "500 ms") {
				p.Timeout = 500 * time.Millisecond
			}
			err := p.Deliver(t.Context(), notify.Message{Text: strings.Repeat("x", 300_000)})
			if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("Deliver: %v, want the error %q", err, c.err)
			}
			if err != nil && strings.Contains(err.Error(), "I am") {
				t.Errorf("the status page would show the script's output: %v", err)
			}
			if !strings.Contains(log.String(), c.log) {
				t.Errorf("Deliver logged %q, want %q in it", log, c.log)
			}
			if strings.Contains(log.String(), "SECRET") {
				t.Errorf("it sees the agent's environment: %s", log)
			}
			if name == "well" {
				if b, err := os.ReadFile(folder + "/in"); err != nil || len(b) < 300_000 {
					t.Errorf("the script read %d bytes (%v), want at least 300000", len(b), err)
				}
			}
		})
	}
}

// alive reports whether a process exists and is not a zombie.
func alive(pid int) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && !strings.Contains(string(b), ") Z ")
}

// No child process outlives a run of the script, however it was started.
func TestScript_children(t *testing.T) {
	for name, text := range map[string]string{
		"in the background": `sleep 1000 & echo $! >PIDS`,
		"of a child":        `(sleep 1000 & echo $! >PIDS; wait) & until [ -s PIDS ]; do sleep 0.01; done`,
		"in another session": `setsid sleep 1000 & echo $! >PIDS; setsid sh -c 'echo $$ >>PIDS; sleep 1000' >/dev/null 2>&1 &
until [ "$(wc -l <PIDS)" = 2 ]; do sleep 0.01; done`,
		"that hold its output, and it hangs": `setsid sleep 1000 & echo $! >NEW; mv NEW PIDS; sleep 1000`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pids := filepath.Join(t.TempDir(), "pids")
			text := strings.NewReplacer("PIDS", pids, "NEW", pids+".new").Replace(text)
			p := notify.Script{Path: script(t, text), Log: slog.New(slog.DiscardHandler), Timeout: 10 * time.Minute}
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				p.Deliver(ctx, notify.Message{}) // the error doesn't matter
			}()
			if strings.HasSuffix(text, "sleep 1000") { // it does not end by itself
				testaid.Await(t, time.Minute, func() error {
					_, err := os.Stat(pids)
					return err
				})
				cancel()
			}
			<-ended
			cancel()
			b, err := os.ReadFile(pids)
			if err != nil || len(strings.Fields(string(b))) == 0 {
				t.Fatalf("the script noted the children %q (%v), want at least one", b, err)
			}
			for text := range strings.FieldsSeq(string(b)) {
				pid, err := strconv.Atoi(text)
				testaid.NoError(t, err)
				testaid.Await(t, 20*time.Second, func() error {
					if alive(pid) {
						return fmt.Errorf("process %d is still there", pid)
					}
					return nil
				})
			}
		})
	}
}

// Stopping the agent ends a running script.
func TestScript_end(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(100*time.Millisecond, cancel)
	began := time.Now()
	err := notify.Script{Path: script(t, "sleep 1000"), Log: slog.New(slog.DiscardHandler)}.Deliver(ctx, notify.Message{})
	if err == nil || time.Since(began) > testaid.Stretch(10*time.Second) {
		t.Errorf("a canceled Deliver ends with %v after %v, want an error at once", err, time.Since(began))
	}
}

func TestCheck(t *testing.T) {
	folder := t.TempDir()
	at := func(name string, mode os.FileMode) string {
		path := filepath.Join(folder, name)
		testaid.NoError(t, testaid.WriteProgram(path, []byte("#!/bin/sh\n"), 0o755))
		testaid.NoError(t, os.Chmod(path, mode))
		return path
	}
	holding := func(name, text string) string {
		path := at(name, 0o755)
		testaid.NoError(t, testaid.WriteProgram(path, []byte(text), 0o755))
		return path
	}
	loose := filepath.Join(folder, "loose")
	testaid.NoError(t, os.Mkdir(loose, 0o755))
	if err := errors.Join(os.Mkdir(loose+"/inner", 0o755), os.WriteFile(loose+"/program", nil, 0o755),
		os.WriteFile(loose+"/inner/program", nil, 0o755)); err != nil {
		t.Fatalf("can't write the test's files: %v", err)
	}
	testaid.NoError(t, os.Chmod(loose, 0o777))
	testaid.NoError(t, os.Symlink(loose+"/program", filepath.Join(folder, "link")))
	cases := map[string]struct{ path, want string }{
		"a link into such":    {folder + "/link", "other users can change " + loose},
		"good":                {at("good", 0o755), ""},
		"for this user alone": {at("own", 0o700), ""},
		"a name": {"program",
			"program is not an absolute path: name the program with its directory, without arguments"},
		"with arguments":             {at("good", 0o755) + " --now", "there is no"},
		"missing":                    {folder + "/none", "there is no"},
		"a directory":                {folder, "is not a program but a directory or a device"},
		"not executable":             {at("text", 0o644), "is not executable: chmod 755"},
		"writable by all":            {at("all", 0o757), "other users can change"},
		"writable by the group":      {at("group", 0o775), "other users can change"},
		"without #!":                 {holding("bare", "echo\n"), "does not start with #!"},
		"empty":                      {holding("empty", ""), "does not start with #!"},
		"from Windows":               {holding("dos", "#!/bin/sh\r\necho\r\n"), "has Windows line endings, so the system can't"},
		"of nothing":                 {holding("of", "#!\n"), "names no interpreter"},
		"without its interpreter":    {holding("perl", "#!/usr/bin/perl9 -w\n"), "needs /usr/bin/perl9, which is not installed: "},
		"without that of env":        {holding("env", "#!/usr/bin/env python9\n"), "needs python9, which is not installed: "},
		"with that of env":           {holding("sh", "#!/usr/bin/env sh\n"), ""},
		"machine code":               {"/bin/true", ""},
		"below such a directory":     {loose + "/inner/program", "other users can change " + loose + " (mode 0777): "},
		"in a directory of everyone": {loose + "/program", "other users can change " + loose},
	}
	if os.Geteuid() == 0 {
		theirs := at("theirs", 0o755)
		testaid.NoError(t, os.Chown(theirs, 65534, 65534))
		cases["of another user"] = struct{ path, want string }{theirs, "belongs to another user (uid 65534)"}
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			err := command.CheckAs(c.path, os.Geteuid())
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("CheckAs: %v, want the error %q", err, c.want)
			}
		})
	}
}

// Root can run a program as the agent's user. The program must belong to that user or to root.
func TestScript_user(t *testing.T) {
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can run a program as another user")
	}
	const nobody = 65534
	folder, err := os.MkdirTemp("/var/tmp", "awa-handler-") // other users can't enter t.TempDir()
	testaid.NoError(t, err)
	defer os.RemoveAll(folder)
	program := filepath.Join(folder, "program")
	if err := errors.Join(os.Chmod(folder, 0o755), testaid.WriteProgram(program, []byte("#!/bin/sh\nid -u\n"),
		0o755)); err != nil {
		t.Fatalf("can't write the test's files: %v", err)
	}
	log := &testaid.Log{}
	p := notify.Script{Path: program, Log: slog.New(slog.NewTextHandler(log, nil)),
		User: &syscall.Credential{Uid: nobody, Gid: nobody}}
	if err := p.Deliver(t.Context(), notify.Message{}); err != nil || !strings.Contains(log.String(), "line=65534") {
		t.Errorf("Deliver as nobody: %v, and it logged %q; want no error and the uid 65534", err, log)
	}
	testaid.NoError(t, os.Chown(program, nobody, nobody))
	if mine, theirs := command.CheckAs(program, 0), p.Check(); mine == nil || theirs != nil {
		t.Errorf("checking nobody's program: %v for root, %v for nobody; want an error only for root", mine, theirs)
	}
}
