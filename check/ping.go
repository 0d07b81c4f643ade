package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"are-we-alive/pkg/report"
)

// pingMargin is the part of the timeout that is left for printing.
const pingMargin = 200 * time.Millisecond

// ping runs check_ping with the limits of Icinga's hostalive. It ends before the deadline of ctx. The result is OK or
// WARNING only if check_ping says so.
func ping(ctx context.Context, address string) pluginLine {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(-pingMargin))
	defer cancel()
	// One answer ends the ping. Without an answer, it is repeated for 10 s.
	cmd := exec.CommandContext(ctx, pingPlugin(), "-H", address, "-w", "3000,80%", "-c", "5000,100%", "-p", "1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // its ping too
	cmd.WaitDelay = pingMargin / 2
	out, err := cmd.Output()
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return pluginLine{state: report.Critical, text: address + " doesn't answer a ping in time"}
	case cmd.ProcessState == nil:
		text := fmt.Sprintf("can't ping %s: %v: install check_ping from the monitoring plugins", address, err)
		return pluginLine{state: report.Unknown, text: text}
	}
	line, _, _ := strings.Cut(string(out), "\n")
	text, perfdata, _ := strings.Cut(line, "|")
	state := report.State(report.State(cmd.ProcessState.ExitCode()).ExitCode()) // any other code is UNKNOWN
	return pluginLine{state: state, text: strings.TrimSpace(text), perfdata: strings.TrimSpace(perfdata)}
}

// pingPlugin returns the path of check_ping, which is in the same directory as check_awa or as a link to it.
func pingPlugin() string {
	const name = "check_ping"
	besideLink := filepath.Join(filepath.Dir(os.Args[0]), name)
	if _, err := os.Stat(besideLink); err == nil && filepath.IsAbs(besideLink) {
		return besideLink
	}
	self, _ := os.Executable() // without it, the name is looked up in PATH
	return filepath.Join(filepath.Dir(self), name)
}
