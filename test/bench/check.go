package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// patient is a flag of check_awa for checks that must be complete, however busy the machine is.
const patient = "--timeout=30"

// The exit codes of a plugin.
const (
	exitOK       = 0
	exitCritical = 2
	exitUnknown  = 3
)

// checkResult is one run of check_awa.
type checkResult struct {
	cost                   // of check_awa
	agentCPU time.Duration // the agent's processor time in that period
	exit     int
	text     string // of the plugin line, without the performance data
	online   int    // from the performance data
	opened   int    // connections to the nodes; set by checkFleet
}

// verdict returns the state and the number of nodes that are online.
func (r checkResult) verdict() string {
	return fmt.Sprintf("%s, %d", stateName(r.exit), r.online)
}

func stateName(exit int) string {
	names := []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}
	if exit < 0 || exit >= len(names) {
		return fmt.Sprint("exit ", exit)
	}
	return names[exit]
}

// checkCommand returns the check_awa of the agent's own version, ready to ask it.
func (a *agentProcess) checkCommand(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, a.version.check(), append([]string{"-H", a.addr, "-k", a.keys.checkFile()}, args...)...)
}

// check runs check_awa. A state other than OK is not an error.
func (a *agentProcess) check(ctx context.Context, args ...string) (checkResult, error) {
	before, err := threadsTime(a.pid())
	if err != nil {
		return checkResult{}, err
	}
	cmd := a.checkCommand(ctx, args...)
	began := time.Now()
	out, err := cmd.Output()
	if err := unlessExit(err); err != nil {
		return checkResult{}, err
	}
	result := checkResult{cost: costOf(cmd, began), exit: cmd.ProcessState.ExitCode()}
	result.text, result.online = parsePluginLine(string(out))
	after, err := threadsTime(a.pid())
	result.agentCPU = after - before
	return result, errors.Join(err, ctx.Err())
}

// awaitOK waits until a check is OK.
func (a *agentProcess) awaitOK(ctx context.Context) error {
	for began := time.Now(); ; {
		result, err := a.check(ctx, patient)
		if err != nil || result.exit == exitOK {
			return err
		}
		if time.Since(began) > 5*time.Minute {
			return fmt.Errorf("%s is not OK after 5 min: %s", a.version.name, result.text)
		}
		if err := sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// unlessExit returns err, or nil if it only reports an exit status.
func unlessExit(err error) error {
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		return nil
	}
	return err
}

// parsePluginLine returns the text of a plugin's first line, and the value of online in its performance data, or 0.
func parsePluginLine(out string) (text string, online int) {
	line, _, _ := strings.Cut(out, "\n")
	text, perfdata, _ := strings.Cut(line, " | ")
	for field := range strings.FieldsSeq(perfdata) {
		if rest, ok := strings.CutPrefix(field, "online="); ok {
			value, _, _ := strings.Cut(rest, ";")
			online, _ = strconv.Atoi(value)
		}
	}
	return text, online
}

// runForPeak runs a program and returns its peak resident memory, in MB. A state other than OK is not an error. It
// polls, because the figure of getrusage(2) includes the memory of this process at the time of the fork.
func runForPeak(cmd *exec.Cmd) (highest float64, err error) {
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		memory, _ := peak(cmd.Process.Pid) // 0 once it has ended
		highest = max(highest, memory)
		select {
		case err := <-ended:
			return highest, unlessExit(err)
		case <-time.After(time.Millisecond):
		}
	}
}
