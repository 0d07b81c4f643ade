package events

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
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

// Timeout is how long a run may last.
const Timeout = 30 * time.Second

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

// Program is a Receiver that reads each message from its standard input.
type Program struct {
	Path string
	Log  *slog.Logger
	// Print takes each line that the program wrote; nil is the log.
	Print func(line string)
	// Timeout is how long a run may last; 0 is the constant.
	Timeout time.Duration
	// User is who runs the program; nil is the user of this process. Only root can name another one.
	User *syscall.Credential
}

// Check implements Receiver, see CheckAs.
func (p Program) Check() error {
	if p.User != nil {
		return CheckAs(p.Path, int(p.User.Uid))
	}
	return CheckAs(p.Path, os.Geteuid())
}

// Tell implements Receiver. It returns when the program and all that it started have ended. The last line that
// the program wrote goes into the error of a run that failed.
func (p Program) Tell(ctx context.Context, m Message) error {
	if err := p.Check(); err != nil {
		return err
	}
	if p.Timeout == 0 {
		p.Timeout = Timeout
	}
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	p.Log.Info("running the on_event program", "program", p.Path, "events", len(m.Events), "text", m.Text)
	mark := envRun + "=" + awa.NewUID()
	out := &output{}
	cmd := exec.CommandContext(ctx, p.Path)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + Path, "LANG=C.UTF-8", "HOME=/", mark}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(m.encode()), out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: p.User}
	cmd.WaitDelay = leftTime
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err := cmd.Start(); err != nil {
		return err
	}
	err := cmd.Wait()
	killGroup(cmd.Process.Pid, mark)
	if p.Print == nil {
		p.Print = func(line string) { p.Log.Info("output of the on_event program", "program", p.Path, "line", line) }
	}
	last, flood := out.print(p.Print)
	switch {
	case errors.Is(err, exec.ErrWaitDelay): // a child held the output open
		err = nil
	case flood:
		err = errFlood
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		err = fmt.Errorf("it did not end within %s, and was killed", p.Timeout)
	}
	if err == nil {
		return nil
	}
	if last != "" {
		err = fmt.Errorf("%w: %s", err, last)
	}
	return fmt.Errorf("%s failed: %w", p.Path, err)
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

// print passes on the lines. It returns the last one, and whether there was too much.
func (o *output) print(print func(line string)) (last string, flood bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for line := range strings.Lines(string(o.text)) {
		if text := awa.CleanText(strings.TrimRight(line, "\r\n")); strings.TrimSpace(text) != "" {
			print(text)
			last = strings.TrimSpace(clip(text))
		}
	}
	return last, len(o.text) == maxOutput
}
