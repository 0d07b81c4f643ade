package checks

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/command"
)

// Program returns the path of the check's program, or why a user can't or must not run it: a *command.Fault, mostly.
func (c Check) Program(uid int) (string, error) {
	path, found := command.Find(c.Args[0])
	if !found {
		return "", &command.Fault{Cause: "there is no program " + c.Args[0], Remedy: "install it, or name it with " +
			"its directory"}
	}
	return path, command.CheckAs(path, uid)
}

// run makes one attempt.
func (c Check) run(ctx context.Context) awa.CheckResult {
	var lines []string
	path, err := c.Program(os.Geteuid())
	if err == nil {
		lines, err = command.Command{Args: append([]string{path}, c.Args[1:]...), Timeout: c.Timeout, Apart: true}.Run(ctx)
	}
	state, text := awa.CheckOK, ""
	if len(lines) > 0 {
		text, _, _ = strings.Cut(lines[0], "|")
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		state, text = stateOf(exit.ExitCode(), lines), cmp.Or(text, exit.Error())
	} else if err != nil {
		state, text = awa.CheckUnknown, awa.CleanText(err.Error())
	}
	text = strings.ToValidUTF8(text[:min(len(text), awa.MaxCheckText)], "")
	return awa.CheckResult{Name: c.Name, State: state, Text: strings.Trim(text, " ;")}
}

// stateOf reads the exit code of a program that has failed. 3 is UNKNOWN only for plugins, which say so or print their
// usage: for systemctl and init scripts it is a service that doesn't run.
func stateOf(code int, lines []string) awa.CheckState {
	unsure := func(line string) bool { return strings.Contains(line, "UNKNOWN") || strings.HasPrefix(line, "Usage:") }
	switch {
	case code == 1:
		return awa.CheckWarning
	case code < 0, code == 3 && slices.ContainsFunc(lines, unsure):
		return awa.CheckUnknown
	}
	return awa.CheckCritical
}
