// Package command runs an administrator's programs: without a shell, within limits of time and output, and so that no
// child is left. It also says why a program can't or must not be run. This package is for the agent only.
package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
)

// Path is where a program finds others.
const Path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

const (
	// maxOutput is how much a program may write, in bytes. One that writes more is ended.
	maxOutput = 64 << 10
	// leftTime is how long the end of a program's output is waited for, which a child may
	// hold open.
	leftTime = time.Second
	// envRun marks the processes of a run.
	envRun = "AWA_HANDLER_RUN"
)

// errFlood ends a program that writes too much.
var errFlood = fmt.Errorf("it wrote more than %d KiB", maxOutput>>10)

// Command is one run of a program.
type Command struct {
	Args    []string // the first is an absolute path
	Input   []byte
	Timeout time.Duration
	// User is who runs it; nil is the user of this process. Only root can name another one.
	User *syscall.Credential
	// Apart keeps standard error out of the output, unless nothing else was written.
	Apart bool
}

// Run returns when the program and all that it started have ended, with the lines that it wrote, fit to be shown. The
// error is an *exec.ExitError if the program has failed by itself.
func (c Command) Run(ctx context.Context) (lines []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	mark := envRun + "=" + awa.NewUID()
	out, apart := &output{}, &output{}
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + Path, "LANG=C.UTF-8", "HOME=/", mark}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(c.Input), out, out
	if c.Apart {
		cmd.Stderr = apart
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: c.User}
	cmd.WaitDelay = leftTime
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	err = wait(ctx, cmd)
	killGroup(cmd.Process.Pid, mark)
	lines, flood := out.lines()
	if len(lines) == 0 && !flood {
		lines, flood = apart.lines()
	}
	switch {
	case errors.Is(err, exec.ErrWaitDelay): // a child held the output open
		err = nil
	case flood:
		err = errFlood
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		err = fmt.Errorf("it did not end within %s, and was killed", c.Timeout)
	}
	return lines, err
}

// wait is cmd.Wait, but gives up on a process that can't be killed, as one that waits for a dead disk.
func wait(ctx context.Context, cmd *exec.Cmd) error {
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(2 * leftTime):
		return ctx.Err()
	}
}

// Find returns the path of a program in Path; a name with a slash is a path already.
func Find(name string) (path string, found bool) {
	if strings.Contains(name, "/") {
		return name, true
	}
	for folder := range strings.SplitSeq(Path, ":") {
		if path, err := exec.LookPath(filepath.Join(folder, name)); err == nil {
			return path, true
		}
	}
	return "", false
}

// killGroup kills what a run has left: its process group, and what has left that but
// still has the run's mark in its environment.
func killGroup(group int, mark string) {
	for range 10 { // one may start another meanwhile
		found := syscall.Kill(-group, syscall.SIGKILL) == nil
		for _, pid := range marked(mark) {
			found = syscall.Kill(pid, syscall.SIGKILL) == nil || found
		}
		if !found {
			return
		}
	}
}

// marked returns the processes of a run that can be seen.
func marked(mark string) []int {
	all, _ := filepath.Glob("/proc/[0-9]*/environ")
	var pids []int
	for _, path := range all {
		b, err := os.ReadFile(path) // of this user's processes alone
		if err != nil || !bytes.Contains(b, []byte(mark)) {
			continue
		}
		if pid, err := strconv.Atoi(strings.Split(path, "/")[2]); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// output is what a program has written.
type output struct {
	mu   sync.Mutex // a child may still write when the program has ended
	text []byte
}

// Write implements io.Writer. It fails once there was too much, which closes the pipe.
func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.text = append(o.text, b[:min(len(b), maxOutput-len(o.text))]...); len(o.text) == maxOutput {
		return 0, errFlood
	}
	return len(b), nil
}

// lines returns the lines that are not empty, and whether there was too much.
func (o *output) lines() (all []string, flood bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for line := range strings.Lines(string(o.text)) {
		if text := awa.CleanText(strings.TrimRight(line, "\r\n")); strings.TrimSpace(text) != "" {
			all = append(all, text)
		}
	}
	return all, len(o.text) == maxOutput
}
