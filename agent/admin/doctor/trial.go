package doctor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"are-we-alive/agent/checks"
	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

const (
	// trialMargin is the time that an inspection keeps for its finding when it runs a check.
	trialMargin = 500 * time.Millisecond
	// killMargin is how long TryCheck waits for a check after its timeout.
	killMargin = 3 * time.Second
)

// trial is one run of a check outside the agent.
type trial struct {
	awa.CheckResult
	started bool // see checks.Check.RunAs
	ended   bool // false if there was no time, or no way to run the check
}

// TryCheck runs a check once as the agent would: as its user, and with the service's settings if systemd can apply them.
// The error says why the check can't start, and is often a *command.Fault.
func (s Server) TryCheck(ctx context.Context, c checks.Check) (awa.CheckResult, error) {
	if err := s.User.canStart(ctx, c); err != nil {
		return awa.CheckResult{}, err
	}
	tryOnce := s.tryInShell
	if s.canUseUnit(ctx) {
		tryOnce = s.tryLikeService
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+killMargin)
	defer cancel()
	t := tryOnce(ctx, c)
	switch {
	case !t.ended:
		text := "it did not finish within " + words.Duration(c.Timeout)
		return awa.CheckResult{Name: c.Name, State: awa.CheckUnknown, Text: text}, nil
	case !t.started:
		return awa.CheckResult{}, errors.New(t.Text)
	}
	return t.CheckResult, nil
}

// canStart returns an error if u can't or must not run a check's program.
func (u User) canStart(ctx context.Context, c checks.Check) error {
	path, err := c.Program(u.UID)
	switch {
	case err != nil:
		return err
	case !u.mayReach(ctx, path):
		return command.NeedsCopy(u.Name+" can't enter the directory of "+path, path, u.UID)
	case !u.may(ctx, "-x", path):
		return command.NotExecutable(path+" is not executable for "+u.Name, path, u.UID)
	}
	return nil
}

// canUseUnit reports whether the agent is a service, and tryInUnit works. A failure of systemd-run would otherwise look
// like the check's result.
func (s Server) canUseUnit(ctx context.Context) bool {
	if s.Run == nil || s.ConfigFile != awa.ConfigFile {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, checks.DefaultTimeout)
	defer cancel()
	harmless := checks.Check{Args: []string{"true"}, Timeout: checks.DefaultTimeout}
	return s.tryInUnit(ctx, harmless, sandboxKeys()).State == awa.CheckOK
}

// tryLikeService runs a check with all settings of the service. If it can't start, it tries a shell for the reason, which
// systemd-run doesn't print.
func (s Server) tryLikeService(ctx context.Context, c checks.Check) trial {
	t := s.tryInUnit(ctx, c, sandboxKeys())
	if t.started || !t.ended {
		return t
	}
	if shell := s.tryInShell(ctx, c); shell.ended && !shell.started {
		return shell
	}
	return t
}

// tryInShell runs a check as the agent's user, outside the service.
func (s Server) tryInShell(ctx context.Context, c checks.Check) trial {
	return try(ctx, c, s.User.credential())
}

// tryInUnit runs a check in a transient unit that copies the service's settings for keys. Unlike the agent's confirmed
// result, this one is current.
func (s Server) tryInUnit(ctx context.Context, c checks.Check, keys []string) trial {
	settings := s.unitSettings(ctx, keys)
	end, _ := ctx.Deadline()
	limit := min(c.Timeout, time.Until(end)) + time.Second // killing systemd-run doesn't end its unit
	wrapped, err := unitCheck(c, s.User, settings, limit)
	if os.Geteuid() != 0 || len(settings) == 0 || err != nil {
		return trial{}
	}
	return try(ctx, wrapped, nil)
}

// unitCheck returns a check that runs c as u, in a transient unit with settings and a time limit.
func unitCheck(c checks.Check, u User, settings []string, limit time.Duration) (checks.Check, error) {
	args, env, err := c.Process(u.UID)
	if err != nil {
		return checks.Check{}, err
	}
	// The description keeps the command, which may contain a password, out of the journal.
	run := []string{"systemd-run", "--quiet", "--pipe", "--wait", "--collect", "--description=awa-agent doctor",
		"--uid=" + u.Name, "--setenv=PATH=" + command.Path, "--setenv=LANG=C.UTF-8",
		"--property=IgnoreSIGPIPE=no", fmt.Sprintf("--property=RuntimeMaxSec=%dms", limit.Milliseconds())}
	for _, variable := range env {
		run = append(run, "--setenv="+variable)
	}
	for _, setting := range settings {
		run = append(run, "--property="+setting)
	}
	run = append(run, "--")
	for _, arg := range args {
		run = append(run, strings.ReplaceAll(arg, "$", "$$")) // systemd expands variables
	}
	return checks.Check{Name: c.Name, Args: run, Timeout: c.Timeout}, nil
}

// try runs a check once, and kills it shortly before ctx ends.
func try(ctx context.Context, c checks.Check, user *syscall.Credential) (t trial) {
	end, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(ctx, end.Add(-trialMargin))
	defer cancel()
	done := make(chan trial, 1)
	go func() {
		result, started := c.RunAs(ctx, user)
		done <- trial{CheckResult: result, started: started}
	}()
	select {
	case t = <-done:
	case <-time.After(time.Until(end) - trialMargin/2): // a check that waits for a dead disk can't be killed
	}
	t.ended = ctx.Err() == nil
	return t
}
