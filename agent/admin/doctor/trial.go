package doctor

import (
	"context"
	"os"
	"strings"
	"syscall"
	"time"

	"are-we-alive/agent/checks"
	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
)

// trialMargin is the time that an inspection keeps for its finding when it runs a check.
const trialMargin = 500 * time.Millisecond

// tryInShell runs a check as the agent's user, outside the service. ended is false if doctor ran out of time.
func (e *exam) tryInShell(ctx context.Context, c checks.Check) (result awa.CheckResult, ended bool) {
	return try(ctx, c, e.User.credential())
}

// tryInUnit runs a check in a transient unit that copies the service's settings for keys. Unlike the agent's confirmed
// result, this one is current. ended is false if doctor ran out of time, or can't start units.
func (e *exam) tryInUnit(ctx context.Context, c checks.Check, keys []string) (result awa.CheckResult, ended bool) {
	settings := e.unitSettings(ctx, keys)
	if os.Geteuid() != 0 || len(settings) == 0 {
		return awa.CheckResult{}, false
	}
	// The description keeps the command, which may contain a password, out of the journal.
	args := []string{"systemd-run", "--quiet", "--pipe", "--wait", "--collect", "--description=awa-agent doctor",
		"--uid=" + e.User.Name, "--setenv=PATH=" + command.Path, "--setenv=LANG=C.UTF-8", "--setenv=HOME=/",
		"--property=IgnoreSIGPIPE=no", "--property=RuntimeMaxSec=5"}
	for _, setting := range settings {
		args = append(args, "--property="+setting)
	}
	args = append(args, "--")
	for _, arg := range c.Args {
		args = append(args, strings.ReplaceAll(arg, "$", "$$")) // systemd expands variables
	}
	c.Args = args
	return try(ctx, c, nil)
}

// try runs a check once, and kills it shortly before ctx ends.
func try(ctx context.Context, c checks.Check, user *syscall.Credential) (result awa.CheckResult, ended bool) {
	end, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(ctx, end.Add(-trialMargin))
	defer cancel()
	done := make(chan awa.CheckResult, 1)
	go func() { done <- c.RunAs(ctx, user) }()
	select {
	case result = <-done:
	case <-time.After(time.Until(end) - trialMargin/2): // a check that waits for a dead disk can't be killed
	}
	return result, ctx.Err() == nil
}
