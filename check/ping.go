package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

// pingMargin is the part of the timeout that is left for printing.
const pingMargin = 200 * time.Millisecond

// The limits of Icinga's hostalive.
const (
	defaultPingWarning  = "3000,80%"
	defaultPingCritical = "5000,100%"
)

// maxPingPackets is the most packets of one ping. Each takes a second.
const maxPingPackets = 100

// pinger has the options of check_ping.
type pinger struct {
	warning, critical pingLimit
	packets           int // the ping goes on until it has this many answers, or its time is up
}

// pingLimit is a round trip in milliseconds, and a packet loss in percent.
type pingLimit struct {
	roundTrip float64
	loss      int
}

// String returns the limit as check_ping takes it.
func (l pingLimit) String() string { return fmt.Sprintf("%f,%d%%", l.roundTrip, l.loss) }

func parsePingLimit(text string) (l pingLimit, err error) {
	var loss float64
	if _, err := fmt.Sscanf(text, "%f,%f%%\n", &l.roundTrip, &loss); err != nil {
		return l, fmt.Errorf("%q is not a limit: give milliseconds and percent, such as %s", words.Clip(text), defaultPingWarning)
	}
	l.loss = int(loss)
	return l, nil
}

func parsePingPackets(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxPingPackets {
		return 0, fmt.Errorf("%q is not a number from 1 to %d", words.Clip(text), maxPingPackets)
	}
	return n, nil
}

// pingResult is the output of check_ping. Its performance data always have rta and pl.
type pingResult struct {
	state    report.State
	text     string
	perfdata string
}

func (r pingResult) isAnswered() bool { return isUp(r.state) }

// isOverLimit reports whether answers came, but too slowly or too few.
func (r pingResult) isOverLimit() bool {
	return r.state == report.Critical && !strings.Contains(r.perfdata, "pl=100%")
}

// patience returns how long a ping takes at most if half of its packets are lost.
func (p pinger) patience() time.Duration { return time.Duration(2*p.packets+1) * time.Second }

// run runs check_ping. It ends before the deadline of ctx. The result is OK or WARNING only if check_ping says so.
func (p pinger) run(ctx context.Context, address string) pingResult {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(-pingMargin))
	defer cancel()
	cmd := exec.CommandContext(ctx, pingPlugin(), "-H", address, "-w", p.warning.String(), "-c", p.critical.String(),
		"-p", strconv.Itoa(p.packets))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // its ping too
	cmd.WaitDelay = pingMargin / 2
	out, err := cmd.Output()
	switch {
	case err != nil && ctx.Err() != nil:
		return p.unmeasured(report.Critical, address+" doesn't answer a ping in time")
	case cmd.ProcessState == nil:
		text := fmt.Sprintf("can't ping %s: %v: install check_ping from the monitoring plugins", address, err)
		return p.unmeasured(report.Unknown, text)
	}
	line, _, _ := strings.Cut(string(out), "\n")
	text, perfdata, hasPerfdata := strings.Cut(line, "|")
	state := report.State(report.State(cmd.ProcessState.ExitCode()).ExitCode()) // any other code is UNKNOWN
	if !hasPerfdata {
		return p.unmeasured(state, "PING "+strings.TrimSpace(strings.TrimPrefix(text, "PING ")))
	}
	return pingResult{state: state, text: strings.TrimSpace(text), perfdata: strings.TrimSpace(perfdata)}
}

// unmeasured returns a result without a round trip. Like check_ping, it writes U for an unknown value.
func (p pinger) unmeasured(state report.State, text string) pingResult {
	loss := "U"
	if state == report.Critical {
		loss = "100%"
	}
	perfdata := fmt.Sprintf("rta=U;%f;%f pl=%s;%d;%d;0", p.warning.roundTrip, p.critical.roundTrip,
		loss, p.warning.loss, p.critical.loss)
	return pingResult{state: state, text: text, perfdata: perfdata}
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
